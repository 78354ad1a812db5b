/* main.c: dsdn-dag-node: its commands and options. */
#include "apps/cli/cli.h"
#include "products/phantom/node/cache_bench.h"
#include "products/phantom/node/config.h"
#include "products/phantom/node/devnet.h"
#include "products/phantom/node/init.h"

struct options {
    struct phantom_node_options node;
    struct phantom_init init;
    struct phantom_devnet_shape shape;
    struct phantom_cache_bench bench;
    const char *config;
    uint32_t shard;
    bool json_lines, verbose, quiet;
};

enum { INIT = 1, RUN = 2, DEVNET = 4, BENCH = 8, DAEMONS = RUN | DEVNET };

#define NOT_GIVEN UINT32_MAX
#define AT(field) offsetof(struct options, field)

static bool read_join(void *options, const char *value)
{
    char address[PHANTOM_HOST_CAP + 1];
    for (const char *list = value; phantom_next_item(&list, address, sizeof address);)
        if (!phantom_peers_address_valid(address)) return false;
    ((struct options *)options)->node.join = value;
    return true;
}

static bool read_address(void *options, const char *value)
{
    ((struct options *)options)->node.address = value;
    return phantom_peers_address_valid(value);
}

static bool read_mode(void *options, const char *value)
{
    struct phantom_cache_bench *b = &((struct options *)options)->bench;
    bool both = strcmp(value, "both") == 0;
    b->headers = both || strcmp(value, "headers") == 0;
    b->payloads = both || strcmp(value, "payloads") == 0 || strcmp(value, "payload") == 0;
    return b->headers || b->payloads;
}

static bool read_log_format(void *options, const char *value)
{
    struct options *o = options;
    o->json_lines = strcmp(value, "json") == 0;
    return o->json_lines || strcmp(value, "text") == 0;
}

