/* main.c: dsdn-validator: its commands and options. */
#include "apps/cli/daemon.h"
#include "apps/validator/duty_options.h"
#include "apps/validator/govern/govern.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "products/network/validator/validator.h"

#include <stdio.h>

enum { RUN = 1, TAKEOVER = 2, AGREE = 4, DECLARE = 8, PROPOSE = 16, VOTE = 32, PROPOSALS = 64, DECIDE = 128, EXECUTE = 256, VETO = 512, PRICE = 1024, RERUN = 2048 };
#define FOLLOWS (RUN | TAKEOVER | DECLARE)
#define FOUNDERS (DECIDE | EXECUTE | VETO)
#define SIGNS    (PROPOSE | VOTE | FOUNDERS)
#define GOVERNS  (SIGNS | PROPOSALS)

struct options {
    struct validator_options validator; /* first: the service and the shared rows read it */
    struct govern_options govern;
};

static bool read_member(void *options, const char *text)
{
    struct validator_options *o = options;
    return o->member_cnt < VALIDATOR_MEMBERS &&
           dsdn_typed_hex("", text, strlen(text), o->members[o->member_cnt++], 32, NULL) == DSDN_OK;
}

#define AT(field)  offsetof(struct validator_options, field)
#define GOV(field) offsetof(struct options, govern.field)

static struct govern_options *govern(void *options) { return &((struct options *)options)->govern; }
static bool read_with(void *options, const char *text) { return govern_list_add(&govern(options)->with, text); }
static bool read_approver(void *options, const char *text) { return govern_list_add(&govern(options)->approvers, text); }
static bool read_delay(void *options, const char *text) { return govern_duration(text, &govern(options)->delay_ms); }
static bool read_vest(void *options, const char *text) { return govern_duration(text, &govern(options)->vest_ms); }
static bool read_cliff(void *options, const char *text) { return govern_duration(text, &govern(options)->cliff_ms); }

