/* main.c: dsdn-node: its commands and options. */
#include "services/node/options.h"

#include "adapters/primary.h"
#include "services/host/offer.h"
#include "sinks/node/node.h"

#include <stddef.h>
#include <string.h>

enum { INIT = 1, RUN = 2, ERRORS = 4, SCRUB = 8, COLLECT = 16, COMPUTE = 32 };

static bool read_trusted_header(void *options, const char *text)
{
    struct options *o = options;
    return dsdn_primary_read_pin(text, &o->pin_height, o->pin_hash);
}

#define AT(field) offsetof(struct options, field)

static const struct cli_option rows[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(data), 0, 0, CLI_ALL, "DSDN_NODE_DATA", "DIR",
     "key, log and chunks of the node (./node)", NULL},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(genesis), 0, 0, INIT | RUN, "DSDN_GENESIS", "FILE",
     "the network's genesis file; init also takes a coordinator's URL, and keeps a copy", NULL},
    {"genesis-hash", 0, CLI_TEXT, "HASH", AT(genesis_hash), 0, 0, INIT, NULL, NULL,
     "refuse a genesis that has another hash", NULL},
    {"da", 0, CLI_TEXT, "URL", AT(da), 0, 0, RUN, "DSDN_DA", NULL, "a node of the primary DA layer", NULL},
    CLI_CA_FILE(INIT | RUN),
    {"token-file", 0, CLI_TEXT, "FILE", AT(token_file), 0, 0, RUN, "DSDN_TOKEN_FILE", "FILE",
     "its token; else from DA_AUTH_TOKEN", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(fallback), 0, 0, RUN, "DSDN_FALLBACK", NULL,
     "read from here while the primary is away: quorum:HOST:PORT,... emergency:URL (what the coordinator reports)", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(coordinator), 0, 0, INIT | RUN, "DSDN_COORDINATOR_URL", NULL,
     "coordinators to submit to, separated by commas; without one, bundles go to the primary", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RUN, "DSDN_NODE_LISTEN", NULL,
     "where chunks are served (127.0.0.1:45840)", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, RUN, "DSDN_NODE_HTTP", NULL,
     "/health /ready /status /metrics /errors (127.0.0.1:45841)", NULL},
    {"quota", 0, CLI_NUMBER, "GIB", AT(quota_gb), 1, 1 << 24, RUN, "DSDN_NODE_QUOTA", NULL,
     "most that chunks may take; the capacity in the log is a limit too", NULL},
    {"threads", 0, CLI_NUMBER, "N", AT(threads), 2, 16, RUN, NULL, NULL, "for disk and hashes (2)", NULL},
    {"collect", 0, CLI_NUMBER, "SECONDS", AT(collect_s), 0, 31536000, RUN, "DSDN_NODE_COLLECT", NULL,
     "between collections of what owners owe; 0: only by the command collect (weekly; daily for a large reward)", NULL},
    {"claim-by-hand", 0, CLI_FLAG, NULL, AT(by_hand), 0, 0, RUN, "DSDN_NODE_CLAIM_BY_HAND", NULL,
     "leave receipts to the operator, who claims them with `dsdn claim`", NULL},
    {"compute", 0, CLI_NUMBER, "N", AT(computes), 0, DSDN_NODE_COMPUTES_MAX, RUN, "DSDN_NODE_COMPUTE", NULL,
     "workloads to run at the same time, a processor each; 0: none (0)", NULL},
    {"compute-memory", 0, CLI_NUMBER, "MIB", AT(compute_mb), 1, 1 << 20, RUN, "DSDN_NODE_COMPUTE_MEMORY", NULL,
     "the most that one of them may ask for (512)", NULL},
    {"compute-linux", 0, CLI_FLAG, NULL, AT(programs), 0, 0, RUN, "DSDN_NODE_COMPUTE_LINUX", NULL,
     "run Linux programs, too: code of strangers, locked up (docs/how-to/run-linux-programs.md)", NULL},
    {"compute-cgroup", 0, CLI_TEXT, "DIR", AT(cgroup), 0, 0, RUN | COMPUTE, "DSDN_NODE_COMPUTE_CGROUP", "DIR",
     "a cgroup (version 2) of this node without processes, for theirs: it bounds and counts what they take", NULL},
    {"watch", 0, CLI_NUMBER, "N", AT(watches), 0, 1 << 20, RUN, "DSDN_NODE_WATCH", NULL,
     "run one of N results of others again, and challenge it when it is false; 0: none (0)", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(poll_ms), 10, 600000, RUN, NULL, NULL,
     "between questions for a new head (1000)", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, RUN, NULL, NULL,
     "a header of the last seven days from somebody you trust", read_trusted_header},
    {"trusted-state", 0, CLI_TEXT, "ROOT:FILE", AT(trusted), 0, 0, RUN, NULL, NULL,
     "a checkpoint to continue from, and the root that it must have", NULL},
    {"log-format", 0, CLI_TEXT, "text|json", AT(log_format), 0, 0, RUN, NULL, "text json",
     "how lines on standard error look (text)", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, RUN, NULL, NULL, "a line for each chunk", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, RUN, NULL, NULL, "errors only", NULL},
    {"zone", 'z', CLI_TEXT, "NAME", AT(zone), 0, 0, INIT, NULL, NULL,
     "what fails together: a room, a city, a provider", NULL},
    {"address", 'a', CLI_TEXT, "HOST:PORT", AT(address), 0, 0, INIT, NULL, NULL,
     "where others reach --listen of this node", NULL},
    {"capacity", 'c', CLI_NUMBER, "GIB", AT(capacity_gb), 1, 1 << 24, INIT, NULL, NULL, "storage offered",
     NULL},
    {"datacenter", 0, CLI_FLAG, NULL, AT(datacenter), 0, 0, INIT, NULL, NULL,
     "of class DataCenter: it needs more stake, and gets heavy workloads first", NULL},
    {"label", 0, CLI_TEXT, "TEXT", AT(label), 0, 0, INIT, NULL, NULL, "display name", NULL},
    {"operator", 0, CLI_TEXT, "KEY", AT(operator_id), 0, 0, INIT, NULL, NULL,
     "public key of who answers for the node, and signs its registration", NULL},
    {"operator-key", 0, CLI_TEXT, "FILE", AT(operator_key), 0, 0, INIT, NULL, "FILE",
     "his secret key, to sign it now", NULL},
    {"nonce", 0, CLI_NUMBER, "N", AT(nonce), 1, INT64_MAX, INIT, NULL, NULL,
     "number of this bundle among the operator's: `dsdn nonce` prints a free one (1)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, INIT, NULL, "FILE",
     "the registration, to be signed or posted (DATA/registration)", NULL},
    {"post", 0, CLI_FLAG, NULL, AT(post), 0, 0, INIT, NULL, NULL,
     "hand the signed registration to --coordinator", NULL},
    {"retry", 0, CLI_FLAG, NULL, AT(retry), 0, 0, ERRORS, NULL, NULL, "try all of them again now", NULL},
    {"now", 0, CLI_FLAG, NULL, AT(now), 0, 0, SCRUB, NULL, NULL,
     "read all chunks once, as fast as the disk allows", NULL},
    {NULL, 0, CLI_FLAG, NULL, 0, 0, 0, 0, NULL, NULL, NULL, NULL}};

