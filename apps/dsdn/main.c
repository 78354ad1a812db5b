/* dsdn: the user's program: it stores files on a network and gets them back, and says whatever somebody has
 * to say to a network. */
#include "apps/dsdn/options.h"

#include "apps/dsdn/language.h"

#include "log/typed.h"
#include "net/memory.h"
#include "sinks/node/node.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum {
    KEY = 1,
    DRAFT = 2,
    APPROVE = 4,
    SIGN = 8,
    INIT = 16,
    UPLOAD = 32,
    GET = 64,
    LIST = 128,
    STATUS = 256,
    VERIFY = 512,
    DELETE = 1024,
    SEND = 2048,
    KEYS = 4096,
    ESTIMATE = 8192,
    WHY = 16384,
    STAKE = 32768,
    PUT = 65536,
    NODE = 131072,
    RENT = 262144,
    REWARDS = 524288,
    ACCUSE = 1048576,
    CLAIM = 2097152,
    RUN = 4194304,
    RESULT = 8388608,
    LOGS = 16777216,
    CANCEL = 33554432,
    NONCE = 67108864,
    BALANCE = 134217728,
    TRANSFER = 268435456
};
#define UPLOADS (UPLOAD | PUT)
#define RESULTS (RUN | RESULT)
#define ONLINE                                                                                                                    \
    (UPLOADS | RESULTS | LOGS | GET | LIST | STATUS | VERIFY | DELETE | SEND | ESTIMATE | WHY | STAKE | NODE | RENT | REWARDS |    \
     ACCUSE | CLAIM | CANCEL | NONCE | BALANCE | TRANSFER)

static bool read_protocol(void *options, const char *text)
{
    return dsdn_typed_protocol(text, &((struct options *)options)->protocol);
}

static bool read_language(void *options, const char *text)
{
    (void)options;
    return language_choose(text);
}

