/* main.c: dsdn-coordinator: the commands that run a coordinator or set up a network, and their output. */
#include "apps/cli/daemon.h"
#include "apps/cli/stream.h"
#include "apps/coordinator/commands.h"
#include "log/system/env_file.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "products/network/coordinator/ceremony.h"
#include "products/network/coordinator/description.h"
#include "products/network/coordinator/implied.h"
#include "products/network/coordinator/serving.h"
#include "services/host/service.h"
#include "products/ledger/service/service.h"
#include "sinks/committee/accuse.h"
#include "statemachine/engine.h"
#include "views/modules/catalogue_load.h"
#include "views/output.h"

#include <stdlib.h>
#include <unistd.h>

/* ---- running ---- */

/* The error that ends a daemon is part of its log output, so it is printed in that format. */
static int run(const struct coordinator_options *o, struct dsdn_error *error)
{
    struct dsdn_lines lines;
    char text[1024];
    int rc = ledger_is_named(o) ? ledger_run(o, error) : coordinator_run(o, error);
    if (!rc || service_lines(&lines, o->host.log_format, true, false, NULL)) return rc;
    dsdn_error_format(error, text, sizeof text);
    dsdn_line(&lines, DSDN_ERROR_LINE, "coordinator", "%s", text);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return rc;
}

static int run_once(struct coordinator_options o, struct dsdn_error *error)
{
    struct dsdn_text status;
    dsdn_text_init(&status, 1 << 20, 0);
    o.once = &status;
    int rc = run(&o, error);
    dsdn_text_line(&status);
    if (!rc) rc = dsdn_text_status(&status, error);
    if (!rc && (fwrite(status.bytes, 1, status.len, stdout) != status.len || fflush(stdout) != 0))
        rc = dsdn_fail(error, DSDN_E_IO, "cannot write to standard output");
    dsdn_text_free(&status);
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *s = options;
    (void)arguments;
    return s->once ? run_once(s->run, error) : run(&s->run, error);
}

static void print_notice(void *self, bool important, const char *text)
{
    const struct settings *s = self;
    if (important || !s->run.host.quiet) (void)fprintf(stderr, "dsdn-coordinator: %s\n", text);
}

struct genesis_options *network_options(struct settings *s)
{
    struct genesis_options *g = &s->network;
    g->output = s->output;
    g->da = s->run.host.da;
    g->token_file = s->run.host.token_file;
    g->ns = s->run.ns;
    g->timeout_ms = s->run.timeout_ms;
    g->key = s->run.key;
    g->committee = s->run.committee;
    g->quorum_threshold = s->run.quorum_threshold;
    g->notice = print_notice;
    g->self = s;
    return g;
}

/* Other users can read the command line, so the token is copied to the environment and its original is overwritten. */
static int hide_token(const char *token, struct dsdn_error *error)
{
    char *original;
    char *copy = strdup(token);
    bool moved = copy && setenv("DA_AUTH_TOKEN", copy, 1) == 0;
    free(copy);
    if (!moved) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    memcpy((void *)&original, (const void *)&token, sizeof original);
    memset(original, 'x', strlen(original));
    return DSDN_OK;
}

/* The test network mocha starts again from time to time, with a higher number in its chain ID. */
static void name_chain(struct genesis_options *network, const char *da_network)
{
    if (strcmp(da_network, "mocha") == 0)
        network->chain_prefix = "mocha-";
    else
        network->chain_id = strcmp(da_network, "mainnet") == 0 ? "celestia" : GENESIS_DEVNET_CHAIN;
}

/* Somebody who only wanted the usage gets time to read the warning.  A question would stop a script that runs in a terminal. */
static int begin_implied(const struct settings *s, struct dsdn_error *error)
{
    enum { PAUSE_S = 5 };
    struct dsdn_lines lines;
    int rc = implied_serve_check(&s->run, &s->network, error);
    if (rc || (rc = service_lines(&lines, s->run.host.log_format, false, true, error))) return rc;
    dsdn_line(&lines, DSDN_WARN, "coordinator",
              "DA_RPC_URL is set, so this runs `serve`, which spends the TIA of that Celestia node; Ctrl-C stops it, and --help shows the usage");
    if (!isatty(STDERR_FILENO)) return DSDN_OK;
    dsdn_line(&lines, DSDN_WARN, "coordinator", "nothing is spent for %d seconds; `dsdn-coordinator serve` starts at once", PAUSE_S);
    (void)sleep(PAUSE_S);
    return DSDN_OK;
}

