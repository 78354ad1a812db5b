/* main.c: dsdn-mirror: its options. */
#include "services/mirror/options.h"

#include "adapters/primary.h"

#include <stddef.h>

static bool read_trusted_header(void *options, const char *text)
{
    struct options *o = options;
    return dsdn_primary_read_pin(text, &o->pin_height, o->pin_hash);
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    {"to", 't', CLI_TEXT, "CONNECTION", AT(to), 0, 0, CLI_ALL, "DSDN_MIRROR_TO", NULL,
     "the database: \"host=db dbname=dsdn\" or a URL, without a password; else what PGHOST, PGSERVICE ... "
     "say",
     NULL},
    {"schema", 's', CLI_TEXT, "NAME", AT(schema), 0, 0, CLI_ALL, "DSDN_MIRROR_SCHEMA", NULL,
     "where the tables are (dsdn)", NULL},
    {"events", 'e', CLI_FLAG, NULL, AT(events), 0, 0, CLI_ALL, "DSDN_MIRROR_EVENTS", NULL,
     "a row for each event too, with what became of it", NULL},
    {"log", 0, CLI_TEXT, "DIR", AT(log), 0, 0, CLI_ALL, "DSDN_MIRROR_LOG", "FILE",
     "a log directory, which may grow, or an archive, in place of a node", NULL},
    {"once", 0, CLI_FLAG, NULL, AT(once), 0, 0, CLI_ALL, NULL, NULL,
     "end when the tables have all that the log holds", NULL},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(genesis), 0, 0, CLI_ALL, "DSDN_GENESIS", "FILE",
     "the network's genesis file", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, CLI_ALL, "DSDN_DA", NULL, "a node of the primary DA layer",
     NULL},
    CLI_CA_FILE(CLI_ALL),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, CLI_ALL, "DSDN_TOKEN_FILE", "FILE",
     "its token; else from DA_AUTH_TOKEN", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), 0, 0, CLI_ALL, "DSDN_FALLBACK", NULL,
     "read from here while the primary is away: quorum:HOST:PORT,... emergency:URL", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, CLI_ALL, "DSDN_MIRROR_DATA", "DIR",
     "where the log is kept; it can be read again (./mirror)", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, CLI_ALL, "DSDN_MIRROR_LISTEN", NULL,
     "where it tells how it is (127.0.0.1:45855)", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(poll_ms), 10, 600000, CLI_ALL, NULL, NULL,
     "between looks for something new (1000)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, CLI_ALL, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas, to get a checkpoint from when Celestia has pruned", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, CLI_ALL, NULL, NULL,
     "a header of the last seven days from somebody you trust", read_trusted_header},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted), 0, 0, CLI_ALL, NULL, NULL,
     "a checkpoint to begin behind, and the root that it must have", NULL},
    {"log-format", 0, CLI_TEXT, "text|json", AT(log_format), 0, 0, CLI_ALL, NULL, "text json",
     "how lines on standard error look (text)", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, CLI_ALL, NULL, NULL, "a line for each transaction",
     NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, CLI_ALL, NULL, NULL, "errors only", NULL},
    {.name = NULL}};

static const struct cli_scope scopes[] = {
    {CLI_ALL, "--da --token-file --fallback --data --trusted-header --trusted-state", NULL, "--log"},
    {.options = NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"", 1, 0, 0,
         "--to CONNECTION --genesis FILE --da URL [options]\n--to CONNECTION --log DIR|ARCHIVE [options]",
         "Keeps the tables of the state in PostgreSQL, and every batch that led there: what a reader sees at "
         "one\n"
         "time is of one place in the log. Prints one line of JSON when it listens.",
         command_run},
        {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-mirror",
                                   .version = DSDN_VERSION,
                                   .about = "Mirrors the state of a DSDN network into PostgreSQL.",
                                   .after = "Exit: 0 success, 1 usage, 2 unavailable or I/O, 3 a signature "
                                            "or proof is wrong, or another network, "
                                            "4 damaged bytes.",
                                   .commands = commands,
                                   .scopes = scopes,
                                   .options = rows};
    static struct options o = {.to = "",
                               .schema = "dsdn",
                               .data = "mirror",
                               .listen = "127.0.0.1:45855",
                               .log_format = "text",
                               .poll_ms = 1000};
    return cli_main(&cli, argc, argv, &o);
}