#define AT(field) offsetof(struct options, field)
static const struct cli_option options[] = {
    {"home", 0, CLI_TEXT, "DIR", AT(home), 0, 0, CLI_ALL, "DSDN_HOME", "DIR",
     "where key, network and a copy of the log are (~/.dsdn)", NULL},
    {"genesis", 0, CLI_TEXT, "FILE", AT(genesis), 0, 0, DRAFT | SIGN, NULL, "FILE",
     "the network's genesis file", NULL},
    {"genesis", 0, CLI_TEXT, "FILE|URL", AT(genesis), 0, 0, INIT, NULL, "FILE",
     "the network's genesis (the coordinator's)", NULL},
    {"genesis-hash", 0, CLI_TEXT, "HASH", AT(genesis_hash), 0, 0, INIT, NULL, NULL,
     "refuse a genesis that has another hash", NULL},
    {"public-da", 0, CLI_TEXT, "URL", AT(public_da), 0, 0, ONLINE, "DSDN_PUBLIC_DA", NULL,
     "a Celestia endpoint that is never sent a token; used when there is no --da", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), 0, 0, INIT, NULL, NULL,
     "a Celestia header of the last seven days from somebody you trust; it is remembered", NULL},
    {"trusted-header", 0, CLI_TEXT, "HEIGHT:HASH", AT(trusted_header), 0, 0, ONLINE, "DSDN_TRUSTED_HEADER", NULL,
     "a Celestia header of the last seven days from somebody you trust", NULL},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted_state), 0, 0, INIT | ONLINE, NULL, NULL,
     "a checkpoint to continue from, and the root that it must have", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, INIT | ONLINE, "DSDN_DA", NULL, "a node of the primary DA layer",
     NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, INIT | ONLINE, "DSDN_COORDINATOR_URL", NULL,
     "coordinators to submit to, separated by commas; tried in turn", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), 0, 0, INIT | ONLINE, "DSDN_FALLBACK", NULL,
     "follow these while the DA layer is unavailable: quorum:HOST:PORT,... emergency:URL (the coordinator's)", NULL},
    CLI_CA_FILE(INIT | ONLINE),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, INIT | ONLINE, "DSDN_TOKEN_FILE", "FILE",
     "the DA node's token (default: the environment's DA_AUTH_TOKEN)", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, APPROVE | SIGN | KEYS | ONLINE, NULL, "FILE",
     "a secret key: 64 hex digits, readable by its owner only (that of --home)", NULL},
    {"copies", 0, CLI_NUMBER, "N", AT(copies), 1, 16, UPLOADS | ESTIMATE | RUN, NULL, NULL,
     "nodes that are to have the file (3)", NULL},
    {"days", 0, CLI_NUMBER, "N", AT(days), 1, 3650, UPLOADS | ESTIMATE | RUN | RENT, NULL, NULL,
     "where storage has a price: pay so far ahead, for all that we store (30; rent renew: 60)", NULL},
    {"min-days", 0, CLI_NUMBER, "N", AT(min_days), 1, 3650, STATUS | VERIFY | RENT, NULL, NULL,
     "exit with status 6 if the rent lasts for fewer days, or has run out", NULL},
    {"metrics", 0, CLI_TEXT, "FILE", AT(metrics), 0, 0, RENT, NULL, "FILE", "write the deletion date there, for Prometheus", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), 0, 0, UPLOADS | ESTIMATE, NULL, NULL, "not encrypted: everybody can read it",
     NULL},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, UPLOADS | ESTIMATE, NULL, NULL,
     "what it is called (the file's own name)", NULL},
    {"type", 0, CLI_TEXT, "TYPE", AT(type), 0, 0, UPLOADS | ESTIMATE, NULL, NULL, "such as image/png", NULL},
    {"reader", 0, CLI_LIST, "KEY", AT(readers), 0, 0, UPLOADS | ESTIMATE, NULL, NULL,
     "public key of somebody else who can read it; may be repeated", NULL},
    {"owner", 0, CLI_TEXT, "KEY", AT(owner), 0, 0, GET | STATUS | VERIFY | WHY | RENT | NONCE | BALANCE, NULL, NULL,
     "whose file, rent, balance or nonce it is (ours)", NULL},
    {"from", 0, CLI_NUMBER, "BYTE", AT(offset), 0, UINT64_MAX - 1, GET, NULL, NULL, "begin here (0)", NULL},
    {"bytes", 0, CLI_NUMBER, "N", AT(len), 1, UINT64_MAX - 1, GET, NULL, NULL, "so many, not all", NULL},
    {"timeout", 0, CLI_NUMBER, "SECONDS", AT(timeout_s), 1, 31536000, ONLINE, NULL, NULL,
     "give up when nothing moves for so long (600)", NULL},
    {"zone", 0, CLI_TEXT, "NAME", AT(zone), 0, 0, NODE, NULL, NULL, "what fails together: a room, a city, a provider",
     NULL},
    {"addr", 0, CLI_TEXT, "HOST:PORT", AT(address), 0, 0, NODE, NULL, NULL, "where others reach the node", NULL},
    {"capacity-gb", 0, CLI_NUMBER, "GB", AT(capacity_gb), 1, 1 << 24, NODE, NULL, NULL, "storage that it offers (register: 100)", NULL},
    {"datacenter", 0, CLI_FLAG, NULL, AT(datacenter), 0, 0, NODE, NULL, NULL,
     "of class DataCenter: it needs more stake, and gets heavy workloads first", NULL},
    {"id", 0, CLI_TEXT, "NAME", AT(id), 0, 0, NODE, NULL, NULL, "its display name (its zone)", NULL},
    {"node-key", 0, CLI_TEXT, "FILE", AT(node_key), 0, 0, NODE, NULL, "FILE",
     "the secret key of the node, which `dsdn-node init` made (ours)", NULL},
    {"input", 0, CLI_TEXT, "FILE", AT(work_input), 0, 0, RUN | ESTIMATE, NULL, "FILE", "what the program reads (nothing)", NULL},
    {"store", 0, CLI_TEXT, "FILE", AT(store), 0, 0, RUN | ESTIMATE, NULL, "FILE", "the bytes that it may read and change (none)", NULL},
    {"store-after", 0, CLI_TEXT, "FILE", AT(store_after), 0, 0, RESULTS, NULL, "FILE", "where these go once it has run", NULL},
    {"steps", 0, CLI_NUMBER, "N", AT(steps), 1, 1ull << 35, RUN | ESTIMATE, NULL, NULL,
     "WebAssembly: most instructions that it may take (10000000000)", NULL},
    {"seconds", 0, CLI_NUMBER, "N", AT(seconds), 1, 1800, RUN | ESTIMATE, NULL, NULL, "Linux program: how long it may run (60)", NULL},
    {"processes", 0, CLI_NUMBER, "N", AT(processes), 1, DSDN_NODE_PROCESSES_MAX, RUN | ESTIMATE, NULL, NULL,
     "Linux program: most processes and threads at a time (1)", NULL},
    {"memory", 0, CLI_NUMBER, "MIB", AT(memory_mb), 8, 1 << 20, RUN | ESTIMATE, NULL, NULL,
     "Linux program: most memory of all its processes (256)", NULL},
    {"fee", 0, CLI_TEXT, "TOKENS", AT(fee), 0, 0, RUN, NULL, NULL,
     "most that it may cost; what is not used comes back (what so many steps cost)", NULL},
    {"nodes", 0, CLI_NUMBER, "N", AT(nodes), 1, 3, RUN | ESTIMATE, NULL, NULL,
     "how many nodes run it, and are paid: they have to agree (1; Linux program: 2)", NULL},
    {"local", 0, CLI_FLAG, NULL, AT(local), 0, 0, RUN, NULL, NULL, "on this machine only, to the same result", NULL},
    {"no-wait", 0, CLI_FLAG, NULL, AT(no_wait), 0, 0, RUN | NODE, NULL, NULL,
     "run: print its number once the log has it, and end; node retire: only start the retirement", NULL},
    {"force", 0, CLI_FLAG, NULL, AT(force), 0, 0, GET | INIT | NODE, NULL, NULL,
     "replace what is there; node retire: wait only for last copies and workloads", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, ONLINE, NULL, NULL, "no progress; errors and warnings stay", NULL},
    {"long", 'l', CLI_FLAG, NULL, AT(long_form), 0, 0, LIST, NULL, NULL, "also the date and state of each version", NULL},
    {"all", 0, CLI_FLAG, NULL, AT(all), 0, 0, LIST | DELETE, NULL, NULL,
     "list: also objects without a name, and with --long expired files; delete: every version of the name", NULL},
    {"withdraw", 0, CLI_FLAG, NULL, AT(withdraw), 0, 0, STAKE, NULL, NULL, "take it back; it is paid out later", NULL},
    {"shares", 0, CLI_NUMBER, "N", AT(shares), 2, 255, KEYS, NULL, NULL, "pieces to cut the key into (3)", NULL},
    {"needed", 0, CLI_NUMBER, "N", AT(needed), 2, 255, KEYS, NULL, NULL,
     "how many of them give it back (2); fewer say nothing about it", NULL},
    {"author", 0, CLI_TEXT, "KEY", AT(author), 0, 0, DRAFT | CLAIM, NULL, NULL,
     "public key of who will sign the bundle: 64 hex digits (claim: the node's operator)", NULL},
    {"with", 0, CLI_LIST, "FILE", AT(with), 0, 0, SIGN, NULL, "FILE",
     "also a secret key, of somebody whose signature the events need; may be repeated", NULL},
    {"nonce", 0, CLI_NUMBER, "N", AT(nonce), 1, UINT64_MAX, DRAFT | SIGN, NULL, NULL,
     "number of this bundle among the author's, each once (1)", NULL},
    {"valid-until", 0, CLI_NUMBER, "MS", AT(valid_until), 0, UINT64_MAX, DRAFT | SIGN, NULL, NULL,
     "no batch after this time takes it: milliseconds since 1970 (0: none)", NULL},
    {"protocol", 0, CLI_READ, "X.Y.Z", 0, 0, 0, DRAFT | APPROVE | SIGN, NULL, NULL,
     "write events as this protocol version has them (that of the genesis)", read_protocol},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, KEY | KEYS | DRAFT | APPROVE | SIGN | GET | CLAIM | RESULTS, NULL, "FILE",
     "what to write (get: the file's own name; keys share: FILE-1, FILE-2, ...; others: standard output)", NULL},
    {"language", 0, CLI_READ, "en|id", 0, 0, 0, CLI_ALL, "DSDN_LANGUAGE", "en id",
     "English or Indonesian (the system's, or English)", read_language},
    {"env-file", 0, CLI_TEXT, "FILE", AT(env_file), 0, 0, CLI_ALL, NULL, "FILE",
     "a file with variables of the environment", NULL},
    {.name = NULL}};
