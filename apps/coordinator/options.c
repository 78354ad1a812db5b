/* options.c: the commands and options of dsdn-coordinator. */
#include "apps/cli/daemon.h"
#include "apps/coordinator/commands.h"
#include "log/typed.h"
#include "statemachine/follow.h"
#include "views/tokens.h"

enum {
    RUN = 1,
    INIT = 2,
    SAMPLE = 4,
    ESTIMATE = 8,
    SERVE = 16,
    NODE = 32,
    OBJECT = 64,
    REPLICA = 128,
    SCHEDULE = 256,
    HEALTH = 512,
    READY = 1024,
    FALLBACK = 2048,
    CEREMONY = 4096,
    FAULTS = 8192
};
#define MEMBER (RUN | SERVE | CEREMONY)
#define MANAGE (NODE | OBJECT | REPLICA | SCHEDULE | HEALTH | READY | FALLBACK)

/* ---- values ---- */

static struct coordinator_options *run_of(void *self)
{
    return &((struct settings *)self)->run;
}

static struct genesis_options *network_of(void *self)
{
    return &((struct settings *)self)->network;
}

static bool read_da(void *self, const char *text)
{
    struct settings *s = self;
    static const char scheme[] = "celestia:", query[] = "?namespace=";
    if (strncmp(text, scheme, sizeof scheme - 1) != 0) return false;
    text += sizeof scheme - 1;
    const char *ns = strstr(text, query);
    size_t len = ns ? (size_t)(ns - text) : strlen(text);
    if (!len || len > DSDN_PRIMARY_URL_MAX) return false;
    memcpy(s->da_url, text, len);
    s->da_url[len] = 0;
    s->run.host.da = s->da_url;
    s->run.ns = ns ? s->ns : NULL;
    return !ns || dsdn_namespace_parse(ns + sizeof query - 1, s->ns, NULL) == 0;
}

static bool read_listen(void *self, const char *text)
{
    const char *colon = strrchr(text, ':');
    uint64_t port;
    run_of(self)->listen = text;
    return colon && colon != text && colon - text < 64 && cli_number(colon + 1, &port) && port <= UINT16_MAX;
}

/* "0.004" utia per gas, at most nine digits behind the point. */
static bool read_gas_price(void *self, const char *text)
{
    struct coordinator_options *o = run_of(self);
    uint64_t whole = 0, part = 0, digits = 0;
    const char *p = text;
    for (; *p >= '0' && *p <= '9' && whole < 1000; p++) whole = whole * 10 + (uint64_t)(*p - '0');
    if (p == text) return false;
    if (*p == '.')
        for (p++; *p >= '0' && *p <= '9' && digits < 9; p++, digits++)
            part = part * 10 + (uint64_t)(*p - '0');
    for (; digits < 9; digits++) part *= 10;
    o->gas_price_nano = whole * 1000000000 + part;
    return !*p && whole < 1000 && o->gas_price_nano;
}

static bool read_network(void *self, const char *t)
{
    network_of(self)->network = t;
    return strlen(t) <= 16;
}

static bool read_log_format(void *self, const char *t)
{
    run_of(self)->host.log_format = t;
    return strcmp(t, "json") == 0 || strcmp(t, "text") == 0;
}

static bool read_trusted_state(void *self, const char *t)
{
    uint8_t root[32];
    const char *file;
    run_of(self)->host.trusted = t;
    return dsdn_follow_read_trusted(t, root, &file);
}

static bool read_protocol(void *self, const char *t)
{
    return dsdn_typed_protocol(t, &network_of(self)->protocol);
}

static bool read_account(void *self, const char *t)
{
    return accounts_add(&network_of(self)->accounts, t);
}

static bool read_parameter(void *self, const char *t)
{
    return parameters_add(&network_of(self)->parameters, t);
}

static bool read_stake(void *self, const char *t)
{
    return cli_tokens(t, &network_of(self)->stake);
}

