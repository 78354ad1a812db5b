/* main.c: dsdn-node: its commands and options. */
#include "apps/cli/daemon.h"
#include "apps/node/start.h"
#include "log/typed.h"
#include "net/clock.h"
#include "roles/dsdn.h"
#include "services/host/p2p/peering.h"
#include "products/storage/node/procedures.h"
#include "sinks/output/output.h"
#include "sinks/node/node.h"
#include "views/amounts.h"

#include <stdio.h>
#include <stdlib.h>

enum { INIT = 1, RUN = 2, ERRORS = 4, SCRUB = 8, COLLECT = 16, COMPUTE = 32, STATUS = 64, REPLACE = 128, SHED = 256, START = 512 };
enum { NO_PERCENT = 101, PROGRESS_MS = 5000 };

struct options {
    struct node_options node;
    bool retry, now, releases;
    uint64_t percent;
};

#define AT(field) offsetof(struct options, node.field)

static const struct cli_option rows[] = {
    {"data", 'd', CLI_TEXT, "DIR", AT(host.data), 0, 0, CLI_ALL, "DSDN_NODE_DATA", "DIR",
     "directory for the node's key, log and chunks (./node)", NULL},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(host.genesis), 0, 0, INIT | RUN | REPLACE, "DSDN_GENESIS", "FILE",
     "the network's genesis file; init also accepts a coordinator's URL, and keeps a copy", NULL},
    {"genesis-hash", 0, CLI_TEXT, "HASH", AT(genesis_hash), 0, 0, INIT, NULL, NULL, "refuse a genesis with a different hash", NULL},
    CLI_CA_FILE(INIT | RUN),
    CLI_ENV_FILE(INIT | RUN | ERRORS | SCRUB | COLLECT | STATUS | REPLACE | SHED),
    DAEMON_PEER_OPTIONS(RUN, "DSDN_NODE"),
    {"mode", 0, CLI_TEXT, "ROLE", AT(mode), 0, 0, RUN, "DSDN_NODE_MODE", "storage-compute bootstrap",
     "storage-compute, or bootstrap: only introduce peers to each other (storage-compute)\n"
     "A bootstrap node listens on the port of --listen, and has no log.", NULL},
    {"network", 0, CLI_TEXT, "NAME", AT(host.peering.network), 0, 0, RUN, "DSDN_NODE_NETWORK", NULL,
     "with --mode bootstrap: the network to serve", NULL},
    DAEMON_DA_OPTIONS(RUN),
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(host.fallback), 0, 0, RUN, "DSDN_FALLBACK", NULL,
     "validators, for outages of Celestia and against censorship: quorum:HOST:PORT,... emergency:URL (default: ask the coordinator)\n"
     "The node reads from them while Celestia is unavailable, and has them relay transactions that the "
     "sequencer censors. Separate the two layers with a space. What --coordinator reports is saved in the "
     "data directory.", NULL},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(host.coordinator), 0, 0, INIT | RUN, "DSDN_COORDINATOR_URL", NULL,
     "coordinators to submit to, separated by commas; without one, transactions go through peers or to Celestia\n"
     "They are tried in turn, followed by the committee members that they report. A joined node also "
     "submits through its peers. If all routes have been unavailable for a minute, or there is none, "
     "transactions are posted to Celestia for a fee.", NULL},
    {"free-mbit", 0, CLI_NUMBER, "MBIT", AT(free_mbit), 1, 1000000, RUN, "DSDN_NODE_FREE_MBIT", NULL,
     "megabits a second that unpaid downloads share, where reads have a price (10)", NULL},
    {"post-budget", 0, CLI_NUMBER, "UNITS", AT(post_budget), 0, 100000, RUN, "DSDN_NODE_POST_BUDGET", NULL,
     "daily limit on what is posted to Celestia past the coordinators, in units of 16 KiB (400)\n"
     "The limit applies to any 24 hours. A node posts when the coordinators are unavailable or leave its "
     "transactions out. Each transaction is rounded up to whole units. Half of the limit is kept for "
     "transactions that protect the stake, and what does not fit is sent to the validators. Challenges of "
     "false results are not counted. Without --coordinator there is no limit.", NULL},
    {"listen", 'l', CLI_TEXT, "HOST:PORT", AT(listen), 0, 0, RUN, "DSDN_NODE_LISTEN", NULL,
     "address to serve chunks on (127.0.0.1:45840; once joined, the peer port)", NULL},
    {"denied", 0, CLI_TEXT, "FILE", AT(denied), 0, 0, RUN, "DSDN_NODE_DENIED", "FILE",
     "objects and owners to refuse; reloaded when it changes (docs/reference/blocked-content.md)\n"
     "The node takes no more of their chunks, serves them only for repair and proofs, and erases them once "
     "other nodes have taken over.", NULL},
    {"follow-blocklist", 0, CLI_FLAG, NULL, AT(follows_blocklist), 0, 0, RUN, "DSDN_NODE_FOLLOW_BLOCKLIST",
     NULL, "also refuse the objects that governance has blocked", NULL},
    {"erase-denied", 0, CLI_FLAG, NULL, AT(erases_denied), 0, 0, RUN, "DSDN_NODE_ERASE_DENIED", NULL,
     "erase refused chunks at once, even a last copy, which can cost stake\n"
     "The node reports them as lost.", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(http), 0, 0, RUN, "DSDN_NODE_HTTP", NULL,
     "address for /health, /ready, /status, /metrics and /errors (127.0.0.1:45841; once joined, the peer port on loopback)", NULL},
    DAEMON_HTTPS_OPTIONS(RUN),
    DAEMON_ADMIN_FROM(RUN),
    {"quota", 0, CLI_NUMBER, "GIB", AT(quota_gb), 1, 1 << 24, RUN, "DSDN_NODE_QUOTA", NULL,
     "disk space limit for chunks; the registered capacity also applies\n"
     "The node may exceed its registered capacity by up to a tenth, for spare copies.", NULL},
    {"threads", 0, CLI_NUMBER, "N", AT(threads), 2, 16, RUN, NULL, NULL, "threads for disk access and hashing (2)", NULL},
    {"collect", 0, CLI_NUMBER, "SECONDS", AT(collect_s), 0, 31536000, RUN, "DSDN_NODE_COLLECT", NULL,
     "minimum interval between rent collections; 0: only on `dsdn-node collect` (the network's collect_ms)", NULL},
    {"claim-by-hand", 0, CLI_FLAG, NULL, AT(by_hand), 0, 0, RUN, "DSDN_NODE_CLAIM_BY_HAND", NULL,
     "do not claim rewards automatically; the operator runs `dsdn claim`", NULL},
    {"compute", 0, CLI_NUMBER, "N", AT(computes), 0, DSDN_NODE_COMPUTES_MAX, RUN, "DSDN_NODE_COMPUTE", NULL,
     "number of workloads to run concurrently, each on one processor (0)", NULL},
    {"compute-memory", 0, CLI_NUMBER, "MIB", AT(compute_mb), 1, 1 << 20, RUN, "DSDN_NODE_COMPUTE_MEMORY", NULL,
     "memory limit of a workload (512)", NULL},
    {"compute-disk", 0, CLI_NUMBER, "MIB", AT(compute_disk_mb), 32, 1 << 20, RUN, "DSDN_NODE_COMPUTE_DISK", NULL,
     "largest /data of a service (4096, or --compute-memory if that is more)", NULL},
    {"compute-linux", 0, CLI_FLAG, NULL, AT(programs), 0, 0, RUN, "DSDN_NODE_COMPUTE_LINUX", NULL,
     "also run untrusted Linux programs, in a sandbox (docs/reference/image-hosting.md)\n"
     "They run only if a sandbox is available.", NULL},
    {"compute-cgroup", 0, CLI_TEXT, "DIR", AT(cgroup), 0, 0, RUN | COMPUTE, "DSDN_NODE_COMPUTE_CGROUP", "DIR",
     "an empty cgroup (version 2), delegated to this node, to limit Linux programs and images; self: the node's own\n"
     "Each Linux program and each image gets a child cgroup, which limits and measures its resources. With "
     "`self`, the node uses the cgroup that it was started in.", NULL},
    {"compute-images", 0, CLI_FLAG, NULL, AT(images), 0, 0, RUN, "DSDN_NODE_COMPUTE_IMAGES", NULL,
     "also run images, such as Python scripts, containers and services, and Linux programs (docs/reference/image-hosting.md)\n"
     "This needs the packages qemu-system-x86 and erofs-utils.", NULL},
    {"compute-isolation", 0, CLI_TEXT, "NAME", AT(isolation), 0, 0, RUN, "DSDN_NODE_COMPUTE_ISOLATION", "auto kvm sandbox emulation",
     "what fast runs and services run in: auto, kvm, sandbox or emulation (auto)\n"
     "With `auto`, the node uses KVM if a trial succeeds.", NULL},
    {"image-publisher", 0, CLI_TEXT, "KEY", AT(image_publisher), 0, 0, RUN, "DSDN_IMAGE_PUBLISHER", NULL,
     "the account whose virtual machines the node loads (the network's first founder)\n"
     "That account's catalog names the machines. If the founders have named a publisher, that is the "
     "default.", NULL},
    {"service-outbound", 0, CLI_TEXT, "HOSTS", AT(service_outbound), 0, 0, RUN, "DSDN_NODE_SERVICE_OUTBOUND", NULL,
     "hosts that services may call, such as api.example.com,*.example.org:443 or * (none)", NULL},
    {"layer-cache", 0, CLI_NUMBER, "GIB", AT(layer_cache_gb), 1, 1 << 20, RUN, "DSDN_NODE_LAYER_CACHE", NULL,
     "disk space limit for the layers of images (20)", NULL},
    {"bid", 0, CLI_NUMBER, "PERCENT", AT(bid_percent), 1, 1000000, RUN, "DSDN_NODE_BID", NULL,
     "bid in auctions, at this share of the tariff (docs/guide/compute.md)\n"
     "It needs --compute.", NULL},
    {"bid-bonds", 0, CLI_TEXT, "NUSA", AT(bid_bonds), 0, 0, RUN, "DSDN_NODE_BID_BONDS", NULL, "the most to have in bonds at a time (10)", NULL},
    {"bid-linux", 0, CLI_FLAG, NULL, AT(bid_programs), 0, 0, RUN, "DSDN_NODE_BID_LINUX", NULL,
     "also bid for Linux programs, whose results validators can vote against\n"
     "A vote against a result costs the node its bond and its pay.", NULL},
    {"offer-price", 0, CLI_TEXT, "NUSA", AT(offer_price), 0, 0, RUN, "DSDN_NODE_OFFER_PRICE", NULL,
     "sell slots in the order book, at this price for a slot and an hour (docs/guide/compute.md)\n"
     "The node renews its offer and collects the payments by itself.", NULL},
    {"offer-slots", 0, CLI_NUMBER, "N", AT(offer_slots), 1, DSDN_NODE_COMPUTES_MAX, RUN, "DSDN_NODE_OFFER_SLOTS", NULL, "the most slots to sell (all)", NULL},
    {"offer-hours", 0, CLI_NUMBER, "N", AT(offer_hours), 1, 720, RUN, "DSDN_NODE_OFFER_HOURS", NULL, "longest contract: 1, 24, 168 or 720 (24; images: 720)", NULL},
    {"offer-tier", 0, CLI_TEXT, "TIER", AT(offer_tier), 0, 0, RUN, "DSDN_NODE_OFFER_TIER", "bronze silver gold",
     "service level to promise: bronze, silver or gold (bronze)", NULL},
    {"offer-linux", 0, CLI_FLAG, NULL, AT(offer_programs), 0, 0, RUN, "DSDN_NODE_OFFER_LINUX", NULL, "sell slots that also run Linux programs", NULL},
    {"offer-images", 0, CLI_FLAG, NULL, AT(offer_images), 0, 0, RUN, "DSDN_NODE_OFFER_IMAGES", NULL,
     "sell slots that also run images, services and private workloads", NULL},
    {"matrix-kernel", 0, CLI_TEXT, "NAME", AT(kernel), 0, 0, RUN, "DSDN_NODE_COMPUTE_KERNEL", "cpu portable opencl",
     "how to multiply matrices: cpu, portable or opencl (cpu)\n"
     "If OpenCL fails, the node prints a warning and uses `cpu`.", NULL},
    {"attest", 0, CLI_FLAG, NULL, AT(attests), 0, 0, RUN, "DSDN_NODE_COMPUTE_ATTEST", NULL,
     "describe the GPU and take benchmarks even if the network does not ask for them", NULL},
    {"watch", 0, CLI_NUMBER, "N", AT(watches), 0, 1 << 20, RUN, "DSDN_NODE_WATCH", NULL,
     "re-execute one in N results of other nodes, and challenge a wrong one; 0: none (20, with --compute and a bond)\n"
     "The node's own account must hold the network's `challenge_bond`. By default, a node with --compute "
     "checks one WebAssembly result in 20 while it has that bond and an idle slot.", NULL},
    DAEMON_KEEP_LOG(RUN),
    DAEMON_STATE_DIR(RUN),
    DAEMON_LOG_OPTIONS(RUN),
    {"invitation", 0, CLI_TEXT, "WORD", AT(invitation), 0, 0, RUN, "DSDN_NODE_INVITATION", NULL,
     "let the wallet that printed this with `dsdn-host adopt` register the node\n"
     "It needs --join. The address in the invitation is the default of --address.", NULL},
    {"zone", 'z', CLI_TEXT, "NAME", AT(zone), 0, 0, INIT | RUN, NULL, NULL,
     "failure domain, such as a room, a city or a provider (with --join: named after the address)\n"
     "Replicas of a chunk are placed with different operators, and then in different zones.", NULL},
    {"address", 'a', CLI_TEXT, "HOST:PORT", AT(address), 0, 0, INIT, NULL, NULL,
     "public address at which others reach --listen\n"
     "For a node that has joined, it is the public address of --peers, and the default is the one that "
     "peers see.", NULL},
    {"capacity", 'c', CLI_NUMBER, "GIB", AT(capacity_gb), 1, 1 << 24, INIT | RUN, NULL, NULL,
     "storage offered (with --join: half of the free disk space)", NULL},
    {"datacenter", 0, CLI_FLAG, NULL, AT(datacenter), 0, 0, INIT | RUN, NULL, NULL,
     "register in class DataCenter, which needs more stake and is preferred for heavy workloads", NULL},
    {"label", 0, CLI_TEXT, "TEXT", AT(label), 0, 0, INIT | RUN, NULL, NULL, "display name", NULL},
    {"operator", 0, CLI_TEXT, "KEY", AT(operator_id), 0, 0, INIT, NULL, NULL,
     "public key of the operator, who signs the registration later", NULL},
    {"operator-key", 0, CLI_TEXT, "FILE", AT(operator_key), 0, 0, INIT, NULL, "FILE",
     "the operator's secret key, to sign the registration now", NULL},
    {"nonce", 0, CLI_NUMBER, "N", AT(nonce), 1, INT64_MAX, INIT, NULL, NULL,
     "nonce of the operator's transaction; `dsdn nonce` prints an unused one (1)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, INIT, NULL, "FILE",
     "file for the registration (DATA/registration)\n"
     "With `-`, the registration goes to standard output, and the summary to standard error.", NULL},
    {"post", 0, CLI_FLAG, NULL, AT(post), 0, 0, INIT, NULL, NULL,
     "submit the signed registration to --coordinator; without one, a joined node submits it when it runs", NULL},
    {"retry", 0, CLI_FLAG, NULL, offsetof(struct options, retry), 0, 0, ERRORS, NULL, NULL, "retry all of them now", NULL},
    {"now", 0, CLI_FLAG, NULL, offsetof(struct options, now), 0, 0, SCRUB, NULL, NULL,
     "scrub all chunks now, as fast as the disk allows\n"
     "This also removes the chunks that are not assigned to this node.", NULL},
    {"release-locked", 0, CLI_FLAG, NULL, offsetof(struct options, releases), 0, 0, SCRUB, NULL, NULL,
     "as --now, and unpin the locked data that the node lost while it was out of service\n"
     "Out of service means retiring or not Active. Take care: the node may have the last copy.", NULL},
    {"to", 0, CLI_NUMBER, "PERCENT", offsetof(struct options, percent), 0, 100, SHED, NULL, NULL,
     "share of the registered capacity that may stay in use; 100 stops shedding", NULL},
    {"now", 0, CLI_FLAG, NULL, offsetof(struct options, now), 0, 0, SHED, NULL, NULL,
     "do not wait for a receipt; moved replicas forfeit their rent since the last one", NULL},
    {.name = NULL}};

