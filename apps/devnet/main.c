/* main.c: dsdn-devnet: node, tokens, server. */
#include "adapters/devnet/server.h"
#include "apps/devnet/options.h"
#include "log/json.h"
#include "net/service.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

enum { STEP_MS = 2600, DAY = 86400 };

static atomic_int stopped;
static struct dsdn_devnet_server *server;

static void on_signal(int signal_number)
{
    (void)signal_number;
    stopped = 1;
    if (server) dsdn_devnet_server_wake(server);
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal}, now;
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (sigaction(SIGHUP, NULL, &now) == 0 && now.sa_handler != SIG_IGN) /* not under nohup */
        sigaction(SIGHUP, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* ---- the chain's configuration ----------------------------------------------------------------- */

static int copy(char *out, size_t cap, const char *text, const char *what, struct dsdn_error *error)
{
    if (!text || snprintf(out, cap, "%s", text) < (int)cap) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s is too long", what);
}

/* A home directory knows its chain: what the command line does not say comes from there. */
static int configure(const struct options *o, struct dsdn_devnet_config *c, struct dsdn_error *error)
{
    bool found = false;
    dsdn_devnet_config_default(c);
    int rc = o->home ? dsdn_devnet_store_config(&dsdn_io_system, o->home, c, &found, error) : 0;
    if (!rc) rc = copy(c->chain_id, sizeof c->chain_id, o->chain_id, "--chain-id", error);
    if (!rc) rc = copy(c->seed, sizeof c->seed, o->seed, "--seed", error);
    if (rc) return rc;
    if (o->validator_cnt != UNSAID) c->validator_cnt = o->validator_cnt;
    if (o->rotate_every != UNSAID) c->rotate_every = o->rotate_every;
    if (o->replace_at != UINT64_MAX) c->replace_at = o->replace_at;
    if (o->foreign_k != UNSAID) c->foreign_k = o->foreign_k;
    if (o->age_ms && o->genesis_time != INT64_MIN)
        return dsdn_fail(error, DSDN_E_USAGE, "give --age or --genesis-time, not both");
    if (o->age_ms) c->aged = true;
    if (o->step_ms != UNSAID)
        c->step_ms = o->step_ms;
    else if (!found)
        c->step_ms = o->blocks == BLOCKS_EVERY && !c->aged ? 0 : STEP_MS;
    if (o->genesis_time != INT64_MIN)
        c->genesis_time = (struct dsdn_celestia_time){o->genesis_time, 0};
    else if (!found)
        c->genesis_time.seconds = time(NULL) - (c->aged ? (int64_t)(o->age_ms / 1000) : c->step_ms ? DAY : 0);
    c->square_max = o->square_max;
    c->keep_heights = o->keep_heights;
    c->keep_ms = o->keep_ms;
    c->balance = o->balance;
    return DSDN_OK;
}

/* ---- tokens ------------------------------------------------------------------------------------ */

/* Tokens are secrets: for the owner only, and the old file is replaced as a whole. */
static int write_private(const char *path, const char *text, struct dsdn_error *error)
{
    int fd;
    dsdn_io_system.unlink(dsdn_io_system.self, path);
    int rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(&dsdn_io_system, fd, text, strlen(text), 0, path, error);
    dsdn_io_system.close(dsdn_io_system.self, fd);
    return rc;
}

static int write_tokens(const struct dsdn_devnet_node *node, const char *path, struct dsdn_error *error)
{
    char name[DSDN_DEVNET_PATH_MAX], token[DSDN_DEVNET_TOKEN_MAX + 1];
    struct dsdn_text all;
    int rc = 0;
    uint32_t set = 0;
    dsdn_text_init(&all, 8192, 0);
    dsdn_text_open(&all, '{');
    for (uint32_t bit = DSDN_DEVNET_PUBLIC; !rc && bit <= DSDN_DEVNET_ADMIN; bit <<= 1) {
        set |= bit;
        rc = dsdn_devnet_token_make(node->token_secret, set, 0, token, error);
        if (rc) break;
        dsdn_text_key(&all, dsdn_devnet_permission_name(bit));
        dsdn_text_string(&all, token);
        if (bit == DSDN_DEVNET_PUBLIC) continue;
        if (snprintf(name, sizeof name, "%s.%s", path, dsdn_devnet_permission_name(bit)) >= (int)sizeof name)
            rc = dsdn_fail(error, DSDN_E_USAGE, "the path of the token file is too long");
        strcat(token, "\n");
        if (!rc) rc = write_private(name, token, error);
    }
    dsdn_text_close(&all, '}');
    dsdn_text_line(&all);
    if (!rc) rc = dsdn_text_status(&all, error);
    if (!rc) rc = write_private(path, all.bytes, error);
    dsdn_text_free(&all);
    return rc;
}

/* ---- running ----------------------------------------------------------------------------------- */

/* The one line that scripts wait for. */
static void announce(const struct options *o, const struct dsdn_devnet_node *node)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 16384, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "url");
    char url[96];
    snprintf(url, sizeof url, "http://%s:%u", o->host, dsdn_devnet_server_port(server));
    dsdn_text_string(&t, url);
    dsdn_text_key(&t, "port");
    dsdn_text_u64(&t, dsdn_devnet_server_port(server));
    dsdn_text_key(&t, "chain_id");
    dsdn_text_string(&t, node->chain->config.chain_id);
    dsdn_text_key(&t, "head");
    dsdn_text_u64(&t, node->chain->head);
    dsdn_text_key(&t, "account");
    dsdn_text_string(&t, node->chain->account.text);
    dsdn_text_key(&t, "tokens");
    if (o->token_file)
        dsdn_text_string(&t, o->token_file);
    else
        dsdn_text_null(&t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    if (!t.failed) fwrite(t.bytes, 1, t.len, stdout);
    if (fflush(stdout) != 0 || ferror(stdout)) clearerr(stdout); /* a daemon works without this line */
    dsdn_text_free(&t);
}