static const struct cli_command commands[] = {
    {"init", INIT, 0, 0,
     "init --genesis FILE --zone NAME --address HOST:PORT --capacity GIB [--operator KEY]",
     "Makes the node's key, its empty chunk store, and the event that registers it.\n"
     "Its operator signs that event: with --operator the draft is written, for `dsdn sign`; with "
     "--operator-key\n"
     "the signed bundle. On a development network the node can be its own operator, and --post is enough.",
     command_init},
    {"run", RUN, 0, 0, "run --da URL [--coordinator URL] [--listen HOST:PORT] [--http HOST:PORT]",
     "Follows the log and does what it asks of this node: fetches, serves, proves and drops chunks.\n"
     "Prints one line of JSON when it listens.",
     command_run},
    {"errors", ERRORS, 0, 0, "errors [--retry]",
     "Lists the chunks with which something is wrong at the running node: cause, and next try.",
     command_errors},
    {"scrub", SCRUB, 0, 0, "scrub [--now]",
     "Tells how the running node checks its chunks. All are read once in 30 days; --now reads them at once, and\n"
     "removes those that the log does not give to this node.",
     command_scrub},
    {"collect", COLLECT, 0, 0, "collect",
     "Has the running node collect now what owners owe it. It claims the money by itself.",
     command_collect},
    {"compute", COMPUTE, 1, 4, "compute FOLDER [LO HI PART]",
     "Runs one workload from its folder in the node's data. `run` calls it for each, in a process of its own with bounds for memory\n"
     "and files.  With LO, HI and PART it finds the states that a game about the result asks for.",
     command_compute},
    {NULL, 0, 0, 0, NULL, NULL, NULL}};

static const struct cli_scope scopes[] = {
    {RUN, "--compute-memory", "--compute --watch", NULL},
    {RUN, "--compute-linux", "--compute", NULL},
    {RUN, "--compute-cgroup", "--compute-linux", NULL},
    {INIT, "--coordinator", "--post", NULL},
    {.options = NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {
        .program = "dsdn-node",
        .version = DSDN_VERSION,
        .about = "A storage node of a DSDN network: keeps the chunks that the log gives it.",
        .after = "Exit: 0 success, 1 usage, 2 unavailable or I/O, 3 a signature or proof is wrong, 4 damaged "
                 "bytes.",
        .commands = commands,
        .scopes = scopes,
        .options = rows};
    static struct options o = {.data = "node",
                               .listen = "127.0.0.1:45840",
                               .http = "127.0.0.1:45841",
                               .log_format = "text",
                               .threads = 2,
                               .poll_ms = 1000,
                               .collect_s = UINT64_MAX,
                               .compute_mb = 512,
                               .nonce = 1};
    return cli_main(&cli, argc, argv, &o);
}

int options_path(const struct options *o, const char *name, char out[4096], struct dsdn_error *error)
{
    if (snprintf(out, 4096, "%s/%s", o->data, name) < 4096) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the path of --data is too long");
}

const char *options_genesis(const struct options *o, char out[4096])
{
    if (o->genesis && !offer_is_url(o->genesis)) return o->genesis; /* init has fetched a URL */
    return options_path(o, "genesis.json", out, NULL) ? "" : out;
}

bool options_da(const struct options *o, char *out, size_t cap)
{
    static const char scheme[] = "celestia:";
    const char *url = strncmp(o->da, scheme, sizeof scheme - 1) == 0 ? o->da + sizeof scheme - 1 : o->da;
    size_t len = strcspn(url, "?");
    if (len >= cap) return false;
    memcpy(out, url, len);
    out[len] = 0;
    return true;
}