static int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct node_options *o = options;
    struct node_registration r;
    struct dsdn_text t;
    (void)arguments;
    int rc = node_init(o, &r, error);
    if (rc) return rc;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "node", r.node, 32);
    dsdn_text_member_string(&t, "registration", r.path);
    dsdn_text_key(&t, "signed");
    dsdn_text_bool(&t, r.is_signed);
    dsdn_text_key(&t, "posted");
    dsdn_text_bool(&t, o->post && !r.is_queued);
    if (r.is_queued) {
        dsdn_text_key(&t, "queued");
        dsdn_text_bool(&t, true);
    }
    dsdn_text_member_hex(&t, "genesis", r.genesis, 32);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    rc = dsdn_text_status(&t, error);
    if (!rc) fwrite(t.bytes, 1, t.len, dsdn_output_is_stdout(r.path) ? stderr : stdout);
    dsdn_text_free(&t);
    return rc;
}

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return node_run(options, error);
}

static int command_join(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct node_options *o = options;
    if (o->host.peering.join || o->mode || peering_has_settings(o->host.data)) return command_run(options, arguments, error);
    return dsdn_fail(error, DSDN_E_USAGE, "a command is missing; `dsdn-node --help` lists them");
}

static int print_response(const struct options *o, const char *route, struct dsdn_error *error)
{
    char *response;
    int rc = node_request(&o->node, route, &response, error);
    if (!rc) fputs(response, stdout);
    free(response);
    return rc;
}

