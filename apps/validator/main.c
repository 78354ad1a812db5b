/* main.c: dsdn-validator: its commands and options. */
#include "services/validator/options.h"

#include "adapters/celestia/reader.h"
#include "log/typed.h"

#include <stddef.h>

enum { RUN = 1, TAKEOVER = 2, AGREE = 4, DECLARE = 8 };
#define FOLLOWS (RUN | TAKEOVER | DECLARE)

static bool read_trusted_header(void *options, const char *text)
{
    struct options *o = options;
    return dsdn_reader_read_pin(text, &o->pin_height, o->pin_hash);
}

static bool read_member(void *options, const char *text)
{
    struct options *o = options;
    return o->member_cnt < VALIDATOR_MEMBERS &&
           dsdn_typed_hex("", text, strlen(text), o->members[o->member_cnt++], 32, NULL) == DSDN_OK;
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    {"genesis", 'g', CLI_TEXT, "FILE", AT(genesis), 0, 0, FOLLOWS, "DSDN_GENESIS", "FILE", "the network's genesis file",
     NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, FOLLOWS, "DSDN_DA", NULL, "a node of the primary DA layer", NULL},
    CLI_CA_FILE(FOLLOWS),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, FOLLOWS, "DSDN_TOKEN_FILE", "FILE",
     "its token; else from DA_AUTH_TOKEN", NULL},
    {"key", 'k', CLI_TEXT, "FILE", AT(key), 0, 0, RUN, "DSDN_VALIDATOR_KEY", "FILE",
     "secret key that the quorum set, or the emergency set, names", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, CLI_ALL, "DSDN_VALIDATOR_DATA", "DIR",
     "the log, and what the key signed: it moves with the key, and no copy of it is ever used (./validator)", NULL},
    {"moved", 0, CLI_FLAG, NULL, AT(moved), 0, 0, RUN, NULL, NULL,
     "--data was moved here, and nobody uses the place it came from", NULL},
    {"others", 0, CLI_TEXT, "LAYERS", AT(others), 0, 0, FOLLOWS, "DSDN_FALLBACK", NULL,
     "the other members, to read from them: quorum:HOST:PORT,... emergency:URL", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RUN, "DSDN_VALIDATOR_LISTEN", NULL,
     "where the coordinator and readers ask (127.0.0.1:45860)", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, RUN, "DSDN_VALIDATOR_HTTP", NULL,
     "/health /ready /status /metrics, and /witness: the same questions over HTTP (127.0.0.1:45861)", NULL},
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, RUN, "DSDN_VALIDATOR_PROXY", NULL,
     "--http is behind a reverse proxy: the client's address is the last one in X-Forwarded-For", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(poll_ms), 10, 600000, FOLLOWS, NULL, NULL, "between questions for a new head (1000)",
     NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, FOLLOWS, NULL, NULL,
     "a header of the last seven days from somebody you trust", read_trusted_header},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted), 0, 0, FOLLOWS, NULL, NULL,
     "a checkpoint to continue from, and the root that it must have", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, FOLLOWS, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas: they take declared roots (else Celestia does, for a fee) and serve checkpoints",
     NULL},
    {"authority", 0, CLI_TEXT, "KEY", AT(authority), 0, 0, TAKEOVER | AGREE, NULL, NULL,
     "public key of who is to publish from now on, 64 hex digits", NULL},
    {"member", 0, CLI_READ, "KEY", 0, 0, 0, AGREE | DECLARE, NULL, NULL,
     "public key of a member of the next quorum set, 64 hex digits; as often as it has members", read_member},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, DECLARE, NULL, "FILE", "what the coordinator is to get", NULL},
    {"log-format", 0, CLI_TEXT, "text|json", AT(log_format), 0, 0, FOLLOWS, NULL, "text json",
     "how lines on standard error look (text)", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, FOLLOWS, NULL, NULL, "a line for each batch", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, FOLLOWS, NULL, NULL, "errors only", NULL},
    {.name = NULL}};

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--genesis FILE --da URL --key FILE [--listen HOST:PORT] [--http HOST:PORT]",
     "Follows the log of a network and vouches for its batches while the primary is away: as a member of the quorum, or\n"
     "as the emergency store, whichever the key belongs to.  Prints one line of JSON when it listens.",
     command_run},
    {"takeover", TAKEOVER, 0, 0, "takeover --genesis FILE --da URL --others quorum:HOST:PORT,... --authority KEY",
     "Puts a new authority in place of one that has been silent for authority_timeout_ms: the quorum signs, as far as\n"
     "its operators agreed to that key, and the primary gets the batch that says it.",
     command_takeover},
    {"agree", AGREE, 0, 0, "agree --data DIR [--member KEY --member KEY ...] [--authority KEY]",
     "The operator of a running validator agrees to the members of the next quorum set, or to who takes over from a lost\n"
     "authority.  What he agreed to before, and does not name, he takes back.",
     command_agree},
    {"declare", DECLARE, 0, 0,
     "declare --genesis FILE --da URL --others quorum:HOST:PORT,... --member KEY --member KEY ... -o FILE",
     "Has the present members sign the next quorum set, as far as their operators agreed to it, and writes the bundle that\n"
     "says it: whoever hands it to the coordinator within minutes puts it in force.",
     command_declare},
    {.name = NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {
        .program = "dsdn-validator",
        .version = DSDN_VERSION,
        .about = "A witness of a DSDN network: keeps its log going while the primary DA layer is away.",
        .after = "Exit: 0 success, 1 usage, 2 unavailable or I/O, 3 a signature or proof is wrong, 4 damaged bytes.",
        .commands = commands,
        .options = rows};
    static struct options o = {.data = "validator",
                               .listen = "127.0.0.1:45860",
                               .http = "127.0.0.1:45861",
                               .log_format = "text",
                               .poll_ms = 1000};
    return cli_main(&cli, argc, argv, &o);
}