int command_serve(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct serving serving;
    static char listen[72];
    struct settings *s = options;
    struct coordinator_options *o = &s->run;
    (void)arguments;
    if (strlen(s->host) >= 64) return dsdn_fail(error, DSDN_E_USAGE, "--host is too long");
    if (*s->da_url) o->host.da = s->da_url; /* --da, --listen and --fallback win over the variables of the other spelling */
    if (o->ns) s->da_namespace = NULL;
    if (o->host.fallback) s->api.fallback = false;
    if (!s->api.mock && strlen(o->host.da) > DSDN_PRIMARY_URL_MAX) return dsdn_fail(error, DSDN_E_USAGE, "--da-rpc-url is too long");
    (void)snprintf(listen, sizeof listen, "%s:%u", s->host, (unsigned)s->port);
    s->api.has_port = !o->listen;
    if (!o->listen) o->listen = listen;
    o->api = &s->api;
    o->timeout_ms = (uint32_t)s->da_timeout_ms;
    if (s->log_json) o->host.log_format = "json";
    if (s->da_namespace) o->ns = s->ns;
    if (!s->network.chain_id) name_chain(&s->network, s->da_network);
    int rc = s->da_token ? hide_token(s->da_token, error) : DSDN_OK;
    if (!rc && s->da_namespace) rc = dsdn_namespace_parse(s->da_namespace, s->ns, error);
    if (!rc && s->is_implied && !s->api.mock) rc = begin_implied(s, error);
    if (!rc) rc = serving_open(&serving, o, network_options(s), error);
    if (!rc) rc = s->once ? run_once(serving.options, error) : run(&serving.options, error);
    serving_close(&serving);
    return rc;
}

/* ---- setting up a network ---- */

int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct settings *s = options;
    struct genesis_created created;
    char hash[65];
    (void)arguments;
    int rc = s->description ? description_create(s->description, network_options(s), &created, error)
                            : genesis_create(network_options(s), &created, error);
    if (rc) return rc;
    if (!s->network.chain_id && !s->run.host.quiet)
        (void)fprintf(stderr, "dsdn-coordinator: the node is on chain %s\n", created.chain_id);
    if (s->network.is_public && !s->run.host.quiet)
        (void)fputs("dsdn-coordinator: every event of this ledger will be public for ever, and so will every row; "
                    "nobody can delete them. Keep personal data and secrets out of them\n", stderr);
    dsdn_hex_encode(created.hash, 32, hash);
    (void)fprintf(dsdn_output_is_stdout(s->output) ? stderr : stdout, "{\"%s\":\"%s\",\"da_start\":%llu}\n",
                  s->network.draft ? "draft" : "genesis", hash, (unsigned long long)created.da_start);
    return DSDN_OK;
}