static bool add_key(struct genesis_keys *k, uint32_t max, const char *t)
{
    return k->cnt < max && dsdn_typed_hex("a key", t, strlen(t), k->keys[k->cnt++], 32, NULL) == 0;
}

static bool read_founder(void *self, const char *t)
{
    return add_key(&network_of(self)->founders, GENESIS_KEYS_MAX, t);
}

static bool read_validator(void *self, const char *t)
{
    return add_key(&network_of(self)->validators, GENESIS_KEYS_MAX, t);
}

static bool read_emergency(void *self, const char *t)
{
    return add_key(&network_of(self)->emergency, 1, t);
}

static bool read_member(void *self, const char *t)
{
    return roster_add(&((struct settings *)self)->members, t);
}

/* ---- options ---- */

#define AT(field) offsetof(struct settings, field)
static const struct cli_option options[] = {
    /* what runs keep, and where the primary is */
    {"genesis", 0, CLI_TEXT, "FILE", AT(run.host.genesis), 0, 0, SERVE | RUN | SAMPLE | FAULTS, "DSDN_GENESIS", "FILE",
     "the network's genesis file (serve: genesis.json in --data, made when there is none)", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(run.key), 0, 0, SERVE | RUN | INIT | CEREMONY, "COORDINATOR_KEY", "FILE",
     "the authority's key: 64 hex digits, readable by its owner only (serve: key in --data, made when there "
     "is none)",
     NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(run.host.data), 0, 0, SERVE | RUN, "COORDINATOR_DATA", "DIR",
     "log, state, accepted bundles and the signer's lock (serve: ~/.dsdn/coordinator; with --mock-da a "
     "temporary one)",
     NULL},
    {"da", 0, CLI_READ, "celestia:URL?namespace=HEX", 0, 0, 0, RUN | INIT, NULL, NULL,
     "the node of the primary, and the log's namespace in 58 hex digits; without one that of the genesis",
     read_da},
    CLI_CA_FILE(SERVE | RUN | INIT | MANAGE),
    {"token-file", 0, CLI_TEXT, "FILE", AT(run.host.token_file), 0, 0, SERVE | RUN | INIT, "DA_TOKEN_FILE", "FILE",
     "the node's token, which needs `write`, read anew when it changes; else from DA_AUTH_TOKEN", NULL},
    {"chain-id", 0, CLI_TEXT, "ID", AT(network.chain_id), 0, 0, SERVE | INIT, "DA_CHAIN_ID", NULL,
     "chain id of the primary, as its headers have it (serve: the usual one of --da-network)", NULL},
    {"listen", 0, CLI_READ, "HOST:PORT", 0, 0, 0, RUN, NULL, NULL,
     "take bundles by HTTP, and tell how it goes: /bundles, /status, /ready, /metrics", read_listen},
    {"proxy", 0, CLI_FLAG, NULL, AT(run.proxy), 0, 0, SERVE | RUN, "COORDINATOR_PROXY", NULL,
     "behind a reverse proxy: the client's address is the last one in X-Forwarded-For", NULL},
    {"bundles", 0, CLI_TEXT, "FILE|-", AT(run.bundles), 0, 0, RUN, NULL, "FILE",
     "take bundles from a file, or from standard input", NULL},
    {"once", 0, CLI_FLAG, NULL, AT(once), 0, 0, RUN, NULL, NULL,
     "with --bundles: end when all of them are in the log, print the status", NULL},
    {"batch-events", 0, CLI_SMALL, "N", AT(run.batch_events), 1, 1000000, RUN, NULL, NULL,
     "most events of the pool in one batch (10000)", NULL},
    {"batch-bytes", 0, CLI_NUMBER, "N", AT(run.batch_bytes), 1024, 4194304, RUN, NULL, NULL,
     "most bytes of a batch's body (what batch_max allows)", NULL},
    {"author-rate", 0, CLI_SMALL, "KIB", AT(run.author_rate_kib), 1, 1048576, RUN | SERVE, "DSDN_AUTHOR_RATE", NULL,
     "KiB a second that one account may publish after its first 32 MiB (1)", NULL},
    {"delay", 0, CLI_SMALL, "MS", AT(run.delay_ms), 1, 3600000, RUN, NULL, NULL,
     "a bundle waits at most so long for company (1000)", NULL},
    {"idle", 0, CLI_SMALL, "MS", AT(run.idle_ms), 1, 86400000, RUN, NULL, NULL,
     "an empty batch after so long without one (60000)", NULL},
    {"poll", 0, CLI_NUMBER, "MS", AT(run.host.poll_ms), 10, 600000, RUN, NULL, NULL,
     "between questions for a new head (1000)", NULL},
    {"subscribe", 0, CLI_FLAG, NULL, AT(run.subscribe), 0, 0, RUN, NULL, NULL,
     "hear of new heads by WebSocket: asks sooner", NULL},
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(run.host.fallback), 0, 0, RUN, "DSDN_FALLBACK", NULL,
     "have batches certified here while the primary is away: quorum:HOST:PORT,... emergency:URL", NULL},
    {"warning-latency-ms", 0, CLI_NUMBER, "MS", AT(run.warning_ms), 1, 86400000, RUN | SERVE, "WARNING_LATENCY_MS", NULL,
     "without a new block for so long the primary is in doubt (30000; a devnet's 5000)", NULL},
    {"fallback-trigger-secs", 0, CLI_NUMBER, "S", AT(run.fallback_s), 1, 86400, RUN | SERVE, "FALLBACK_TRIGGER_SECS", NULL,
     "for so long, and the fallback layers take over (300; a devnet's 30)", NULL},
    {"emergency-trigger-secs", 0, CLI_NUMBER, "S", AT(run.emergency_s), 1, 864000, RUN | SERVE, "EMERGENCY_TRIGGER_SECS",
     NULL, "for so long, and the emergency store is asked where the quorum does not answer (1800; a devnet's 180)", NULL},
    {"health-check-interval-ms", 0, CLI_NUMBER, "MS", AT(run.look_ms), 10, 600000, RUN | SERVE, "HEALTH_CHECK_INTERVAL_MS",
     NULL, "between looks at the primary (5000; a devnet's 1000)", NULL},
    {"drill", 0, CLI_NUMBER, "S", AT(run.drill_s), 1, 31536000, RUN | SERVE, "FALLBACK_DRILL_SECS", NULL,
     "send one batch through the fallback layers so often, in quiet times, as in an outage (never)", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, RUN | SERVE, NULL, NULL,
     "a header of the last seven days from somebody you trust; needed after a longer rest",
     daemon_read_trusted_header},
    {"trusted-state", 0, CLI_READ, "ROOT:FILE", 0, 0, 0, RUN | SERVE, NULL, NULL,
     "begin behind the state of a checkpoint or archive, where the node has pruned what was before",
     read_trusted_state},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(run.host.coordinator), 0, 0, RUN | SERVE, "COORDINATOR_OTHERS", NULL,
     "other coordinators, separated by commas, to get a checkpoint from when Celestia has pruned", NULL},
    {"public-da", 0, CLI_TEXT, "URL", AT(run.public_da), 0, 0, RUN | SERVE, "COORDINATOR_PUBLIC_DA", NULL,
     "a Celestia endpoint that needs no token; it is published for `dsdn init` (none)", NULL},
    {"gas-price", 0, CLI_READ, "UTIA", 0, 0, 0, RUN | ESTIMATE, NULL, NULL,
     "price per gas, e.g. 0.004; else the node estimates one", read_gas_price},
    {"repost-fee", 0, CLI_NUMBER, "UTIA", AT(run.repost_fee), 0, 1000000000, RUN | SERVE, "DA_REPOST_FEE", NULL,
     "fees that may be paid twice in order to post again 4 blocks after an unknown outcome instead of 44 (10000)", NULL},
    {"verbose", 'v', CLI_FLAG, NULL, AT(run.host.verbose), 0, 0, SERVE | RUN, NULL, NULL, "a line for each batch",
     NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(run.host.quiet), 0, 0, SERVE | RUN | INIT | CEREMONY, NULL, NULL, "errors only", NULL},
    {"log-format", 0, CLI_READ, "text|json", 0, 0, 0, RUN, NULL, "text json",
     "how lines on standard error look (text)", read_log_format},
    /* a committee */
    {"committee", 0, CLI_TEXT, "FILE", AT(run.committee), 0, 0, RUN | SERVE | INIT, "COORDINATOR_COMMITTEE", "FILE",
     "the authority is a committee: its members, as `ceremony` wrote them", NULL},
    {"share", 0, CLI_TEXT, "FILE", AT(run.share), 0, 0, MEMBER, "COORDINATOR_SHARE", "FILE",
     "this member's share of the group key, encrypted; --key is the member's own then", NULL},
    {"passphrase-file", 0, CLI_TEXT, "FILE", AT(run.passphrase), 0, 0, MEMBER, "COORDINATOR_PASSPHRASE_FILE", "FILE",
     "what the share is encrypted with (the member's key)", NULL},
    {"public-url", 0, CLI_TEXT, "URL", AT(run.public_url), 0, 0, RUN | SERVE, "COORDINATOR_PUBLIC_URL", NULL,
     "the URL that clients learn from GET /peers, to fail over to this member (the address it listens on)", NULL},
    {"seat", 0, CLI_TEXT, "HOST:PORT", AT(run.seat), 0, 0, MEMBER, "COORDINATOR_SEAT", NULL,
     "listen here for the other members (the address that they know); without --share: take part, and wait to be drawn", NULL},
    {"member", 0, CLI_READ, "KEY@HOST:PORT", 0, 0, 0, CEREMONY, NULL, NULL,
     "a member's public key and address; as often as there are members, this one included", read_member},
    {"threshold", 0, CLI_NUMBER, "N", AT(threshold), 1, 255, CEREMONY, NULL, NULL,
     "members that a signature takes (more than two thirds; of three two can do)", NULL},
    /* a network to try */
    {"network", 0, CLI_READ, "NAME", 0, 0, 0, INIT, NULL, NULL, "name of the network, at most 16 bytes",
     read_network},
    {"protocol", 0, CLI_READ, "X.Y.Z", 0, 0, 0, INIT, NULL, NULL, "protocol version of the network (2.0.0)",
     read_protocol},
    {"feature-level", 0, CLI_NUMBER, "N", AT(network.level), 0, 2, INIT, NULL, NULL,
     "0: files alone; 1: accounts and stake, too; 2: storage and computing are paid for (0)", NULL},
    {"account", 0, CLI_READ, "KEY=TOKENS", 0, 0, 0, INIT, NULL, NULL,
     "who has tokens when the network begins, from level 1 on; as often as there are accounts", read_account},
    {"parameter", 0, CLI_READ, "NAME=VALUE", 0, 0, 0, INIT, NULL, NULL,
     "a parameter that the network begins with (docs/reference/parameters.md), in place of the usual one; as often as needed",
     read_parameter},
    {"stake", 0, CLI_READ, "TOKENS", 0, 0, 0, INIT, NULL, NULL,
     "with --committee: what each member has staked as a validator when the network begins, from level 1 on (nothing)", read_stake},
    {"founder", 0, CLI_READ, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of a founder, 64 hex digits; as often as there are founders. More than half of them decide "
     "(the coordinator's, unless the primary is a mock)",
     read_founder},
    {"validator", 0, CLI_READ, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of a member of the quorum, which certifies batches while the primary is away; as often as there are members",
     read_validator},
    {"emergency", 0, CLI_READ, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of the emergency store, which does so where the quorum cannot", read_emergency},
    {"seed", 0, CLI_NUMBER, "N", AT(sample.seed), 0, INT64_MAX, SAMPLE, NULL, NULL,
     "the same seed gives the same bundles", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(sample.events), 1, 100000000, SAMPLE, NULL, NULL, "events in all", NULL},
    {"per-bundle", 0, CLI_NUMBER, "N", AT(sample.per_bundle), 1, 2000, SAMPLE, NULL, NULL,
     "events of a bundle (50)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, INIT | SAMPLE | FALLBACK | CEREMONY, NULL, "FILE", "what to write",
     NULL},
    {"coordinator-url", 0, CLI_TEXT, "URL", AT(url), 0, 0, MANAGE, "DSDN_COORDINATOR_URL", NULL,
     "the running coordinator (http://127.0.0.1:45831)", NULL},
    /* the primary */
    {"da-rpc-url", 0, CLI_TEXT, "URL", AT(run.host.da), 0, 0, SERVE, "DA_RPC_URL", NULL, "the Celestia node",
     NULL},
    {"da-namespace", 0, CLI_TEXT, "HEX", AT(da_namespace), 0, 0, SERVE, "DA_NAMESPACE", NULL,
     "the namespace of the network: 58 hex digits", NULL},
    {"da-auth-token", 0, CLI_TEXT, "TOKEN", AT(da_token), 0, 0, SERVE, "DA_AUTH_TOKEN", NULL,
     "the node's token; needed on mainnet", NULL},
    {"da-network", 0, CLI_TEXT, "NAME", AT(da_network), 0, 0, SERVE, "DA_NETWORK", "mainnet mocha local",
     "mainnet, mocha or local (mainnet)", NULL},
    {"da-timeout-ms", 0, CLI_NUMBER, "MS", AT(da_timeout_ms), 1, 3600000, SERVE, "DA_TIMEOUT_MS", NULL,
     "how long a call of the node may take (30000)", NULL},
    {"mock-da", 0, CLI_FLAG, NULL, AT(api.mock), 0, 0, SERVE, "USE_MOCK_DA", NULL,
     "make a whole network on this machine; nothing else is needed", NULL},
    /* HTTP */
    {"host", 0, CLI_TEXT, "ADDRESS", AT(host), 0, 0, SERVE, "COORDINATOR_HOST", NULL,
     "listen here (127.0.0.1)", NULL},
    {"port", 0, CLI_NUMBER, "PORT", AT(port), 0, 65535, SERVE, "COORDINATOR_PORT", NULL,
     "and at this port; 0 takes a free one (45831)", NULL},
    /* fallback */
    {"enable-fallback", 0, CLI_FLAG, NULL, AT(api.fallback), 0, 0, SERVE, "ENABLE_FALLBACK", NULL,
     "have batches certified by a fallback layer while the DA layer is away", NULL},
    {"fallback-da-type", 0, CLI_TEXT, "TYPE", AT(api.fallback_type), 0, 0, SERVE, "FALLBACK_DA_TYPE",
     "none quorum emergency", "none, quorum or emergency (none)", NULL},
    {"quorum-validators", 0, CLI_TEXT, "LIST", AT(api.quorum_validators), 0, 0, SERVE, "QUORUM_VALIDATORS", NULL,
     "addresses of the validators, with commas between", NULL},
    {"quorum-threshold", 0, CLI_NUMBER, "PERCENT", AT(run.quorum_threshold), 67, 100, SERVE | RUN | INIT, "QUORUM_THRESHOLD",
     NULL, "share of the validators that must sign a batch, if above the network's; init: the network's (67)", NULL},
    {"emergency-da-url", 0, CLI_TEXT, "URL", AT(api.emergency_url), 0, 0, SERVE, "EMERGENCY_DA_URL", NULL,
     "the emergency layer", NULL},
    {"reconcile-batch-size", 0, CLI_NUMBER, "N", AT(api.reconcile_batch), 1, 100, SERVE, "RECONCILE_BATCH_SIZE",
     NULL, "blobs brought to the primary at a time (10)", NULL},
    {"reconcile-max-retries", 0, CLI_NUMBER, "N", AT(api.reconcile_retries), 0, 1000, SERVE,
     "RECONCILE_MAX_RETRIES", NULL, "further attempts for each (3)", NULL},
    {"reconcile-retry-delay-ms", 0, CLI_NUMBER, "MS", AT(api.reconcile_delay_ms), 1, 3600000, SERVE,
     "RECONCILE_RETRY_DELAY_MS", NULL, "pause between them (1000)", NULL},
    {"reconcile-parallel", 0, CLI_FLAG, NULL, AT(api.reconcile_parallel), 0, 0, SERVE, "RECONCILE_PARALLEL", NULL,
     "keep four submissions in flight, not one", NULL},
    {"log-json", 0, CLI_FLAG, NULL, AT(log_json), 0, 0, SERVE, "LOG_JSON", NULL,
     "lines on standard error as JSON", NULL},
    /* what commands speak of */
    {"id", 0, CLI_TEXT, "ID", AT(id), 0, 0, NODE, NULL, NULL, "name of the node, as lists show it", NULL},
    {"id", 0, CLI_TEXT, "ID", AT(id), 0, 0, SCHEDULE, NULL, NULL, "name of the workload", NULL},
    {"zone", 0, CLI_TEXT, "ZONE", AT(zone), 0, 0, NODE, NULL, NULL, "where it stands, e.g. us-east", NULL},
    {"addr", 0, CLI_TEXT, "HOST:PORT", AT(address), 0, 0, NODE, NULL, NULL, "where it listens", NULL},
    {"capacity-gb", 0, CLI_NUMBER, "GB", AT(capacity_gb), 1, UINT32_MAX, NODE, NULL, NULL,
     "storage that it offers (100)", NULL},
    {"hash", 0, CLI_TEXT, "HASH", AT(hash), 0, 0, OBJECT | REPLICA, NULL, NULL, "the object", NULL},
    {"size", 0, CLI_NUMBER, "BYTES", AT(size), 0, INT64_MAX, OBJECT, NULL, NULL, "its size", NULL},
    {"rf", 0, CLI_NUMBER, "N", AT(copies), 1, 16, OBJECT, NULL, NULL, "placement: for so many copies (3)",
     NULL},
    {"node-id", 0, CLI_TEXT, "ID", AT(node_id), 0, 0, REPLICA, NULL, NULL, "the node", NULL},
    {"cpu", 0, CLI_NUMBER, "CORES", AT(cpu), 1, 65536, SCHEDULE, NULL, NULL, "cores that it needs", NULL},
    {"mem", 0, CLI_NUMBER, "GB", AT(memory_gb), 1, 1 << 24, SCHEDULE, NULL, NULL, "memory", NULL},
    {"disk", 0, CLI_NUMBER, "GB", AT(disk_gb), 1, UINT32_MAX, SCHEDULE, NULL, NULL, "disk", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, NODE | OBJECT | REPLICA, "DSDN_KEY", "FILE",
     "your secret key: on a real network whoever says something signs it", NULL},
    {"env-file", 0, CLI_TEXT, "FILE", AT(env_file), 0, 0, SERVE | MANAGE, "DSDN_ENV_FILE", "FILE",
     "a file with these variables (.env.mainnet, else .env)", NULL},
    {.name = NULL}};