static int command_status(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return print_response(options, "/status", error);
}

static int command_errors(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    return print_response(o, o->retry ? "/errors/retry" : "/errors", error);
}

static int command_scrub(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    if (o->releases) return print_response(o, "/scrub/release-locked", error);
    return print_response(o, o->now ? "/scrub" : "/status", error);
}

static int command_collect(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return print_response(options, "/collect", error);
}

static int command_replace_disk(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct new_store store;
    char size[AMOUNT_TEXT_LEN];
    (void)arguments;
    int rc = node_replace_disk(options, &store, error);
    if (rc) return rc;
    printf("%s chunk store in %s, on a disk with %s free\nstart the node, then run `dsdn-node wait`\n",
           store.created ? "created an empty" : "kept the existing", store.path, size_text(store.free_bytes, size));
    return DSDN_OK;
}

struct progress_printer {
    bool counts_bytes;
    uint64_t due_ms;
    char last[1024];
};

static void print_progress(void *self, uint64_t remaining, const char *message)
{
    struct progress_printer *p = self;
    char line[sizeof p->last], size[AMOUNT_TEXT_LEN];
    if (remaining == UINT64_MAX)
        (void)snprintf(line, sizeof line, "%.900s", message);
    else
        (void)snprintf(line, sizeof line, "%.40s left; %.900s", p->counts_bytes ? size_text(remaining, size) : COUNTED(remaining, "replica", "replicas"), message);
    line[dsdn_shown(line, strlen(line))] = 0;
    if (clock_ticks() < p->due_ms || strcmp(line, p->last) == 0) return;
    if (remaining != UINT64_MAX) p->due_ms = clock_ticks() + PROGRESS_MS;
    fprintf(stderr, "%s\n", (const char *)memcpy(p->last, line, sizeof line));
}