#undef AT

static const struct cli_command commands[] = {
    {"init", INIT, 0, 1, "init URL [--genesis-hash HASH] [--da URL]\ninit --genesis FILE|URL --da URL --coordinator URL",
     "Joins the network of the coordinator at URL, makes a key, and prints its public half.  Compare the genesis hash that it\n"
     "shows with the one that the network's operators publish.  Without --da, Celestia is read from the public endpoint that the\n"
     "coordinator names, or else from a light node on this machine.",
     command_init},
    {"upload", UPLOAD, 1, 1, "upload FILE [--copies N] [--public]",
     "Encrypts a file, spreads it over nodes in different zones, and says \"stored\" once the log has as "
     "many copies as were\n"
     "asked for: only then may the original go.  Called again after it was interrupted it goes on.",
     command_upload},
    {"put", PUT, 1, 1, "put FILE [--copies N] [--public]",
     "Is `upload`, and prints the SHA-256 of each chunk as the nodes have it.", command_put},
    {"estimate", ESTIMATE, 1, 1, "estimate FILE [--copies N] [--public]",
     "Says what an upload would come to, and sends nothing: bytes, chunks, the fee, and whether nodes have room.  Of a program also\n"
     "what `dsdn run` would cost at most; a module of WebAssembly is tried for that, here, with --input and --store.",
     command_estimate},
    {"get", GET, 1, 1, "get OBJECT [-o FILE]",
     "Downloads a file and verifies every byte.  OBJECT is what upload printed, or a file's name: its newest completely stored\n"
     "version, from whichever machine it was uploaded.",
     command_get},
    {"list", LIST, 0, 0, "list [--long] [--all]",
     "Lists every version of this key's files, oldest first: object, size and name.  --long adds date and state before the\n"
     "name.  The state is current, old, unfinished, expired, other (not a file) or unknown.",
     command_list},
    {"run", RUN, 1, 1, "run PROGRAM [--input FILE] [--store FILE] [--steps N] [--fee TOKENS] [-o FILE]\nrun PROGRAM --local",
     "Has nodes run a program, waits, and writes its output.  PROGRAM is a module of WebAssembly, a static binary for Linux, or a\n"
     "tar archive with a program /main.  It is uploaded with input and store so that everybody can read them: others check what a\n"
     "node says.  On standard error it says which number the workload has.",
     command_run},
    {"result", RESULT, 1, 1, "result WORKLOAD [-o FILE] [--store-after FILE]",
     "Waits for a workload, gets its output from the node that ran it, and checks that it is what the node stands by.  WORKLOAD is\n"
     "its number, or of one of ours the first digits.",
     command_result},
    {"cancel", CANCEL, 1, 1, "cancel WORKLOAD", "Takes back a workload that waits for a node, and its fee.", command_cancel},
    {"logs", LOGS, 1, 1, "logs WORKLOAD", "Prints what the program of a workload logged.", command_logs},
    {"status", STATUS, 0, 1, "status OBJECT\nstatus [WORKLOAD]",
     "Shows the copies, zones and nodes of a file, counting only nodes that respond now; or how far a workload is.\n"
     "Alone it lists our workloads.",
     command_status},
    {"verify", VERIFY, 1, 1, "verify OBJECT", "Asks every holder, now, for bytes that nobody could foresee.",
     command_verify},
    {"why", WHY, 1, 2, "why OBJECT [NODE]\nwhy RECEIPT|NODE|OWNER",
     "Says of every copy why its node holds, fetches or drops it, and of a copy that is missing who gets it next, or why\n"
     "nobody does.  With NODE, the first digits of its id, also how to see the events behind it, with proofs.\n"
     "Of a receipt it tells the whole story: who worked, who signed, how it was paid, or what stands in the way; of a node what\n"
     "it earned, and why it is not more; of an owner how long the rent lasts.",
     command_why},
    {"delete", DELETE, 1, 1, "delete OBJECT [--all]",
     "Deletes a file from all nodes.  A name that has several versions is refused without --all.", command_delete},
    {"balance", BALANCE, 0, 0, "balance [--owner KEY]", "Prints how many tokens the account can spend.", command_balance},
    {"transfer", TRANSFER, 2, 2, "transfer KEY TOKENS", "Sends tokens to the account of a public key.  This cannot be undone.",
     command_transfer},
    {"node", NODE, 1, 2,
     "node register --zone NAME --addr HOST:PORT [--capacity-gb GB] [--datacenter] [--node-key FILE]\n"
     "node update [NODE] [--addr HOST:PORT] [--zone NAME] [--capacity-gb GB]\n"
     "node retire [NODE] [--force | --no-wait]",
     "Registers a storage node with you as its operator, changes its registration, or retires it.  `retire` moves the node's\n"
     "replicas to other nodes, deregisters it, and prints when it may be switched off.  Run it again to resume; `update --zone`\n"
     "cancels it.  NODE is the node's id or its first digits; --node-key names a node as well.",
     command_node},
    {"stake", STAKE, 0, 2, "stake\nstake NODE TOKENS [--withdraw]",
     "Locks tokens behind a node, which answers for what it does with them, or takes them back.  Alone it lists what we have\n"
     "and what is locked where.",
     command_stake},
    {"rent", RENT, 0, 2, "rent\nrent pay TOKENS [--owner KEY]\nrent renew [LIMIT] [--days N] [--owner KEY]\nrent withdraw TOKENS|all\nrent dismiss",
     "Shows how long the rent for our files lasts.  When it runs out, everything is deleted, even if the account has tokens.\n"
     "`renew` pays from the account for --days once a quarter of them is used, at most LIMIT tokens; run it daily from a timer.\n"
     "`withdraw` takes back what is not used.  `dismiss` ends the notice that files were deleted.",
     command_rent},
    {"rewards", REWARDS, 0, 1, "rewards [NODE]",
     "Says what our nodes earned, what is on its way, and what is not paid, and why; of all nodes when we operate none.  With NODE,\n"
     "the first digits of its id, each reward with its receipt.",
     command_rewards},
    {"accuse", ACCUSE, 1, 16, "accuse JOURNAL...",
     "Shows the log what members of its committee did wrong, as the members.journal of one or several of them proves it.  The\n"
     "stake behind their seats pays.",
     command_accuse},
    {"claim", CLAIM, 0, 1, "claim\nclaim RECEIPT [--key FILE]\nclaim RECEIPT -o DRAFT\nclaim BUNDLE",
     "Claims what a receipt owes a node of ours, which nodes do by themselves.  Alone it lists receipts that wait.  For a key that is\n"
     "kept elsewhere it writes a DRAFT for `dsdn sign`, and hands in the BUNDLE that comes back.  It says what became of it, and why.",
     command_claim},
    {"send", SEND, 1, 1, "send EVENTS",
     "Signs events with our key and hands them to the coordinator.  EVENTS is a file with one event as JSON, "
     "or an array of\n"
     "them (docs/reference/events.md).",
     command_send},
    {"keys", KEYS, 0, 256,
     "keys\nkeys make\nkeys import FILE\nkeys share -o FILE [--shares N] [--needed N]\nkeys recover FILE...",
     "Looks after the key that opens one's files: without it nobody can read them.\n"
     "Alone it prints the public key.  `make` makes one, `import` takes over one from elsewhere.  `share` cuts it into "
     "pieces, a\n"
     "file each, for friends, safes or sheets of paper; `recover` puts enough of them together again.  None of them "
     "replaces a\n"
     "key that is there.",
     command_keys},
    {"key", KEY, 1, 1, "key FILE",
     "Prints the public key of a secret one, which it makes when there is no such file.", command_key},
    {"nonce", NONCE, 0, 0, "nonce [--owner KEY]",
     "Prints the next nonce that a key has not used in the log: for --nonce of `draft`, `sign` and `dsdn-node init`.", command_nonce},
    {"draft", DRAFT, 1, 1,
     "draft EVENTS --genesis FILE --author KEY [--nonce N] [--valid-until MS] [-o DRAFT]",
     "Writes down who will sign events and when they count, so that others can add their signatures.",
     command_draft},
    {"approve", APPROVE, 1, 1, "approve DRAFT --key FILE [-o DRAFT]",
     "Adds a signature to the events that need it.", command_approve},
    {"sign", SIGN, 1, 1,
     "sign DRAFT --key FILE [-o BUNDLE]\nsign EVENTS --key FILE --genesis FILE [--nonce N] [--with FILE]... "
     "[-o BUNDLE]",
     "Makes the bundle, or says whose signature is missing.  POST it to the coordinator's /bundles.",
     command_sign},
    {.name = NULL}};