#undef AT

/* ---- commands ---- */

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--genesis FILE --key FILE --data DIR --da celestia:URL?namespace=HEX [options]",
     "Follows the log of a network on its primary and publishes the bundles it is given as batches.",
     command_run},
    {"serve", SERVE, 0, 0,
     "serve --mock-da\nserve --da-rpc-url URL --da-namespace HEX [--da-auth-token TOKEN] [options]",
     "Runs the coordinator of a network: it follows the log on the DA layer, takes what nodes and users "
     "sign, "
     "publishes it in batches,\nand answers by HTTP (/openapi.json describes it).  Where the data directory "
     "knows no "
     "network it founds one.",
     command_serve},
    {"node", NODE, 1, 1, "node register --id ID --zone ZONE --addr HOST:PORT [--capacity-gb GB]\nnode list",
     "Registers a storage node, or lists all of them.", command_node},
    {"object", OBJECT, 1, 2,
     "object register --hash HASH --size BYTES\nobject get HASH\nobject placement HASH [--rf N]",
     "Registers an object, shows it with its replicas, or names the nodes that are to hold it.",
     command_object},
    {"replica", REPLICA, 1, 1,
     "replica mark-missing --hash HASH --node-id ID\nreplica mark-healed --hash HASH --node-id ID",
     "Says that a node lost an object, or has it again.", command_replica},
    {"schedule", SCHEDULE, 0, 0, "schedule --id ID --cpu CORES --mem GB --disk GB",
     "Names the node for a workload.", command_schedule},
    {"health", HEALTH, 0, 0, "health", "Prints how the coordinator does, as JSON.", command_health},
    {"ready", READY, 0, 0, "ready",
     "Exits with 0 when the coordinator is fully operational, with 1 otherwise.", command_ready},
    {"fallback", FALLBACK, 1, 1,
     "fallback status\nfallback pending\nfallback reconcile\nfallback consistency\nfallback proof -o FILE",
     "Shows the fallback layers of the DA layer and what waits in them, or brings it to the primary.  `proof` fetches the\n"
     "proof that it has all of the newest outage, for `dsdn-replay outage`.",
     command_fallback},
    {"init", INIT, 0, 0,
     "init --network NAME --key FILE --da celestia:URL?namespace=HEX --chain-id ID --output GENESIS",
     "Writes the genesis of a network that begins at the primary's head.", command_init},
    {"ceremony", CEREMONY, 0, 0,
     "ceremony --key FILE --member KEY@HOST:PORT --member ... [--threshold N] --share FILE --output COMMITTEE",
     "Makes the group key of a committee together with the other members, each of whom runs this on his own machine.",
     command_ceremony},
    {"faults", FAULTS, 1, 16, "faults --genesis FILE JOURNAL...",
     "Names members of the first committee who signed wrongly, or two batches for one place, as members'\n"
     "journals prove it.",
     command_faults},
    {"sample", SAMPLE, 0, 0, "sample --genesis FILE --events N [--seed N] [--per-bundle N] --output FILE",
     "Writes bundles to try a network with.", command_sample},
    {"estimate", ESTIMATE, 0, 0, "estimate [--gas-price UTIA]", "Tells what blobs cost on the primary.",
     command_estimate},
    {.name = NULL}};