static int command_wait(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    int rc = node_await_restoration(options, print_progress, &(struct progress_printer){.counts_bytes = false}, error);
    if (!rc) puts("resolved: the node is ready, and has 0 replicas left to restore");
    return rc;
}

static int command_shed(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    if (o->percent == NO_PERCENT) return dsdn_fail(error, DSDN_E_USAGE, "shed needs --to PERCENT");
    int rc = node_shed(&o->node, (uint32_t)o->percent, o->now, print_progress, &(struct progress_printer){.counts_bytes = true}, error);
    if (!rc) printf("resolved: the node uses at most %u%% of its capacity\n", (unsigned)o->percent);
    return rc;
}

static int command_compute(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    uint64_t range[3];
    const char *const *item = (const char *const *)arguments->items;
    if (arguments->cnt == 1) return node_compute(options, item[0], NULL, error);
    if (arguments->cnt == 4 && cli_number(item[1], &range[0]) && cli_number(item[2], &range[1]) &&
        cli_number(item[3], &range[2]) && range[0] < range[1] && range[2])
        return node_compute(options, item[0], range, error);
    return dsdn_fail(error, DSDN_E_USAGE, "LO HI PART must be step counts, with LO below HI and PART above 0");
}

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--join TICKET|NAME|HOST [--data DIR] [options]\n--mode bootstrap --listen HOST:PORT --network NAME",
     "Joins a network and runs the node. The first start creates the key and the chunk store, and writes dsdn.toml;\n"
     "after that `dsdn-node run` is enough. On a development network without tokens the node registers itself.",
     .run = command_join},
    {"init", INIT, 0, 0, "init --genesis FILE --zone NAME --address HOST:PORT --capacity GIB [--operator KEY]",
     "Creates the node's key, an empty chunk store, and the registration that its operator signs.\n"
     "With --operator it writes a draft for `dsdn sign`; with --operator-key, the signed transaction.\n"
     "On a development network the node can be its own operator, and --post is enough.\n"
     "A node that has joined needs neither --genesis nor --coordinator.",
     .run = command_init},
    {"run", RUN, 0, 0, "run [--da URL] [--coordinator URL] [--listen HOST:PORT] [--http HOST:PORT]",
     "Follows the log, and fetches, serves, proves and removes the chunks that it assigns to this node.\n"
     "Prints one line of JSON once it is listening.",
     .run = command_run},
    {"start", RUN | START, START_ARGUMENTS, START_ARGUMENTS, "start NAME mock|env|URL DIR PORT",
     "Creates a node in DIR if there is none, and runs it on one port. The word `start` may be left out.\n"
     "`mock` joins the development network, and starts it if necessary. URL is a Celestia node, and `env` is DA_RPC_URL.\n"
     "Both read .env.mainnet, and without --join or --genesis use the network of the coordinator on this machine.",
     .run = command_start, .options = {start_options}, .own = &start_settings},
    {"status", STATUS, 0, 0, "status", "Prints the running node's status as JSON: whether it is ready, its chunks, disk, peers and pay.", .run = command_status},
    {"errors", ERRORS, 0, 0, "errors [--retry]",
     "Lists the running node's chunks that have an error, with the cause and the time of the next attempt.", .run = command_errors},
    {"scrub", SCRUB, 0, 0, "scrub [--now | --release-locked]",
     "Shows the running node's scrub progress. Every chunk is checked once in 30 days; --now checks all of them\n"
     "at once, and removes those that are not assigned to this node.",
     .run = command_scrub},
    {"collect", COLLECT, 0, 0, "collect", "Makes the running node collect its rent now, at most one receipt ahead of schedule. It then proves and\n"
     "claims the reward.",
     .run = command_collect},
    {"replace-disk", REPLACE, 0, 0, "replace-disk",
     "Creates an empty chunk store on the new disk of a stopped node. The node keeps its key, registration and stake,\n"
     "and fetches its chunks again when it runs.",
     .run = command_replace_disk},
    {"wait", STATUS, 0, 0, "wait",
     "Waits until the running node is ready and has all its replicas, and counts those that are left. The exit status\n"
     "is 6 if some have no other copy.",
     .run = command_wait},
    {"shed", SHED, 0, 0, "shed --to PERCENT [--now]",
     "Moves replicas from the running node to emptier ones. Each stays until its successor is proved. The node goes\n"
     "on if this command is interrupted, and after a restart.",
     .run = command_shed},
    {"compute", COMPUTE, 1, 4, "compute FOLDER [LO HI PART]",
     "Runs one workload from its folder in the data directory; `run` starts this command with resource limits.\n"
     "With LO, HI and PART it computes the intermediate states that a dispute asks for.",
     .run = command_compute},
    {.name = NULL}};