bool options_home(const struct options *o, const char *name, char *out, size_t cap)
{
    const char *user = getenv("HOME"), *slash = *name ? "/" : "";
    int len = o->home ? snprintf(out, cap, "%s%s%s", o->home, slash, name)
                      : snprintf(out, cap, "%s/.dsdn%s%s", user ? user : ".", slash, name);
    return len >= 0 && (size_t)len < cap;
}

/* Links to this program have other names; whoever calls one reads that. */
static const char *called(const char *path)
{
    static const char *const names[] = {"dsdn-agent", "storage-cli"};
    const char *slash = path ? strrchr(path, '/') : NULL, *name = slash ? slash + 1 : path;
    for (size_t i = 0; name && i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i]) == 0) return names[i];
    return "dsdn";
}

static const char *settings(const void *o)
{
    static char path[4096];
    return options_home(o, "network", path, sizeof path) ? path : NULL;
}

static const struct cli_scope scopes[] = {
    {UPLOADS | ESTIMATE, "--reader", NULL, "--public"},
    {RUN, "--fee --nodes --no-wait --copies --days", NULL, "--local"},
    {RUN, "--output --store-after", NULL, "--no-wait"},
    {KEYS, "--shares --needed", "share", NULL},
    {.options = NULL}};

static const struct cli_alias aliases[] = {
    {"ls", "list"}, {"rm", "delete"}, {"--patience", "--timeout"}, {"--open", "--public"}, {"--here", "--local"}, {NULL, NULL}};

int main(int argc, char **argv)
{
    const struct cli cli = {
        .program = called(argv[0]),
        .version = DSDN_VERSION,
        .about = "DSDN stores files on a network of many nodes, and gets them back.",
        .after = "Exit: 0 success, 1 usage, 2 unavailable or I/O, 3 a signature or proof is missing or "
                 "wrong, 4 damaged or not "
                 "what it\nshould be, 5 interrupted, 6 not complete.",
        .commands = commands,
        .scopes = scopes,
        .aliases = aliases,
        .options = options,
        .settings = settings,
    };
    static struct options o = {.nonce = 1, .copies = 3, .len = UINT64_MAX, .timeout_s = 600, .shares = 3, .needed = 2};
    dsdn_memory_tune();
    (void)language_choose(NULL);
    int status = cli_main(&cli, argc, argv, &o);
    if (language_of_exit(status)) fprintf(stderr, "%s\n", language_of_exit(status));
    return status;
}