static bool one_of(const char *text, const char *const *words)
{
    while (*words && strcmp(*words, text) != 0) words++;
    return *words;
}

/* What goes together. */
static int check_serve(const struct settings *c, struct dsdn_error *error)
{
    static const char *const networks[] = {"mainnet", "mocha", "local", NULL}, *const types[] = {
                                                                                   "none", "quorum",
                                                                                   "emergency", NULL};
    const char *wrong = NULL;
    if (!one_of(c->da_network, networks))
        wrong = "--da-network is mainnet, mocha or local";
    else if (!one_of(c->api.fallback_type, types))
        wrong = "--fallback-da-type is none, quorum or emergency";
    else if (!c->api.mock && !c->run.host.da)
        wrong = "--da-rpc-url is needed, or --mock-da";
    else if (!c->api.mock && !c->da_namespace)
        wrong = "--da-namespace is needed, or --mock-da";
    else if (!c->api.mock && !c->da_token && !c->run.host.token_file && strcmp(c->da_network, "mainnet") == 0)
        wrong = "--da-auth-token is needed on mainnet";
    else if (c->api.fallback && strcmp(c->api.fallback_type, "none") == 0)
        wrong = "--enable-fallback wants a --fallback-da-type";
    else if (c->api.fallback && strcmp(c->api.fallback_type, "quorum") == 0 && !c->api.quorum_validators)
        wrong = "a quorum wants --quorum-validators";
    else if (c->api.fallback && strcmp(c->api.fallback_type, "emergency") == 0 && !c->api.emergency_url)
        wrong = "the emergency layer wants --emergency-da-url";
    return wrong ? dsdn_fail(error, DSDN_E_USAGE, "%s", wrong) : DSDN_OK;
}

