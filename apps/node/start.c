#include "apps/node/start.h"

#include "adapters/primary.h"
#include "client/dev/dev.h"
#include "log/private_dir.h"
#include "services/host/offer.h"
#include "services/host/p2p/peering.h"
#include "services/host/placeholder.h"
#include "services/host/service.h"
#include "products/network/node/node.h"

#include <stdlib.h>
#include <unistd.h>

#define OWN(field) CLI_OWN(start_settings, field)

struct start_settings start_settings = {.coordinator_port = P2P_PORT};

const struct cli_option start_options[] = {
    {"da-rpc-url", 0, CLI_TEXT, "URL", OWN(da_url), .variable = "DA_RPC_URL",
     .doc = "the Celestia node that `env` stands for"},
    {"da-namespace", 0, CLI_TEXT, "HEX", OWN(da_namespace), .variable = "DA_NAMESPACE",
     .doc = "refuse a network in another namespace"},
    {"da-token-file", 0, CLI_TEXT, "FILE", OWN(da_token_file), .variable = "DA_TOKEN_FILE", .words = "FILE",
     .doc = "the default of --token-file"},
    {"coordinator-data", 0, CLI_TEXT, "DIR", OWN(coordinator_data), .variable = "COORDINATOR_DATA",
     .words = "DIR", .doc = "data directory of the coordinator on this machine (~/.dsdn/coordinator)"},
    {"coordinator-port", 0, CLI_SMALL, "PORT", OWN(coordinator_port), 1, UINT16_MAX - 1,
     .variable = "COORDINATOR_PORT", .doc = "port of the coordinator on this machine (45831)"},
    {.name = NULL}};

/* Holds the strings to which the options point. */
struct start {
    struct node_options *o;
    struct dsdn_lines lines;
    struct dev_network dev;
    uint64_t port;
    bool is_local; /* the network is one of this machine */
    char *ticket;
    char genesis[CONFIG_PATH_CAP], coordinator[32], listen[32];
};

static bool is_celestia(const char *da)
{
    return strcmp(da, "env") == 0 || strstr(da, "://");
}

/* ---- mock ---- */

static int use_development_network(struct start *s, struct dsdn_error *error)
{
    struct host_options *h = &s->o->host;
    if (h->peering.join || h->genesis)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "`mock` is the development network, so it takes no --join (DSDN_JOIN) or --genesis (DSDN_GENESIS)");
    int rc = dev_locate(&s->dev, error);
    if (!rc && !dev_is_running(s->dev.dir)) {
        dsdn_line(&s->lines, DSDN_WARN, "node",
                  "starting the development network; it keeps running until `dsdn dev stop`");
        rc = dev_start(&s->dev, error);
    }
    if (!rc) rc = dev_inspect(&s->dev, error);
    if (rc) return rc;
    h->da = dev_url(&s->dev, "devnet");
    h->coordinator = dev_url(&s->dev, "coordinator");
    if (!h->da || !h->coordinator) return dsdn_fail(error, DSDN_E_AGAIN, DEV_NOT_RUNNING);
    h->without_token = s->is_local = true;
    h->peering.join = s->ticket = dev_ticket(&s->dev);
    h->genesis = s->genesis;
    return config_path(s->dev.dir, "genesis.json", s->genesis, error);
}

/* ---- Celestia ---- */

static int find_coordinator_genesis(char path[CONFIG_PATH_CAP], struct dsdn_error *error)
{
    const char *home = getenv("HOME"), *data = start_settings.coordinator_data;
    return data ? config_path(data, "genesis.json", path, error)
                : config_path(home ? home : ".", ".dsdn/coordinator/genesis.json", path, error);
}

/* Anyone can post a genesis in a namespace, so the namespace alone does not identify a network. */
static int find_genesis(struct start *s, struct dsdn_error *error)
{
    struct host_options *h = &s->o->host;
    if (h->genesis) return DSDN_OK;
    int rc = config_path(h->data, "genesis.json", s->genesis, error);
    if (!rc && access(s->genesis, F_OK) != 0) {
        if (h->peering.join || peering_has_settings(h->data)) return DSDN_OK;
        rc = find_coordinator_genesis(s->genesis, error);
    }
    h->genesis = s->genesis;
    if (rc || access(s->genesis, F_OK) == 0) return rc;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "no network is known, because there is no %.150s; start dsdn-coordinator on this machine first, or add --join or --genesis",
        s->genesis);
}

static int check_namespace(const struct dsdn_genesis *genesis, const char *path, struct dsdn_error *error)
{
    uint8_t ns[DSDN_NAMESPACE_LEN];
    char hex[2 * DSDN_NAMESPACE_LEN + 1];
    if (!start_settings.da_namespace) return DSDN_OK;
    int rc = dsdn_namespace_parse(start_settings.da_namespace, ns, error);
    if (rc || namespace_is_placeholder(ns) || memcmp(ns, genesis->event.da_namespace, sizeof ns) == 0)
        return rc;
    dsdn_hex_encode(genesis->event.da_namespace, sizeof ns, hex);
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "DA_NAMESPACE is not the namespace of %.150s, which is %s",
                     path, hex);
}