static const struct cli_option rows[] = {
    {"store-dir", 0, CLI_TEXT, "DIR", AT(node.dir), 0, 0, CLI_ALL, NULL, "DIR", "the node's directory, instead of the argument", NULL},
    {"config", 0, CLI_TEXT, "FILE", AT(config), 0, 0, RUN | BENCH, NULL, "FILE",
     "configuration in TOML (DIR/node.toml, if it exists)\n"
     "Its table `[node.cache]` sets the defaults of --header-cache and --payload-cache, as `header_cap` and "
     "`payload_cap`.", NULL},
    {"signer", 0, CLI_TEXT, "SOCKET", AT(node.signer), 0, 0, INIT | RUN, NULL, "FILE",
     "socket of the external signer that holds the seat's keys; it is remembered\n"
     "An example of a signer is `dsdn-signer serve-seat`. The socket is remembered in DIR/signer.json.", NULL},
    {"genesis", 'g', CLI_TEXT, "FILE", AT(init.genesis), 0, 0, INIT, NULL, "FILE", "genesis file of the network to join", NULL},
    {"note", 0, CLI_TEXT, "TEXT", AT(init.note), 0, 0, INIT, NULL, NULL, "genesis note of a new network; the genesis has its hash", NULL},
    {"pay-to", 0, CLI_TEXT, "ADDRESS", AT(init.address), 0, 0, INIT, NULL, NULL,
     "receives the fees that the first seat earns\n"
     "Without this address, the fees go to the attestors.", NULL},
    {"seats", 0, CLI_SMALL, "N", AT(shape.seats), 1, 64, DEVNET, NULL, NULL, "seats of each committee (1)", NULL},
    {"shards", 0, CLI_SMALL, "N", AT(shape.shards), 1, 64, DEVNET, NULL, NULL, "shards, including the hub (1)", NULL},
    {"pow", 0, CLI_TEXT, "blake3|randomx", AT(shape.pow), 0, 0, DEVNET, NULL, "blake3 randomx", "proof of work (blake3)", NULL},
    {"unbonded", 0, CLI_FLAG, NULL, AT(shape.unbonded), 0, 0, DEVNET, NULL, NULL,
     "name all seats in the genesis instead of bonding them\n"
     "The network then has one shard.", NULL},
    {"set", 0, CLI_TEXT, "NAME=NUMBER,...", AT(shape.constants), 0, 0, INIT | DEVNET, NULL, NULL, "constants of a new network", NULL},
    {"http", 0, CLI_TEXT, "HOST:PORT", AT(node.http), 0, 0, DAEMONS, NULL, NULL, "address of the HTTP routes (127.0.0.1:45840)", NULL},
    {"peers", 0, CLI_TEXT, "HOST:PORT", AT(node.listen), 0, 0, RUN, NULL, NULL,
     "address to listen on for other nodes (*:45841)\n"
     "Port 0 is chosen at the first start and then kept.", NULL},
    {"address", 0, CLI_READ, "HOST[:PORT]", 0, 0, 0, RUN, NULL, NULL,
     "address at which other nodes reach --peers, for a bond\n"
     "The wallet puts it into the bond. The default is that of --peers, unless that means all interfaces.", read_address},
    {"join", 0, CLI_READ, "HOST[:PORT],...", 0, 0, 0, RUN, NULL, NULL, "nodes to stay connected to", read_join},
    {"light", 0, CLI_FLAG, NULL, AT(node.light), 0, 0, RUN, NULL, NULL,
     "follow only the hub and the shards of its duties, and fetch vertices only with a seat\n"
     "A shard other than the hub is started from a peer's checkpoint, which is verified against the hub.", NULL},
    {"keep-vertices", 0, CLI_FLAG, NULL, AT(node.keep_vertices), 0, 0, RUN, NULL, NULL,
     "never prune vertices, so that dag:DIR keeps working\n"
     "The node then also waits a minute for missing vertices, before it catches up without them.", NULL},
    {"witness-ms", 0, CLI_SMALL, "MS", AT(node.witness_ms), 10, 60000, DAEMONS, NULL, NULL,
     "least time of a round (1000 in the hub, 250 in other shards; 100 in a devnet)", NULL},
    {"checkpoint-every", 0, CLI_NUMBER, "N", AT(node.checkpoint_every), 1, UINT32_MAX, DAEMONS, NULL, NULL,
     "batches between two checkpoints (1000)\n"
     "Outside the hub, a checkpoint waits for the next link.", NULL},
    {"shard", 0, CLI_SMALL, "N", AT(shard), 0, 63, BENCH, NULL, NULL, "the shard whose vertices are read (0)", NULL},
    {"mode", 0, CLI_READ, "headers|payloads|both", 0, 0, 0, BENCH, NULL, "headers payloads both", "what is read (both)", read_mode},
    {"sample", 0, CLI_SMALL, "N", AT(bench.sample), 1, 1000000, BENCH, NULL, NULL, "vertices to read (1000)", NULL},
    {"iterations", 0, CLI_SMALL, "N", AT(bench.iterations), 1, 10000, BENCH, NULL, NULL, "times that each is read (5)", NULL},
    {"header-cache", 0, CLI_SMALL, "N", AT(node.header_cache), 0, PHANTOM_CACHE_MAX, RUN | BENCH, NULL, NULL, "cached headers of a shard; 0: none (10000)", NULL},
    {"payload-cache", 0, CLI_SMALL, "N", AT(node.payload_cache), 0, PHANTOM_CACHE_MAX, RUN | BENCH, NULL, NULL, "cached payloads of a shard; 0: none (2000)", NULL},
    {"log-format", 0, CLI_READ, "text|json", 0, 0, 0, DAEMONS, NULL, "text json", "format of the log output on standard error (text)", read_log_format},
    {"verbose", 'v', CLI_FLAG, NULL, AT(verbose), 0, 0, DAEMONS, NULL, NULL, "also log epochs and refused messages", NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(quiet), 0, 0, DAEMONS, NULL, NULL, "log errors only", NULL},
    {.name = NULL}};

static const struct cli_scope scopes[] = {{INIT, "--set --note --pay-to", NULL, "--genesis"}, {.options = NULL}};

static const struct cli_alias aliases[] = {{"CacheBench", "cache-bench"},
                                           {"--store_dir", "--store-dir"},
                                           {"--cache_hdr_cap", "--header-cache"},
                                           {"--cache_pl_cap", "--payload-cache"},
                                           {"--genesis_note", "--note"},
                                           {NULL, NULL}};

static int apply_config(struct options *o, struct dsdn_error *error)
{
    struct phantom_config config = {PHANTOM_HEADER_CACHE, PHANTOM_PAYLOAD_CACHE};
    char usual[PATH_MAX];
    const char *path = o->config;
    if (!path && phantom_home_has(o->node.dir, "node.toml")) path = phantom_home_path(o->node.dir, "node.toml", usual);
    int rc = path ? phantom_config_load(&config, path, error) : DSDN_OK;
    if (o->node.header_cache == NOT_GIVEN) o->node.header_cache = config.header_cap;
    if (o->node.payload_cache == NOT_GIVEN) o->node.payload_cache = config.payload_cap;
    return rc;
}

