/* main.c: dsdn-host: its commands and options. */
#include "apps/cli/daemon.h"
#include "apps/coordinator/shared_options.h"
#include "apps/host/commands.h"
#include "apps/validator/duty_options.h"
#include "log/key_file.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "services/host/p2p/peering.h"
#include "views/words/operators.h"
#include "views/tokens.h"

#include <signal.h>
#include <stdarg.h>
#include <unistd.h>

void say(const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    (void)fprintf(stderr, "dsdn-host: %.*s\n", (int)dsdn_shown(text, strlen(text)), text);
}

bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

int read_address(const char *text, char out[INVITATION_ADDRESS_CAP], struct dsdn_error *error)
{
    struct ip_port ip;
    char numeric[IP_TEXT_CAP];
    if (ip_parse(text, P2P_PORT, &ip)) text = ip_format(&ip, numeric);
    int len = strchr(text, ':') ? snprintf(out, INVITATION_ADDRESS_CAP, "%s", text)
                                : snprintf(out, INVITATION_ADDRESS_CAP, "%s:%d", text, P2P_PORT);
    if (len < INVITATION_ADDRESS_CAP && ticket_address_valid(out)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "\"%.80s\" is not a HOST[:PORT] of at most 64 characters with its port", text);
}

int load_or_make_key(const char *path, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    return exists(path) ? dsdn_key_file_load(path, key, error) : dsdn_key_file_make(path, key, error);
}

/* ---- the command line ---- */

enum { RUN = 1, CREATE = 2, ADMIT = 4, ADOPT = 8, RERUN = 16, UNJAIL = 32, INVITES = CREATE | ADMIT | ADOPT };

static bool read_power(void *options, const char *text)
{
    struct options *o = options;
    o->has_power = true;
    return cli_tokens(text, &o->power) && o->power;
}

struct coordinator_options *coordinator_options_of(void *options)
{
    return &((struct options *)options)->coordinator;
}

struct genesis_options *genesis_options_of(void *options)
{
    return &((struct options *)options)->network;
}

static bool read_expires(void *options, const char *text)
{
    struct options *o = options;
    return cli_duration(text, &o->expires_ms) && o->expires_ms;
}

/* One place stays free for the wallet, and one for the spare. */
static bool add_key(struct genesis_keys *k, const char *text)
{
    return k->cnt < GENESIS_KEYS_MAX - 2 && !operator_parse("", text, k->keys[k->cnt++], NULL);
}

static bool read_operator(void *options, const char *text)
{
    return add_key(&((struct options *)options)->network.operators, text);
}

static bool read_founder(void *options, const char *text)
{
    return add_key(&((struct options *)options)->network.founders, text);
}

static bool read_approver(void *options, const char *text)
{
    struct options *o = options;
    if (o->approver_cnt == GENESIS_KEYS_MAX) return false;
    o->approvers[o->approver_cnt++] = text;
    return true;
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    DAEMON_DA_OPTIONS(RUN),
    DAEMON_PEER_OPTIONS(RUN, "DSDN_HOST"),
    CLI_CA_FILE(RUN),
    CLI_ENV_FILE(RUN),
    {"data", 'd', CLI_TEXT, "DIR", HOST_AT(data), 0, 0, RUN, "DSDN_HOST_DATA", "DIR",
     "directory for the key, the log and the signing records; never run from a copy (./data)", NULL},
    {"key", 'k', CLI_TEXT, "FILE", AT(validator.key), 0, 0, RUN, "DSDN_HOST_KEY", "FILE",
     "the validator's secret key (DATA/key)", NULL},
    {"moved", 0, CLI_FLAG, NULL, AT(validator.moved), 0, 0, RUN, NULL, NULL,
     "confirm that --data was moved here and its old location is no longer in use", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(coordinator.listen), 0, 0, RUN, "DSDN_HOST_HTTP", NULL,
     "address for health, metrics, the dashboard and the API (the peer port on loopback)", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", HOST_AT(fallback), 0, 0, RUN, "DSDN_FALLBACK", NULL,
     "emergency:URL; quorum:HOST:PORT,... only if some members run dsdn-validator (from the log)\n"
     "If some members run dsdn-validator, list all members in `quorum:`.",
     NULL},
    COORDINATOR_BATCH_OPTIONS(AT(coordinator), RUN, RUN, NULL),
    VALIDATOR_DUTY_OPTIONS(RUN, RUN),
    DAEMON_STATE_DIR(RUN),
    DAEMON_LOG_OPTIONS(RUN),
    {"home", 0, CLI_TEXT, "DIR", AT(home), 0, 0, INVITES | UNJAIL, "DSDN_HOME", "DIR",
     "the wallet's home (~/.dsdn)", NULL},
    {"expires", 0, CLI_READ, "DURATION", 0, 0, 0, INVITES, NULL, NULL, "lifetime of a new invitation (24h)",
     read_expires},
    {"power", 0, CLI_READ, "TOKENS", 0, 0, 0, CREATE | ADMIT, NULL, NULL,
     "what the wallet delegates to each new validator (10000000; to a spare, four fifths of that)\n"
     "If the weakest member has less power, a spare gets four fifths of that member's. If you give this "
     "option, an existing delegation is raised to it.",
     read_power},
    {"spare", 0, CLI_FLAG, NULL, AT(spare), 0, 0, ADMIT, NULL, NULL,
     "the new host ranks below every member, and takes a lost one's place by itself", NULL},
    {"spare", 0, CLI_TEXT, "HOST", AT(first_spare), 0, 0, CREATE, NULL, NULL,
     "a further host that joins as a spare; a pilot's genesis lists it, so it needs no founder", NULL},
    {"approver", 0, CLI_READS, "KEY", 0, 0, 0, ADMIT, NULL, NULL,
     "in a pilot, a founder who will sign for the new host; repeat for each (the first three)\n"
     "The one named last signs last. By default these are the first founders of the genesis.",
     read_approver},
    {"request", 0, CLI_TEXT, "FILE", AT(request), 0, 0, ADMIT, NULL, "FILE",
     "in a pilot, the file that those founders sign (HOME/requests/admit-KEY.json)", NULL},
    {"dry-run", 0, CLI_FLAG, NULL, AT(dry_run), 0, 0, ADMIT | ADOPT | UNJAIL, NULL, NULL,
     "only show the cost", NULL},
    {"watch-bond", 0, CLI_FLAG, NULL, AT(watch_bond), 0, 0, ADOPT, NULL, NULL,
     "also send each new node the bond that lets it challenge false results", NULL},
    {"founders", 0, CLI_TEXT, "DIR", AT(founders), 0, 0, CREATE, NULL, "DIR",
     "directory for the five founder keys (./founders)\n"
     "The keys are 1.key to 5.key, and are made if they are missing. The keys of a profile's further pools "
     "go there too.",
     NULL},
    {"founder", 0, CLI_READS, "KEY", 0, 0, 0, CREATE, NULL, NULL,
     "public key of a founder, instead of new keys; give at least three", read_founder},
    {"operator", 0, CLI_READS, "KEY", 0, 0, 0, CREATE, NULL, NULL,
     "public key to recommend for services, and to admit to a pilot; may be repeated", read_operator},
    {"profile", 0, CLI_TEXT, "NAME", AT(network.profile), 0, 0, CREATE, NULL,
     "mainnet pilot testnet computechain",
     "the network's economic parameters (mainnet)\n"
     "The profiles are mainnet, pilot, testnet and computechain.",
     NULL},
    GENESIS_PARAMETER_OPTIONS(AT(network), CREATE, CREATE),
    {.name = NULL}};