/* `source` is a file or a coordinator's URL. */
static bool has_genesis(const char *source, const uint8_t hash[32])
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    struct dsdn_buffer text = {.bytes = NULL};
    struct dsdn_genesis genesis;
    char hex[65];
    dsdn_hex_encode(hash, 32, hex);
    if (offer_genesis(source, hex, &text, &genesis, &ignored)) return false;
    dsdn_buffer_free(&text);
    dsdn_genesis_free(&genesis);
    return true;
}

/* 0: the node has not run yet. */
static uint32_t saved_port(const char *dir)
{
    struct config c = {.role = NULL};
    char path[CONFIG_PATH_CAP];
    uint32_t port = config_path(dir, "dsdn.toml", path, NULL) || config_load(path, CONFIG_SETTINGS, &c, NULL)
                        ? 0
                        : c.port;
    config_free(&c);
    return port;
}

/* Both programs default to one port.  The log has the node's address, so a node that has moved stays there
 * while the coordinator is down. */
static void use_local_coordinator(struct start *s, const uint8_t genesis[32])
{
    struct host_options *h = &s->o->host;
    uint32_t port = start_settings.coordinator_port, saved = saved_port(h->data);
    (void)snprintf(s->coordinator, sizeof s->coordinator, "http://127.0.0.1:%u", port);
    bool answers = has_genesis(s->coordinator, genesis);
    if (s->port == port && (saved ? saved == port + 1 : answers)) {
        s->port++;
        dsdn_line(&s->lines, DSDN_WARN, "node",
                  "port %u belongs to the coordinator, so this node listens on %u", port, port + 1);
    }
    if (h->coordinator) return;
    if (!answers)
        dsdn_line(&s->lines, DSDN_WARN, "node",
                  "the coordinator does not answer at %s; if it listens elsewhere, add --coordinator URL",
                  s->coordinator);
    if (s->port != port) h->coordinator = s->coordinator;
}

static int use_celestia(struct start *s, const char *da, struct dsdn_error *error)
{
    struct host_options *h = &s->o->host;
    struct dsdn_genesis genesis;
    char local[CONFIG_PATH_CAP];
    if (!h->token_file) h->token_file = start_settings.da_token_file;
    h->da = strcmp(da, "env") == 0 ? start_settings.da_url : da;
    if (!h->da)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "`env` needs DA_RPC_URL, in the environment or in .env.mainnet");
    int rc = find_genesis(s, error);
    if (rc || !h->genesis) return rc; /* peers will send it */
    if ((rc = dsdn_genesis_load(&genesis, &dsdn_io_system, h->genesis, error))) return rc;
    rc = check_namespace(&genesis, h->genesis, error);
    s->is_local =
        !rc && !h->peering.join && !find_coordinator_genesis(local, NULL) && has_genesis(local, genesis.hash);
    if (s->is_local) use_local_coordinator(s, genesis.hash);
    dsdn_genesis_free(&genesis);
    return rc;
}

/* ---- the command ---- */

static void set_listener(struct start *s)
{
    struct peering_options *p = &s->o->host.peering;
    (void)snprintf(s->listen, sizeof s->listen, "%s:%u", s->is_local && !p->address ? "127.0.0.1" : "*",
                   (unsigned)s->port);
    p->listen = s->listen;
}

int command_start(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct start s; /* the options outlive this call */
    s.o = options;
    struct host_options *h = &s.o->host;
    const char *da = arguments->items[START_DA], *port = arguments->items[START_PORT];
    s.o->label = arguments->items[START_NAME];
    h->data = arguments->items[START_DIR];
    if (!*s.o->label || !*h->data) return dsdn_fail(error, DSDN_E_USAGE, "NAME and DIR cannot be empty");
    if (!is_celestia(da) && strcmp(da, "mock") != 0)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "expected mock, env or the URL of a Celestia node, not \"%.80s\"", da);
    if (!cli_number(port, &s.port) || !s.port || s.port > UINT16_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "PORT must be from 1 to 65535, not \"%.40s\"", port);
    int rc = service_lines(&s.lines, h->log_format, h->quiet, false, error);
    if (!rc) rc = is_celestia(da) ? use_celestia(&s, da, error) : use_development_network(&s, error);
    if (!rc) rc = dsdn_private_dirs_make(h->data, error);
    set_listener(&s);
    return rc ? rc : node_run(s.o, error);
}

static bool omits_start(const struct cli *cli, int argc, char **argv)
{
    if (argc <= START_ARGUMENTS) return false;
    for (int i = 1; i <= START_ARGUMENTS; i++)
        if (*argv[i] == '-') return false;
    for (const struct cli_command *c = cli->commands; c->name; c++)
        if (strcmp(argv[1], c->name) == 0) return false;
    return true;
}

int start_main(const struct cli *cli, int argc, char **argv, void *options)
{
    static char word[] = "start", *longer[CLI_ARGUMENTS_MAX + 1];
    struct cli adjusted = *cli;
    if (argc < (int)CLI_ARGUMENTS_MAX && omits_start(cli, argc, argv)) {
        longer[0] = argv[0];
        longer[1] = word;
        for (int i = 1; i <= argc; i++) longer[i + 1] = argv[i];
        argv = longer;
        argc++;
    }
    adjusted.finds_env_file =
        argc > START_ARGUMENTS && strcmp(argv[1], word) == 0 && is_celestia(argv[2 + START_DA]);
    return cli_main(&adjusted, argc, argv, options);
}