static int prepare(void *options, const struct cli_command *command, struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct options *o = options;
    if (arguments->cnt != (o->node.dir ? 0 : 1))
        return dsdn_fail(error, DSDN_E_USAGE, "name the node's directory once, as in `dsdn-dag-node %s DIR` or with --store-dir", command->name);
    if (!o->node.dir) o->node.dir = arguments->items[0];
    o->init.dir = o->node.dir;
    o->init.signer = o->node.signer;
    o->init.constants = o->shape.constants;
    dsdn_lines_init(&o->node.lines, o->json_lines, o->quiet ? DSDN_ERROR_LINE : o->verbose ? DSDN_DEBUG : DSDN_INFO);
    if (!o->node.dir[0] || strlen(o->node.dir) > PHANTOM_DIR_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the directory's name is empty or too long");
    return apply_config(o, error);
}

static void announce(const char *url)
{
    puts(url);
    if (fflush(stdout) != 0 || ferror(stdout)) clearerr(stdout); /* a daemon works without this line */
}

static int command_init(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    uint8_t network[32], seat[32];
    char text[2][65];
    (void)arguments;
    int rc = phantom_init(&((struct options *)options)->init, network, seat, error);
    if (rc) return rc;
    dsdn_hex_encode(network, 32, text[0]);
    dsdn_hex_encode(seat, 32, text[1]);
    printf("network   %s\nseat key  %s\n", text[0], text[1]);
    return DSDN_OK;
}

static int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    (void)arguments;
    return phantom_node_run(&((struct options *)options)->node, announce, error);
}

static int command_devnet(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    (void)arguments;
    return phantom_devnet_run(&o->shape, &o->node, announce, error);
}

static int command_cache_bench(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    struct phantom_cache_bench bench = o->bench;
    struct dsdn_text report;
    char dir[PATH_MAX];
    (void)arguments;
    bench.log_dir = phantom_home_shard(o->node.dir, o->shard, dir);
    bench.header_cache = o->node.header_cache;
    bench.payload_cache = o->node.payload_cache;
    dsdn_text_init(&report, 1 << 20, 0);
    int rc = phantom_cache_bench(&bench, &report, error);
    if (!rc) fputs(report.bytes, stdout);
    dsdn_text_free(&report);
    return rc;
}

static const struct cli_summary overview[] = {
    {"Commands", NULL},
    {"devnet", "Start a whole network on this machine"},
    {"init", "Create a node's directory and keys"},
    {"run", "Run a node"},
    {"cache-bench", "Measure reads of a node's stored vertices"},
    {"Essential options of run", NULL},
    {"--join HOST[:PORT],...", "Nodes to stay connected to"},
    {"--peers HOST:PORT", "Address to listen on for other nodes"},
    {"--http HOST:PORT", "Address of the HTTP routes"},
    {NULL, NULL}};

int main(int argc, char **argv)
{
    static const struct cli_command commands[] = {
        {"devnet", DEVNET, 0, 1, "devnet DIR [--seats N] [--shards N] [options]",
         "Starts a network on this machine.\n\n"
         "It has short times, and one process for each seat. Prints the URL of the first node once all committees are complete.\n"
         "DIR is that node's directory; with the same options, the network continues from it.",
         .run = command_devnet},
        {"init", INIT, 0, 1, "init DIR --genesis FILE [--signer SOCKET]\ninit DIR [--set NAME=NUMBER,...] [--note TEXT] [--pay-to ADDRESS]",
         "Creates a node's directory and keys.\n\nWithout --genesis it also creates a network, in which this node has the first seat.",
         .run = command_init},
        {"run", RUN, 0, 1, "run DIR [--join HOST[:PORT],...] [options]",
         "Runs a node.\n\nIt follows the shards, and serves in every committee for which its key is drawn. Prints its URL once it listens.",
         .run = command_run},
        {"cache-bench", BENCH, 0, 1, "cache-bench DIR [options]",
         "Measures reads of a node's stored vertices.\n\nPrints hit rates, and the counters and histograms that /metrics also has.",
         .run = command_cache_bench},
        {.name = NULL}};
    static const struct cli cli = {.program = "dsdn-dag-node",
                                   .version = DSDN_VERSION,
                                   .usage = "COMMAND DIR [options]",
                                   .overview = overview,
                                   .about = "Runs a node of a Phantom network.",
                                   .after = "Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 3 invalid data, 4 corrupt data.",
                                   .commands = commands,
                                   .options = rows,
                                   .scopes = scopes,
                                   .aliases = aliases,
                                   .prepare = prepare};
    static struct options o = {.node = {.http = "127.0.0.1:45840",
                                        .listen = "*:45841",
                                        .checkpoint_every = 1000,
                                        .header_cache = NOT_GIVEN,
                                        .payload_cache = NOT_GIVEN},
                               .bench = {.headers = true, .payloads = true, .sample = 1000, .iterations = 5}};
    return cli_main(&cli, argc, argv, &o);
}
