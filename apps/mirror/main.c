/* main.c: dsdn-mirror: its options. */
#include "apps/cli/catalogue.h"
#include "apps/cli/daemon.h"
#include "roles/dsdn.h"
#include "services/mirror/mirror.h"
#ifdef DSDN_PHANTOM
#include "products/phantom/views/register.h"
#endif

#include <string.h>
#include <sys/stat.h>

#define AT(field) offsetof(struct mirror_options, field)

static const struct cli_option rows[] = {
    {"to", 't', CLI_TEXT, "CONNECTION", AT(to), 0, 0, CLI_ALL, "DSDN_MIRROR_TO", NULL,
     "the database: \"host=db dbname=dsdn\" or a URL, without a password (default: PGHOST, PGSERVICE, ...)\n"
     "The value is a libpq connection string. Omitted settings come from PGHOST, PGSERVICE, PGPASSFILE and "
     "libpq's other variables. A password is refused here, because every user of the machine can read a "
     "command line.", NULL},
    {"schema", 's', CLI_TEXT, "NAME", AT(schema), 0, 0, CLI_ALL, "DSDN_MIRROR_SCHEMA", NULL,
     "schema for the tables (dsdn)\n"
     "It is created if necessary. The mirror never writes to a table that it did not create, and fails if "
     "such a table has a name that it needs.", NULL},
    {"events", 'e', CLI_FLAG, NULL, AT(events), 0, 0, CLI_ALL, "DSDN_MIRROR_EVENTS", NULL,
     "also write the table `event`, and the history of a log that is no ledger\n"
     "That table has each event's author, nonce and outcome. The history has its fields too, and each movement.", NULL},
    {"no-history", 0, CLI_FLAG, NULL, AT(no_history), 0, 0, CLI_ALL, "DSDN_MIRROR_NO_HISTORY", NULL,
     "leave out the history: the tables dsdn_events and dsdn_movements\n"
     "If they exist, they are renamed, because they would become incomplete.", NULL},
    {"nats", 0, CLI_TEXT, "URLS", AT(nats.urls), 0, 0, CLI_ALL, "DSDN_MIRROR_NATS", NULL,
     "publish events and row changes to NATS JetStream at nats://HOST:PORT or tls://HOST:PORT; a database then needs --to\n"
     "Separate the servers of one cluster with commas. Either all URLs begin with nats://, or all with "
     "tls://, which requires TLS. Credentials in a URL are refused. --ca-file also applies to these "
     "servers.", NULL},
    {"stream", 0, CLI_TEXT, "NAME", AT(nats.name), 0, 0, CLI_ALL, "DSDN_MIRROR_STREAM", NULL,
     "name of the stream, and first token of its subjects (dsdn)\n"
     "It is created if necessary, as is the stream NAME-bookmark.", NULL},
    {"nats-credentials", 0, CLI_TEXT, "FILE", AT(nats.credentials), 0, 0, CLI_ALL, "DSDN_MIRROR_NATS_CREDENTIALS", "FILE",
     "a file with USER:PASSWORD, a token, NATS user credentials, or a client certificate and its key\n"
     "User credentials are a .creds file, and a certificate and its key are in PEM format.", NULL},
    {"unsettled", 0, CLI_FLAG, NULL, AT(unsettled), 0, 0, CLI_ALL, "DSDN_MIRROR_UNSETTLED", NULL,
     "publish batches before they are settled; a rollback is then a message", NULL},
    {"log", 0, CLI_TEXT, "DIR", AT(log), 0, 0, CLI_ALL, "DSDN_MIRROR_LOG", "FILE",
     "read a log directory, which may grow, or an archive instead of Celestia", NULL},
    {"ledger", 0, CLI_TEXT, "URL", AT(ledger), 0, 0, CLI_ALL, "DSDN_MIRROR_LEDGER", NULL,
     "follow a ledger at the URL of its sequencer or standby, instead of Celestia\n"
     "The host is not trusted: every block is verified from the Celestia header in --genesis. No token is needed.", NULL},
    {"once", 0, CLI_FLAG, NULL, AT(once), 0, 0, CLI_ALL, NULL, NULL,
     "exit when the tables contain the whole log, and the stream all that can be published\n"
     "An unavailable database or stream is then an error.", NULL},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(host.genesis), 0, 0, CLI_ALL, "DSDN_GENESIS", "FILE", "the network's genesis file", NULL},
    {"reading-key", 0, CLI_TEXT, "FILE", AT(host.reading_key), 0, 0, CLI_ALL, "DSDN_MIRROR_READING_KEY", "FILE",
     "the key that opens a private ledger\n"
     "After the key's last day, the mirror writes what it could read, and exits with 6. The database and --data are not encrypted.", NULL},
    DAEMON_DA_OPTIONS(CLI_ALL),
    DAEMON_PEER_OPTIONS(CLI_ALL, "DSDN_MIRROR"),
    CLI_CATALOGUE(CLI_ALL),
    CLI_CA_FILE(CLI_ALL),
    CLI_ENV_FILE(CLI_ALL),
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, CLI_ALL, "DSDN_FALLBACK", NULL,
     "layers to read while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL (default: ask the coordinator)\n"
     "Separate the two layers with a space. What --coordinator reports is saved in the data directory.", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL, "DSDN_MIRROR_DATA", "DIR",
     "directory for the local copy of the log (./mirror)", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, CLI_ALL, "DSDN_MIRROR_LISTEN", NULL,
     "address for /health, /ready, /status and /metrics (127.0.0.1:45855)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, CLI_ALL, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas, to get a checkpoint from when Celestia has pruned", NULL},
    DAEMON_HTTPS_OPTIONS(CLI_ALL),
    DAEMON_KEEP_ALL_LOG(CLI_ALL),
    DAEMON_STATE_DIR(CLI_ALL),
    DAEMON_LOG_OPTIONS(CLI_ALL),
    {.name = NULL}};