static void set_now(struct dsdn_devnet_node *node)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    node->now = (struct dsdn_celestia_time){t.tv_sec, (int32_t)t.tv_nsec};
}

static int serve(const struct options *o, struct dsdn_devnet_node *node, struct dsdn_error *error)
{
    struct dsdn_devnet_server_options options = {o->host, o->port,
                                                 o->blocks == BLOCKS_EVERY ? o->every_ms : 0, &stopped,
                                                 o->has_two_phases};
    node->skip_auth = o->skip_auth;
    node->bridge = o->bridge;
    node->produce_on_submit = o->blocks == BLOCKS_SUBMIT;
    for (uint32_t i = 0; i < o->fault_cnt; i++) dsdn_devnet_faults_add(&node->faults, o->faults + i);
    set_now(node);
    int rc = node->chain->head ? 0 : dsdn_devnet_node_produce(node, o->first_blocks, error);
    node->current = !o->first_blocks;
    if (!rc && node->current) rc = dsdn_devnet_node_catch_up(node, node->now, error);
    if (!rc && o->token_file) rc = write_tokens(node, o->token_file, error);
    if (!rc) rc = dsdn_devnet_server_new(node, &options, &server, error);
    if (rc) return rc;
    catch_signals();
    announce(o, node);
    dsdn_service_tell("READY=1");
    rc = dsdn_devnet_server_run(server, error);
    struct dsdn_devnet_server *ended = server;
    server = NULL; /* a second signal finds nothing to wake */
    dsdn_devnet_server_free(ended);
    return rc;
}

static int run(void *self, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = self;
    struct dsdn_devnet_config config;
    struct dsdn_devnet_node *node;
    (void)arguments;
    int rc = configure(o, &config, error);
    if (!rc) rc = dsdn_devnet_node_new(&config, &dsdn_io_system, o->home, &node, error);
    if (rc) return rc;
    rc = serve(o, node, error);
    dsdn_devnet_node_free(node);
    return rc;
}

static const char *describe(void)
{
    static char text[4096] =
        "Produces blocks in Celestia's format and serves them through the JSON-RPC API of a light node.\n\nFaults:";
    size_t len = strlen(text);
    for (uint32_t i = 0; i < DSDN_DEVNET_FAULT_CNT && len < sizeof text; i++)
        len += (size_t)snprintf(text + len, sizeof text - len, "\n  %-14s %s",
                                dsdn_devnet_fault_name((enum dsdn_devnet_fault_kind)i),
                                dsdn_devnet_fault_text((enum dsdn_devnet_fault_kind)i));
    return text;
}

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--listen ADDRESS:PORT", "Address of the JSON-RPC API"},
    {"--home DIR", "Store the blocks here, and resume from them"},
    {"--blocks WHEN", "When to produce blocks: every=MS, celestia=MS, demand or submit"},
    {"--token-file FILE", "Write the access tokens to this file"},
    {"--skip-auth", "Do not require a token"},
    {"--fault SPEC", "Inject a fault; the kinds are listed with all options"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    const struct cli_command commands[] = {{"", 1, 0, 0, "[options]", describe(), .run = run}, {.name = NULL}};
    struct dsdn_devnet_config usual;
    dsdn_devnet_config_default(&usual);
    struct options o = {.host = "127.0.0.1",
                        .port = 26658,
                        .every_ms = 1000,
                        .genesis_time = INT64_MIN,
                        .replace_at = UINT64_MAX,
                        .step_ms = UNSAID,
                        .validator_cnt = UNSAID,
                        .rotate_every = UNSAID,
                        .foreign_k = UNSAID,
                        .square_max = usual.square_max,
                        .balance = usual.balance};
    struct cli cli = {
        .program = "dsdn-devnet",
        .version = DSDN_VERSION,
        .usage = "[options]",
        .overview = overview,
        .about = "A local Celestia-compatible node: valid blocks, the node's JSON-RPC API, and faults on "
                 "request.",
        .commands = commands,
        .options = devnet_options,
    };
    return cli_main(&cli, argc, argv, &o);
}