static const struct cli_scope scopes[] = {{RUN, "--compute-memory", "--compute --watch", NULL},
                                          {RUN, "--compute-linux --compute-images --matrix-kernel --attest", "--compute", NULL},
                                          {RUN, "--compute-cgroup", "--compute-linux --compute-images", NULL},
                                          {RUN, "--compute-disk --compute-isolation --image-publisher --layer-cache --service-outbound", "--compute-images", NULL},
                                          {RUN, "--bid-bonds --bid-linux", "--bid", NULL},
                                          {RUN, "--network", "--mode", NULL},
                                          {RUN, "--da --coordinator --fallback --quota --compute --watch --zone --capacity --label", NULL, "--network"},
                                          {RUN, "--denied --follow-blocklist --erase-denied", NULL, "--network"},
                                          {INIT, "--coordinator", "--post", NULL},
                                          {START, "--label --da --data --peers", NULL, "NAME+DA+DIR+PORT"},
                                          {.options = NULL}};

static const struct cli_summary overview[] = {
    {"Essential options", NULL},
    {"--join TICKET|NAME|HOST", "The network: a ticket, its name, or one of its peers"},
    {"--data DIR", "Directory for the node's key, log and chunks"},
    {"--address HOST[:PORT]", "Public address at which others reach the node"},
    {"--env-file FILE", "Read settings from NAME=value lines"},
    {"Commands", NULL},
    {"run", "Run a node that has joined or was initialized"},
    {"start", "Create and run a node: NAME mock|env|URL DIR PORT"},
    {"init", "Create a node's key, chunk store and registration"},
    {"status", "Print the running node's status"},
    {"wait", "Wait until the node is ready and has all its replicas"},
    {"errors", "List the chunks that have an error"},
    {"scrub", "Show or start the check of all stored chunks"},
    {"shed", "Move replicas to emptier nodes"},
    {"replace-disk", "Create an empty chunk store on a new disk"},
    {"collect", "Collect the node's rent now"},
    {"compute", "Run one workload (the node starts this itself)"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli cli = {.program = "dsdn-node",
                                   .version = DSDN_VERSION,
                                   .catalogue = &dsdn_catalogue,
                                   .usage = "--join TICKET|NAME|HOST [--data DIR] [options]\n"
                                            "COMMAND [options]",
                                   .overview = overview,
                                   .about = "A storage node of a DSDN network: stores the chunks that the log assigns to it.",
                                   .after = DAEMON_EXIT_CODES,
                                   .commands = commands,
                                   .scopes = scopes,
                                   .options = rows};
    static struct options o = {.node = {.host = DAEMON_DEFAULTS("node"),
                                        .threads = 2,
                                        .post_budget = NODE_POST_BUDGET,
                                        .collect_s = UINT64_MAX,
                                        .watches = UINT64_MAX,
                                        .compute_mb = 512,
                                        .nonce = 1},
                               .percent = NO_PERCENT};
    if (argc < 2) return cli_overview(&cli, stderr), dsdn_error_exit(DSDN_E_USAGE);
    return start_main(&cli, argc, argv, &o);
}