static const struct cli_option rows[] = {
    {"genesis", 'g', CLI_TEXT, "FILE", AT(host.genesis), 0, 0, FOLLOWS | GOVERNS, "DSDN_GENESIS", "FILE", "the network's genesis file", NULL},
    DAEMON_DA_OPTIONS_OF(FOLLOWS | GOVERNS, FOLLOWS),
    DAEMON_PEER_OPTIONS(RUN, "DSDN_VALIDATOR"),
    CLI_CA_FILE(FOLLOWS | GOVERNS | PRICE),
    CLI_ENV_FILE(FOLLOWS | GOVERNS | PRICE | AGREE),
    {"key", 'k', CLI_TEXT, "FILE", AT(key), 0, 0, RUN | GOVERNS, "DSDN_VALIDATOR_KEY", "FILE",
     "secret key of the validator or founder, or of a member of the quorum set or the emergency set\n"
     "The file has 64 hex digits, and only its owner may be able to read it.", NULL},
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL & ~(uint64_t)(PRICE | RERUN), "DSDN_VALIDATOR_DATA", "DIR",
     "directory for the log and the signing record; never run from a copy or backup of it (./validator)\n"
     "If you move it, move the key with it.", NULL},
    {"moved", 0, CLI_FLAG, NULL, AT(moved), 0, 0, RUN, NULL, NULL,
     "confirm that --data was moved here and its old location is no longer in use\n"
     "Without this option a moved directory is treated as a copy.", NULL},
    {"others", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, FOLLOWS, "DSDN_FALLBACK", NULL,
     "addresses of the other members: quorum:HOST:PORT,... emergency:URL (for a command, those that --coordinator uses)\n"
     "Separate the two layers with a space. Without this option, `takeover`, `dismiss` and `declare` ask "
     "--coordinator for the addresses.", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RUN, "DSDN_VALIDATOR_LISTEN", NULL,
     "address for requests from coordinators and followers (127.0.0.1:45860; once joined, the peer port)", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, RUN, "DSDN_VALIDATOR_HTTP", NULL,
     "address for /health, /ready, /status, /metrics and /witness (127.0.0.1:45861; once joined, the peer port on loopback)\n"
     "The route /witness takes the members' requests over HTTP.", NULL},
    DAEMON_HTTPS_OPTIONS(RUN),
    {"proxy", 0, CLI_FLAG, NULL, AT(proxy), 0, 0, RUN, "DSDN_VALIDATOR_PROXY", NULL,
     "--http is behind a reverse proxy: take the client's address from the end of X-Forwarded-For\n"
     "Do not use it without a proxy, because clients could then choose their address.", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, FOLLOWS | GOVERNS, "DSDN_COORDINATOR_URL", NULL,
     "coordinators, separated by commas; without one, reports and state roots are posted to Celestia for a fee\n"
     "They accept this validator's reports and state roots, and serve a checkpoint when Celestia has "
     "pruned.", NULL},
    VALIDATOR_DUTY_OPTIONS(RUN, RUN | PRICE),
    {"authority", 0, CLI_TEXT, "KEY", AT(authority), 0, 0, TAKEOVER | AGREE, NULL, NULL,
     "public key of the next sequencer, 64 hex digits", NULL},
    {"member", 0, CLI_READS, "KEY", 0, 0, 0, AGREE | DECLARE, NULL, NULL,
     "public key of a member of the next quorum set, 64 hex digits; repeat for each member", read_member},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, DECLARE | FOUNDERS, NULL, "FILE",
     "file for the transaction or its draft\n"
     "`declare` writes a signed transaction. The other commands write a draft, which the founders sign one "
     "by one. The name `-` means standard output.", NULL},
    {"home", 0, CLI_TEXT, "DIR", GOV(home), 0, 0, GOVERNS, "DSDN_HOME", "DIR",
     "directory for the command's copy of the log (with --genesis DATA/client, otherwise ~/.dsdn from `dsdn init`)", NULL},
    {"json", 0, CLI_FLAG, NULL, GOV(json), 0, 0, GOVERNS, NULL, NULL, "print the result as one line of JSON", NULL},
    {"yes", 'y', CLI_FLAG, NULL, GOV(yes), 0, 0, SIGNS, NULL, NULL, "sign without asking; required without a terminal", NULL},
    {"dry-run", 0, CLI_FLAG, NULL, GOV(dry_run), 0, 0, SIGNS, NULL, NULL, "show the effect and the cost, and sign nothing", NULL},
    {"unsafe", 0, CLI_FLAG, NULL, GOV(unsafe), 0, 0, SIGNS & ~VETO, "DSDN_UNSAFE", NULL, "accept a parameter value that can break a public network", NULL},
    {"direct", 0, CLI_FLAG, NULL, GOV(direct), 0, 0, SIGNS, NULL, NULL, "post it to Celestia through --da, so that the sequencer cannot leave it out", NULL},
    {"title", 0, CLI_TEXT, "TEXT", GOV(title), 0, 0, PROPOSE | DECIDE, NULL, NULL,
     "title of the proposal, purpose of a grant or reason for a pause; at most 128 bytes", NULL},
    {"description", 0, CLI_TEXT, "TEXT", GOV(description), 0, 0, PROPOSE, NULL, NULL, "reasons for the proposal; at most 8 KiB", NULL},
    {"description-file", 0, CLI_TEXT, "FILE", GOV(description_file), 0, 0, PROPOSE, NULL, "FILE", "read the description from this file", NULL},
    {"height", 0, CLI_NUMBER, "N", GOV(height), 1, UINT64_MAX, PROPOSE | DECIDE, NULL, NULL,
     "DA height of a parameter change or an upgrade\n"
     "For a proposal, this is the earliest height. The values of --epoch and --delay are converted to a "
     "height at the measured block time.", NULL},
    {"epoch", 0, CLI_NUMBER, "N", GOV(epoch), 1, UINT64_MAX, PROPOSE | DECIDE, NULL, NULL, "use the height expected at the start of this validator epoch", NULL},
    {"delay", 0, CLI_READ, "DURATION", 0, 0, 0, PROPOSE | DECIDE, NULL, NULL, "use the height expected after this time, such as 3d", read_delay},
    {"migration", 0, CLI_TEXT, "HASH", GOV(migration), 0, 0, PROPOSE | DECIDE, NULL, NULL, "hash of the announcement of an upgrade", NULL},
    {"vest", 0, CLI_READ, "DURATION", 0, 0, 0, PROPOSE | DECIDE, NULL, NULL, "vesting period of a grant, such as 365d", read_vest},
    {"cliff", 0, CLI_READ, "DURATION", 0, 0, 0, PROPOSE | DECIDE, NULL, NULL, "time in which nothing of a grant vests, such as 90d", read_cliff},
    {"community", 0, CLI_FLAG, NULL, GOV(community), 0, 0, VOTE, NULL, NULL, "cast the advisory vote of a delegator", NULL},
    {"with", 0, CLI_READS, "FILE", 0, 0, 0, FOUNDERS, NULL, "FILE", "secret key of a further founder; may be repeated", read_with},
    {"approver", 0, CLI_READS, "KEY", 0, 0, 0, FOUNDERS, NULL, NULL,
     "public key of a founder who will sign the request or draft; may be repeated\n"
     "The founder signs with `dsdn approve`.", read_approver},
    {"request", 0, CLI_TEXT, "FILE", GOV(request), 0, 0, FOUNDERS, NULL, "FILE",
     "write a request that each --approver signs offline with `dsdn approve`; this needs no founder's key\n"
     "The approver named last signs last. A request of `admit`, `remove` or `open` needs no height: it can "
     "be sent for seven days, and takes effect soon after that. For these and for bans, the approvers are "
     "by default the first founders of the genesis.", NULL},
    {"threshold", 0, CLI_NUMBER, "N", GOV(threshold), 1, GOVERN_FOUNDERS_MAX, DECIDE, NULL, NULL,
     "number of founders that must agree after `decide founder` (as before, and at least a majority)", NULL},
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

