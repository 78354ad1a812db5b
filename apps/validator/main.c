/* main.c: dsdn-validator: its commands and options. */
#include "apps/cli/daemon.h"
#include "log/typed.h"
#include "services/validator/validator.h"

#include <stdio.h>

enum { RUN = 1, TAKEOVER = 2, AGREE = 4, DECLARE = 8 };
#define FOLLOWS (RUN | TAKEOVER | DECLARE)

static bool read_member(void *options, const char *text)
{
    struct validator_options *o = options;
    return o->member_cnt < VALIDATOR_MEMBERS &&
           dsdn_typed_hex("", text, strlen(text), o->members[o->member_cnt++], 32, NULL) == DSDN_OK;
}

#define AT(field) offsetof(struct validator_options, field)

static const struct cli_option rows[] = {
    {"genesis", 'g', CLI_TEXT, "FILE", AT(host.genesis), 0, 0, FOLLOWS, "DSDN_GENESIS", "FILE", "the network's genesis file", NULL},
    DAEMON_DA_OPTIONS(FOLLOWS),
    DAEMON_PEER_OPTIONS(RUN, "DSDN_VALIDATOR"),
    CLI_CA_FILE(FOLLOWS),
    {"key", 'k', CLI_TEXT, "FILE", AT(key), 0, 0, RUN, "DSDN_VALIDATOR_KEY", "FILE",
     "secret key of a member of the quorum set or the emergency set", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL, "DSDN_VALIDATOR_DATA", "DIR",
     "directory for the log and the signing record; never run from a copy or backup of it (./validator)", NULL},
    {"moved", 0, CLI_FLAG, NULL, AT(moved), 0, 0, RUN, NULL, NULL,
     "confirm that --data was moved here and its old location is no longer in use", NULL},
    {"others", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, FOLLOWS, "DSDN_FALLBACK", NULL,
     "addresses of the other members: quorum:HOST:PORT,... emergency:URL", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RUN, "DSDN_VALIDATOR_LISTEN", NULL,
     "address for requests from coordinators and followers (127.0.0.1:45860; once joined, the peer port)", NULL},
    DAEMON_PLAIN(RUN),
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, RUN, "DSDN_VALIDATOR_HTTP", NULL,
     "address for /health, /ready, /status, /metrics and /witness (127.0.0.1:45861; once joined, the peer port on loopback)", NULL},
    DAEMON_HTTPS_OPTIONS(RUN),
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, RUN, "DSDN_VALIDATOR_PROXY", NULL,
     "--http is behind a reverse proxy: take the client's address from the end of X-Forwarded-For", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, FOLLOWS, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas; without one, state roots are declared on Celestia for a fee", NULL},
    {"relay-budget", 0, CLI_NUMBER, "UNITS", AT(relay_budget), 0, 100000, RUN, "DSDN_VALIDATOR_RELAY_BUDGET", NULL,
     "daily limit on what is posted to Celestia for censored nodes, in units of 16 KiB; 0: nothing (4000)", NULL},
    {"authority", 0, CLI_TEXT, "KEY", AT(authority), 0, 0, TAKEOVER | AGREE, NULL, NULL,
     "public key of the next sequencer, 64 hex digits", NULL},
    {"member", 0, CLI_READ, "KEY", 0, 0, 0, AGREE | DECLARE, NULL, NULL,
     "public key of a member of the next quorum set, 64 hex digits; repeat for each member", read_member},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, DECLARE, NULL, "FILE", "file for the signed transaction", NULL},
    DAEMON_KEEP_ALL_LOG(RUN),
    DAEMON_STATE_DIR(FOLLOWS),
    DAEMON_LOG_OPTIONS(FOLLOWS),
    {.name = NULL}};

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return validator_run(options, error);
}

static int command_takeover(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    uint64_t sequence = 0, height = 0;
    (void)arguments;
    int rc = validator_take_over(options, &sequence, &height, error);
    if (!rc) printf("{\"sequence\":%llu,\"height\":%llu}\n", (unsigned long long)sequence, (unsigned long long)height);
    return rc;
}

static int command_dismiss(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    uint64_t epoch = 0, height = 0;
    (void)arguments;
    int rc = validator_dismiss(options, &epoch, &height, error);
    if (!rc) printf("{\"epoch\":%llu,\"height\":%llu}\n", (unsigned long long)epoch, (unsigned long long)height);
    return rc;
}

static int command_agree(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return validator_agree(options, error);
}

static int command_declare(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return validator_declare(options, error);
}

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--genesis FILE --da URL --key FILE [--listen HOST:PORT] [--http HOST:PORT]\n--join TICKET|NAME|HOST --da URL --key FILE",
     "Follows a network's log and certifies batches while Celestia is unavailable, as a member of the quorum or as the\n"
     "emergency store, depending on the key. Prints one line of JSON once it is listening.",
     command_run},
    {"takeover", TAKEOVER, 0, 0, "takeover --genesis FILE --da URL --others quorum:HOST:PORT,... --authority KEY",
     "Replaces a sequencer that has been silent for authority_timeout_ms. The members whose operators approved the new\n"
     "key certify the failover batch, which is then posted to Celestia.",
     command_takeover},
    {"dismiss", TAKEOVER, 0, 0, "dismiss --genesis FILE --da URL --others quorum:HOST:PORT,... --authority KEY",
     "Replaces a sequencer that still publishes although its epoch is overdue or one of its seats has been resigned.\n"
     "The members whose operators approved the new key sign a transaction, which is then posted to Celestia.",
     command_dismiss},
    {"agree", AGREE, 0, 0, "agree --data DIR [--member KEY --member KEY ...] [--authority KEY]",
     "Approves the members of the next quorum set, or the next sequencer, for the validator that runs in --data.\n"
     "An earlier approval that is not repeated is withdrawn.",
     command_agree},
    {"declare", DECLARE, 0, 0, "declare --genesis FILE --da URL --others quorum:HOST:PORT,... --member KEY --member KEY ... -o FILE",
     "Collects the current members' signatures for a quorum set that their operators approved, and writes the\n"
     "transaction. Submit it to a coordinator within minutes, before it expires.",
     command_declare},
    {.name = NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {.program = "dsdn-validator",
                                   .version = DSDN_VERSION,
                                   .about = "A validator of a DSDN network: keeps the log available while Celestia is not.",
                                   .after = DAEMON_EXIT_CODES,
                                   .commands = commands,
                                   .options = rows};
    static struct validator_options o = {
        .host = DAEMON_DEFAULTS("validator"), .relay_budget = VALIDATOR_RELAY_BUDGET};
    return cli_main(&cli, argc, argv, &o);
}