/* The first thing that a command without defaults misses; NULL: none. */
static const char *missing(const struct settings *s, uint64_t command)
{
    const struct coordinator_options *o = &s->run;
    const struct {
        uint64_t commands;
        bool said;
        const char *name;
    } needs[] = {{INIT, s->network.network, "--network"},
                 {RUN | SAMPLE | FAULTS, o->host.genesis, "--genesis"},
                 {RUN | CEREMONY, o->key, "--key"},
                 {INIT, o->key || o->committee, "--key"},
                 {CEREMONY, s->members.members.cnt, "--member"},
                 {CEREMONY, o->share, "--share"},
                 {RUN, o->host.data, "--data"},
                 {RUN | INIT, o->host.da, "--da"},
                 {INIT, s->network.chain_id, "--chain-id"},
                 {SAMPLE, s->sample.events, "--events"},
                 {INIT | SAMPLE | CEREMONY, s->output, "-o"},
                 {INIT, o->ns, "a namespace in --da (celestia:URL?namespace=HEX)"},
                 {RUN, !s->once || o->bundles, "--bundles, with --once,"}};
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++)
        if (needs[i].commands & command && !needs[i].said) return needs[i].name;
    return NULL;
}

static int prepare(void *self, const struct cli_command *command, struct cli_arguments *arguments,
                   struct dsdn_error *error)
{
    struct coordinator_options *o = run_of(self);
    const char *name = missing(self, command->bit);
    (void)arguments;
    if (name) return dsdn_fail(error, DSDN_E_USAGE, "%s is needed; see dsdn-coordinator --help", name);
    int rc = command->bit == SERVE ? check_serve(self, error) : DSDN_OK;
    if (!rc) rc = dsdn_typed_keep(&o->host.genesis, DSDN_GENESIS_MAX, error);
    return rc ? rc : dsdn_typed_keep(&o->host.token_file, DSDN_GENESIS_MAX, error); /* each connection reads it */
}