static int command_price(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return validator_price(options, stdout, error);
}

static int command_rerun(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)options;
    return validator_rerun(arguments->items[0], error);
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

#define GOVERN_COMMAND(name)                                                                                      \
    static int command_##name(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)     \
    {                                                                                                             \
        struct options *o = options;                                                                              \
        o->govern.network = &o->validator.host;                                                                   \
        o->govern.key = o->validator.key;                                                                         \
        o->govern.output = o->validator.output;                                                                   \
        return govern_##name(&o->govern, arguments->items, arguments->cnt, error);                                \
    }
GOVERN_COMMAND(propose)
GOVERN_COMMAND(vote)
GOVERN_COMMAND(proposals)
GOVERN_COMMAND(decide)
GOVERN_COMMAND(execute)
GOVERN_COMMAND(veto)
GOVERN_COMMAND(operators)

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--genesis FILE --da URL --key FILE [--listen HOST:PORT] [--http HOST:PORT]\n--join TICKET|NAME|HOST --da URL --key FILE",
     "Follows a network's log. With a staked key it reports in each window; as a member of the quorum or as the emergency\n"
     "store it certifies batches while Celestia is unavailable. Prints one line of JSON once it is listening.",
     .run = command_run},
    {"price", PRICE, 0, 0, "price --price-source SOURCE [--price-source SOURCE ...]",
     "Asks the price sources once, and prints as JSON what the validator would report. Fails if a source gives no price.", .run = command_price},
    {"rerun", RERUN, 1, 1, "rerun DIR", "Runs a challenged Linux program in the sandbox. The running validator starts this command.", .run = command_rerun},
    {"takeover", TAKEOVER, 0, 0, "takeover --genesis FILE --da URL --coordinator URL --authority KEY",
     "Replaces a sequencer that has been silent for authority_timeout_ms. The members whose operators approved the new\n"
     "key certify the failover batch, which is then posted to Celestia.",
     .run = command_takeover},
    {"dismiss", TAKEOVER, 0, 0, "dismiss --genesis FILE --da URL --coordinator URL --authority KEY",
     "Replaces a sequencer that still publishes although its epoch is overdue or one of its seats has been resigned.\n"
     "The members whose operators approved the new key sign a transaction, which is then posted to Celestia.",
     .run = command_dismiss},
    {"agree", AGREE, 0, 0, "agree --data DIR [--member KEY --member KEY ...] [--authority KEY]",
     "Approves the members of the next quorum set, or the next sequencer, for the validator that runs in --data.\n"
     "An earlier approval that is not repeated is withdrawn.",
     .run = command_agree},
    {"declare", DECLARE, 0, 0, "declare --genesis FILE --da URL --coordinator URL --member KEY --member KEY ... [-o FILE]",
     "Collects the current members' signatures for a quorum set that their operators approved, submits the transaction,\n"
     "and waits until the log has the set. With -o it only writes the transaction, which expires within minutes.",
     .run = command_declare},
    {"propose", PROPOSE, 1, 8,
     "propose parameter NAME VALUE\npropose upgrade VERSION --height N|--epoch N|--delay DURATION\npropose cancel-upgrade VERSION\n"
     "propose treasury ADDRESS AMOUNT --title TEXT [--vest DURATION [--cliff DURATION]]\npropose subsidy PERCENT LAST_MONTH\n"
     "propose mode transition|full\npropose pause issuance|tariff DURATION\npropose block|unblock TARGET...\n"
     "propose list-gpu|unlist-gpu DRIVER|PCI[=DURATION]...\npropose admit|remove KEY\npropose open operators|market\npropose ban NODE\n"
     "propose dispute KEY uphold|dismiss\npropose text --title TEXT\npropose event FILE",
     "Opens a vote, for a deposit. It first shows the action, the time lock and the cost. The network is that of --genesis, --da\n"
     "and --coordinator, or else the one that `dsdn init` set up.",
     .run = command_propose},
    {"vote", VOTE, 2, 2, "vote NUMBER yes|no|abstain|veto [--community]",
     "Casts or changes a vote. In Full mode, over a third of the power can still veto during the time lock.", .run = command_vote},
    {"proposals", PROPOSALS, 0, 1, "proposals [NUMBER] [--json]", "Lists the proposals and the undecided disputes, or shows one proposal with its description and ballots.",
     .run = command_proposals},
    {"operators", PROPOSALS, 0, 0, "operators [--json]",
     "Prints the keys that may register nodes and trade on a network that admits only listed ones, with the scheduled changes.",
     .run = command_operators},
    {"decide", DECIDE, 1, CLI_ARGUMENTS_MAX, "decide KIND ARGUMENT... [--with FILE ...] [--approver KEY ... -o FILE]\n"
     "decide KIND ARGUMENT... --request FILE --approver KEY ...\ndecide quorum KEY...\ndecide founder OLD|none NEW|none [--threshold N]\n"
     "decide admit|remove KEY... --request FILE\ndecide ban|unban NODE... --request FILE\ndecide open [operators|market] --request FILE",
     "Submits an event as the founders, without a vote. It takes the kinds of `propose`. That is possible in Bootstrap mode, and\n"
     "for urgent events in Transition mode. In Bootstrap mode one validator can simulate `block` and `unblock`.\n"
     "`quorum` names the first quorum set of a network that has none, and `founder` replaces, adds or removes a founder, both\n"
     "in any mode. OLD is a public key, and NEW a public key or a key file.\n"
     "`admit` and `remove` change the one list that serves operators and the market, `ban` stops storage nodes, and `open` lets\n"
     "everybody in. Their requests need no --delay, and without --approver they ask the first founders of the genesis.",
     .run = command_decide},
    {"execute", EXECUTE, 1, 1, "execute NUMBER [--with FILE ...] [--approver KEY ... -o FILE]",
     "Submits the event of a proposal whose time lock has ended. Before Full mode that needs the founders; in Full mode running\n"
     "validators do it by themselves.",
     .run = command_execute},
    {"veto", VETO, 1, 2, "veto NUMBER [REASON] [--with FILE ...] [--approver KEY ... -o FILE]",
     "Closes a proposal as the founders: at any time in Bootstrap mode, and during its time lock in Transition mode.", .run = command_veto},
    {.name = NULL}};

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--join TICKET|NAME|HOST", "The network: a ticket, its name, or one of its peers"},
    {"--da URL", "A Celestia node"},
    {"--key FILE", "The validator's secret key"},
    {"--data DIR", "Directory for the log and the signing record; never run from a copy"},
    {"Governance", NULL},
    {"proposals", "List the proposals, or show one"},
    {"propose", "Open a vote"},
    {"vote", "Cast or change a vote"},
    {"execute", "Carry out a proposal whose time lock has ended"},
    {"decide", "Submit an event as the founders, without a vote"},
    {"operators", "Print the list of operators"},
    {"veto", "Close a proposal as the founders"},
    {"Sequencer and quorum", NULL},
    {"agree", "Approve the next sequencer or quorum set"},
    {"takeover", "Replace a silent sequencer"},
    {"dismiss", "Replace a sequencer that still publishes after its term"},
    {"declare", "Change the quorum set by hand"},
    {"Other commands", NULL},
    {"price", "Print the token price that the validator would report"},
    {"rerun", "Run a challenged program (the validator starts this itself)"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_alias aliases[] = {{"--fallback", "--others"}, {"--validator-key", "--key"}, {NULL, NULL}};
    static const struct cli cli = {.program = "dsdn-validator",
                                   .version = DSDN_VERSION,
                                   .catalogue = &dsdn_catalogue,
                                   .usage = "--join TICKET|NAME|HOST --da URL --key FILE [options]\n"
                                            "COMMAND [options]",
                                   .overview = overview,
                                   .about = "A validator of a DSDN network: reports, governs, and keeps the log available while Celestia is not.",
                                   .after = DAEMON_EXIT_CODES,
                                   .commands = commands,
                                   .aliases = aliases,
                                   .options = rows};
    static struct options o = {.validator = {.host = DAEMON_DEFAULTS("validator"), .relay_budget = VALIDATOR_RELAY_BUDGET, .rerun_mb = VALIDATOR_RERUN_MB}};
    return cli_main(&cli, argc, argv, &o);
}