static const struct cli_scope scopes[] = {
    {CLI_ALL, "--da --token-file --fallback --data --trusted-header --trusted-state --history-from", NULL, "--log"},
    {CLI_ALL, "--join --peers --address --mdns --port-mapping --history --serve-mbit --relay-mbit --strangers --keep-log", NULL, "--log"},
    {CLI_ALL, "--ledger", NULL, "--log"},
    {CLI_ALL, "--da --history-from --join --peers", NULL, "--ledger"},
    {CLI_ALL, "--stream --nats-credentials --unsettled", "--nats", NULL},
    {.options = NULL}};

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct mirror_options *o = options;
    (void)arguments;
    if (o->to && (strncmp(o->to, "nats://", 7) == 0 || strncmp(o->to, "tls://", 6) == 0))
        return dsdn_fail(error, DSDN_E_USAGE, "--to names a PostgreSQL database; give a NATS server as --nats URL");
    if (o->nats.urls && !o->to && cli_first_typed("--schema --events"))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--schema and --events have no effect without `--to`; a stream always has the events, and --stream names it");
    if (o->nats.urls && !o->to && cli_first_typed("--no-history"))
        return dsdn_fail(error, DSDN_E_USAGE, "--no-history has no effect without `--to`");
    if (o->host.reading_key) umask(077);
    int rc = cli_load_catalogues(1, error);
    return rc ? rc : mirror_run(options, error);
}

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--to CONNECTION", "Keep the state's tables in this PostgreSQL database"},
    {"--nats URLS", "Publish events and row changes to these NATS servers"},
    {"--join TICKET|NAME|HOST", "The network: a ticket, its name, or one of its peers"},
    {"--ledger URL", "Follow this ledger, whose genesis is in --genesis FILE"},
    {"--log DIR|ARCHIVE", "Mirror this log instead of following a network"},
    {"--data DIR", "Directory for the log of the network"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 0, 0, "--to CONNECTION --join TICKET|NAME|HOST [options]\n--to CONNECTION --genesis FILE --da URL [options]\n"
         "--to CONNECTION --genesis FILE --ledger URL [options]\n--to CONNECTION --log DIR|ARCHIVE [options]\n"
         "--nats URLS --join TICKET|NAME|HOST [options]\n--nats URLS --log DIR|ARCHIVE [options]",
         "Keeps the state's tables, and every batch that led to them, in PostgreSQL. Readers always see the state as of\n"
         "a single batch. With --nats, publishes each event and row change once to NATS JetStream.\n"
         "Prints one line of JSON once it is listening.",
         .run = command_run},
        {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-mirror",
                                   .version = DSDN_VERSION,
                                   .catalogue = &dsdn_catalogue,
                                   .usage = "--to CONNECTION --join TICKET|NAME|HOST [options]\n"
                                            "--nats URLS --join TICKET|NAME|HOST [options]",
                                   .overview = overview,
                                   .about = "Mirrors the state of a DSDN network into PostgreSQL or NATS JetStream.",
                                   .after = DAEMON_EXIT_CODES " A different network is status 3.",
                                   .commands = commands,
                                   .scopes = scopes,
                                   .options = rows};
    static struct mirror_options o = {.host = DAEMON_DEFAULTS("mirror"), .nats = {.name = "dsdn"}, .schema = "dsdn", .listen = "127.0.0.1:45855"};
#ifdef DSDN_PHANTOM
    phantom_register();
#endif
    return cli_main(&cli, argc, argv, &o);
}