static const struct cli_scope scopes[] = {
    {SERVE, "--fallback-da-type --quorum-validators --quorum-threshold --emergency-da-url --drill", "--enable-fallback", NULL},
    {SERVE, "--quorum-threshold", "--quorum-validators", NULL},
    {SERVE, "--da-rpc-url --da-network --chain-id", NULL, "--mock-da"},
    {SERVE, "--da-auth-token", NULL, "--token-file"},
    {RUN, "--drill --quorum-threshold", "--fallback", NULL},
    {INIT, "--quorum-threshold", "--validator", NULL},
    {INIT, "--stake", "--committee", NULL},
    {INIT, "--key", NULL, "--committee"},
    {NODE, "--id --zone --addr --capacity-gb --key", "register", NULL},
    {OBJECT, "--size --key", "register", NULL},
    {OBJECT, "--rf", "placement", NULL},
    {FALLBACK, "--output", "proof", NULL},
    {.options = NULL}};

const struct cli coordinator_cli = {
    .program = "dsdn-coordinator",
    .version = DSDN_VERSION,
    .about = "dsdn-coordinator runs the coordinator of a storage network, and speaks to a running one.",
    .after = "Exit: 0 success, 1 usage or not ready, 2 unavailable or unknown, 3 refused, 4 damaged, 5 "
             "interrupted, 6 not "
             "complete.",
    .commands = commands,
    .options = options,
    .scopes = scopes,
    .alike = RUN | INIT | SAMPLE | ESTIMATE,
    .prepare = prepare,
};