int command_sample(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct settings *s = options;
    struct dsdn_genesis genesis;
    struct stream out;
    (void)arguments;
    if (s->sample.shape) return sample_publish(&s->sample, network_options(s), error);
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, s->run.host.genesis, error);
    if (rc) return rc;
    rc = stream_open(&out, s->output, error);
    if (!rc) rc = sample_write(&s->sample, &genesis, out.file, error);
    rc = stream_close(&out, rc, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

int command_ceremony(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct settings *s = options;
    const struct dsdn_members *members = &s->members.members;
    const struct ceremony_options o = {.key = s->run.key,
                                       .passphrase = s->run.passphrase,
                                       .share = s->run.share,
                                       .output = s->output,
                                       .seat = s->run.seat,
                                       .threshold = (uint16_t)s->threshold,
                                       .quiet = s->run.host.quiet};
    uint32_t share_index;
    char key[65];
    (void)arguments;
    const char *existing = access(o.share, F_OK) == 0 ? o.share : access(o.output, F_OK) == 0 ? o.output : NULL;
    if (existing) return dsdn_fail(error, DSDN_E_EXISTS, "%s already exists: it belongs to another ceremony", existing);
    if (strcmp(o.share, o.output) == 0) return dsdn_fail(error, DSDN_E_USAGE, "--share and --output name the same file");
    int rc = output_check_writable("--share", o.share, error);
    if (!rc) rc = output_check_writable("--output", o.output, error);
    if (!rc) rc = ceremony_run(&o, &s->members, &share_index, error);
    if (rc) return rc;
    dsdn_hex_encode(members->group_key, 32, key);
    printf("{\"group_public\":\"%s\",\"threshold\":%u,\"members\":%u,\"share_index\":%u}\n", key, members->threshold, members->cnt,
           share_index);
    return DSDN_OK;
}

static int print_fault(void *self, const struct dsdn_accusation *found, struct dsdn_error *error)
{
    const struct dsdn_members *m = self;
    char key[65];
    (void)error;
    dsdn_hex_encode(found->of.member, 32, key);
    printf("{\"member\":%u,\"key\":\"%s\",", m->list[dsdn_members_by_key(m, found->of.member)].id, key);
    if (found->kind == DSDN_DISPUTE_BATCHES)
        printf("\"sequence\":%llu,", (unsigned long long)found->of.sequence);
    printf("\"fault\":\"%s\"}\n", dsdn_accuse_fault(found->kind));
    return DSDN_OK;
}

int command_faults(void *options, const struct cli_arguments *journals, struct dsdn_error *error)
{
    const struct settings *s = options;
    static struct dsdn_members members;
    struct dsdn_genesis genesis;
    struct dsdn_engine *engine = NULL;
    int rc = dsdn_genesis_load(&genesis, &dsdn_io_system, s->run.host.genesis, error);
    if (rc) return rc;
    rc = dsdn_engine_new(&dsdn_catalogue, NULL, &engine, error);
    if (!rc) rc = dsdn_engine_genesis(engine, genesis.bytes, genesis.len, error);
    if (!rc && (!genesis.event.group_public ||
                !dsdn_members_read(dsdn_engine_state(engine), genesis.event.group_public, &members)))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the sequencer of this network is not a committee");
    if (!rc) {
        const struct dsdn_accuse_search search = {dsdn_engine_state(engine), genesis.hash, print_fault,
                                                  &members};
        rc = dsdn_accuse_find(&search, journals->items, journals->cnt, error);
    }
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
    return rc;
}

static bool is_da_url(const void *self, const char *variable)
{
    (void)self;
    return strcmp(variable, "DA_RPC_URL") == 0;
}

/* True also for an environment file that cannot be read, so that `serve` reports why. */
static bool environment_has_da(void)
{
    const char *url = getenv("DA_RPC_URL"), *path = getenv("DSDN_ENV_FILE");
    struct env_file *file = NULL;
    if ((url && *url) || env_file_load_own(path && *path ? path : NULL, &(struct env_names){is_da_url, NULL}, &file, NULL)) return true;
    bool found = env_file_value(file, "DA_RPC_URL") != NULL;
    env_file_free(file);
    return found;
}

int main(int argc, char **argv)
{
    static struct settings s = {
        .run = {.host = DAEMON_DEFAULTS(NULL), .repost_fee = 100000, .quorum_threshold = 67},
        .api = {.fallback_type = "none", .reconcile_batch = 10, .reconcile_retries = 3, .reconcile_delay_ms = 1000},
        .da_network = "mainnet",
        .da_timeout_ms = 30000,
        .host = "127.0.0.1",
        .port = 45831,
        .network = {.protocol = DSDN_PROTOCOL_NEWEST, .level = GENESIS_LEVEL_DEFAULT},
        .sample.per_bundle = 50,
        .url = "http://127.0.0.1:45831",
        .capacity_gb = 100,
        .size = UINT64_MAX,
        .copies = 3};
    static char serve[] = "serve";
    s.is_implied = argc == 1 && environment_has_da();
    if (s.is_implied) return cli_main(&coordinator_cli, 2, (char *[]){argv[0], serve, NULL}, &s);
    return cli_main(&coordinator_cli, argc, argv, &s);
}