static int command_rerun(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)options;
    return validator_rerun(arguments->items[0], error);
}

static const struct cli_command commands[] = {
    {"create", CREATE, 5, 6, "create NAME HOST HOST HOST HOST [HOST] [--profile NAME] [--spare HOST]",
     "Opens a network with these validators, and gives all other tokens to the wallet. Prints an invitation for each\n"
     "host, and a ticket once the validators have their power. A pilot's genesis lists the hosts and the wallet as operators.",
     .run = command_create},
    {"replace", ADMIT, 1, 2, "replace HOST|VALIDATOR [NEW_HOST]",
     "Prints an invitation for a new host, by default at the lost one's address. Then it pays the new validator's stake,\n"
     "moves the wallet's delegation to it, and waits until it does all duties and has the whole history.\n"
     "If NEW_HOST is a spare, it is promoted without an invitation. In a pilot, any other host first needs a decision of the\n"
     "founders, for whom the command writes a request.",
     .run = command_replace},
    {"add", ADMIT, 1, 1, "add [--spare] HOST",
     "Prints an invitation for a further validator, pays its stake, and delegates to it. In a pilot it first writes a\n"
     "request for the founders, and waits for their decision.",
     .run = command_add},
    {"unjail", UNJAIL, 1, 1, "unjail HOST",
     "Asks a jailed host that runs again to leave jail now, and gives it the fee.", .run = command_unjail},
    {"adopt", ADOPT, 1, 64, "adopt HOST...",
     "Prints an invitation for a storage node on each host, and then stakes for the nodes and registers them.",
     .run = command_adopt},
    {"join", RUN, 1, 2, "join INVITATION --da URL\njoin TICKET --da URL --address HOST [--key FILE]",
     "Makes a key, follows the wallet that printed the invitation, and then does what `run` does. With a ticket, the\n"
     "key must exist, and staking is up to you.",
     .run = command_run},
    {"run", RUN, 0, 0, "run --da URL [--join INVITATION|TICKET]",
     "Runs the validator in --data and its coordinator. Prints one line of JSON once it is listening.",
     .run = command_run},
    {"rerun", RERUN, 1, 1, "rerun DIR",
     "Runs a challenged Linux program in the sandbox. The running validator starts this command.",
     .run = command_rerun},
    {.name = NULL}};

static const struct cli_summary overview[] = {
    {"Where your wallet is", NULL},
    {"create", "Open a network"},
    {"replace", "Replace a lost host"},
    {"add", "Add a validator or a spare"},
    {"unjail", "Release a host from jail"},
    {"adopt", "Add storage nodes"},
    {"On a validator's host", NULL},
    {"join", "Join with an invitation, and run"},
    {"run", "Run the validator and its coordinator"},
    {"rerun", "Run a challenged program (the validator starts this itself)"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {
        .program = "dsdn-host",
        .version = DSDN_VERSION,
        .catalogue = &dsdn_catalogue,
        .overview = overview,
        .about = "Runs a validator's host as one service, and sets up the hosts of a public DSDN network.",
        .after = DAEMON_EXIT_CODES,
        .commands = commands,
        .options = rows};
    static struct options o = {
        .validator = {.host = DAEMON_DEFAULTS("data"),
                      .relay_budget = VALIDATOR_RELAY_BUDGET,
                      .rerun_mb = VALIDATOR_RERUN_MB},
        .coordinator = {.repost_fee = 100000, .quorum_threshold = 67},
        .power = 10000000 * TOKEN,
        .expires_ms = UINT64_C(24) * 3600000,
        .network = {.profile = "mainnet", .protocol = DSDN_PROTOCOL_NEWEST, .level = GENESIS_LEVEL_DEFAULT}};
    (void)signal(SIGPIPE, SIG_IGN);
    return cli_main(&cli, argc, argv, &o);
}
