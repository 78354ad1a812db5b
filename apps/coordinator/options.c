/* options.c: the commands and options of dsdn-coordinator. */
#include "adapters/da_option.h"
#include "apps/cli/catalogue.h"
#include "apps/cli/daemon.h"
#include "apps/coordinator/commands.h"
#include "apps/coordinator/shared_options.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "services/host/p2p/peering.h"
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
    FAULTS = 8192,
    PROFILE = 16384,
    GENESIS = 32768,
    ROTATE = 65536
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

struct coordinator_options *coordinator_options_of(void *options)
{
    return run_of(options);
}

struct genesis_options *genesis_options_of(void *options)
{
    return network_of(options);
}

static bool read_da(void *self, const char *text)
{
    struct settings *s = self;
    struct da_option da;
    if (!da_option_parse(text, &da)) return false;
    s->da_is_avail = da.is_avail;
    s->run.host.da = memcpy(s->da_url, da.url, strlen(da.url) + 1);
    s->run.ns = da.has_namespace ? memcpy(s->ns, da.ns, sizeof da.ns) : NULL;
    return true;
}

static bool read_listen(void *self, const char *text)
{
    const char *colon = strrchr(text, ':');
    uint64_t port;
    run_of(self)->listen = text;
    return colon && colon != text && colon - text < 64 && cli_number(colon + 1, &port) && port <= UINT16_MAX;
}

static bool read_standby(void *self, const char *text)
{
    struct settings *s = self;
    memset(s->standby, 0, sizeof s->standby);
    s->run.standby = s->standby;
    if (strcmp(text, "none") == 0) return true;
    return !dsdn_typed_hex("--standby", text, strlen(text), s->standby, sizeof s->standby, NULL) && dsdn_key_valid(s->standby);
}

static bool add_priority_key(struct settings *s, const char *text, size_t len)
{
    struct dsdn_view *keys = &s->run.priority_keys;
    uint8_t key[32];
    if (dsdn_typed_hex("--priority-key", text, len, key, sizeof key, NULL) || !dsdn_key_valid(key)) return false;
    for (size_t at = 0; at < keys->len; at += sizeof key)
        if (dsdn_equal32(keys->bytes + at, key)) return true;
    if (keys->len == sizeof s->priority_keys) return false;
    memcpy(s->priority_keys + keys->len, key, sizeof key);
    *keys = (struct dsdn_view){s->priority_keys, keys->len + sizeof key};
    return true;
}

/* A variable cannot be repeated, so a value may list several keys. */
static bool read_priority_key(void *self, const char *text)
{
    for (const char *comma; (comma = strchr(text, ',')); text = comma + 1)
        if (!add_priority_key(self, text, (size_t)(comma - text))) return false;
    return add_priority_key(self, text, strlen(text));
}

static bool read_daily_cost(void *self, const char *text)
{
    enum { UNITS_PER_UTIA = 100 }; /* cli_tokens reads eight decimals */
    const uint64_t most_utia = UINT64_C(10000000000);
    struct coordinator_options *o = run_of(self);
    uint64_t units;
    o->has_daily_cost = true;
    o->daily_cost_utia = UINT64_MAX;
    if (strcmp(text, "none") == 0) return true;
    if (!cli_tokens(text, &units) || units % UNITS_PER_UTIA) return false;
    o->daily_cost_utia = units / UNITS_PER_UTIA;
    return o->daily_cost_utia <= most_utia;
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

static bool read_faucet(void *self, const char *t)
{
    network_of(self)->faucet = true;
    return accounts_add_faucet(&network_of(self)->accounts, t);
}

static bool read_faucet_limit(void *self, const char *t)
{
    return cli_tokens(t, &run_of(self)->faucet_limit);
}

static bool read_staked(void *self, const char *t)
{
    return accounts_add_validator(&network_of(self)->accounts, t);
}

static bool read_token_usd(void *self, const char *t)
{
    enum { NANO_PER_UNIT = 10 }; /* cli_tokens reads eight decimals */
    uint64_t units, most = (uint64_t)dsdn_parameters[DSDN_PARAMETER_price_emergency].most / NANO_PER_UNIT;
    if (!cli_tokens(t, &units) || !units || units > most) return false;
    network_of(self)->parameters.token_nano_usd = (int64_t)units * NANO_PER_UNIT;
    return true;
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

static bool read_operator(void *self, const char *t)
{
    return add_key(&network_of(self)->operators, GENESIS_KEYS_MAX, t);
}

static struct approver_options *approvers_of(void *self)
{
    return &network_of(self)->approvers;
}

static bool read_approver(void *self, const char *t)
{
    return approver_options_add(approvers_of(self), t);
}

static bool read_notice(void *self, const char *t)
{
    return approver_options_set_notice(approvers_of(self), t);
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
     "the network's genesis file (serve: genesis.json in --data, created if missing)", NULL},
    {"reading-key", 0, CLI_TEXT, "FILE", AT(run.host.reading_key), 0, 0, SERVE | RUN, NULL, "FILE",
     "a private ledger's reading key, which may last at most 400 more days\n"
     "It is read at the start. See docs/guide/private-ledger.md.", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(run.key), 0, 0, SERVE | RUN | INIT | CEREMONY, "COORDINATOR_KEY", "FILE",
     "the sequencer's secret key: 64 hex digits, readable only by its owner (serve: key in --data, created if missing)",
     NULL},
    {"data", 0, CLI_TEXT, "DIR", AT(run.host.data), 0, 0, SERVE | RUN | ROTATE, "COORDINATOR_DATA", "DIR",
     "directory for the log, the pool and the signing record (serve: ~/.dsdn/coordinator; with --mock-da, a temporary one)\n"
     "Only one process at a time can use it.",
     NULL},
    {"da", 0, CLI_READ, "celestia:URL?namespace=HEX", 0, 0, 0, SERVE | RUN | INIT | SAMPLE, NULL, NULL,
     "the Celestia node (or avail:URL, experimental), and the log's namespace as 58 hex digits; with a genesis, the URL alone is enough\n"
     "With `avail:URL`, the URL is that of an Avail light client. The namespace must be the one in the "
     "genesis.",
     read_da},
    CLI_CATALOGUE(SERVE | RUN | INIT),
    CLI_CA_FILE(SERVE | RUN | INIT | MANAGE),
    {"token-file", 0, CLI_TEXT, "FILE", AT(run.host.token_file), 0, 0, SERVE | RUN | INIT | SAMPLE, "DA_TOKEN_FILE", "FILE",
     "file with the Celestia node's token, which needs write permission; reloaded when it changes (default: DA_AUTH_TOKEN)", NULL},
    {"chain-id", 0, CLI_TEXT, "ID", AT(network.chain_id), 0, 0, SERVE | INIT, "DA_CHAIN_ID", NULL,
     "the chain that the node must be on (init: the node's; serve: that of --da-network)\n"
     "For the networks mainnet, mocha and local, `serve` expects celestia, any mocha-N and devnet-1. "
     "Without this option, `init` prints the chain ID that it takes from the node.", NULL},
    {"listen", 0, CLI_READ, "HOST:PORT", 0, 0, 0, SERVE | RUN, NULL, NULL,
     "address of the HTTP server: /bundles, /status, /ready, /metrics\n"
     "Port 0 selects a free one. For `serve`, this option overrides --host and --port.", read_listen},
    {"proxy", 0, CLI_FLAG, NULL, AT(run.proxy), 0, 0, SERVE | RUN, "COORDINATOR_PROXY", NULL,
     "the server is behind a reverse proxy: take the client's address from the end of X-Forwarded-For\n"
     "Do not use it without a proxy, because clients could then choose their address.", NULL},
    {"api-token-file", 0, CLI_TEXT, "FILE", AT(run.api_token_file), 0, 0, SERVE | RUN, NULL, "FILE",
     "a ledger's tokens, one a line: every route but /health, /ready and the days then needs one; a private ledger requires it\n"
     "The file is read again when it changes. See docs/reference/ledger-api.md.", NULL},
    DAEMON_HTTPS_OPTIONS(SERVE | RUN),
    DAEMON_ADMIN_FROM(SERVE),
    {"bundles", 0, CLI_TEXT, "FILE|-", AT(run.bundles), 0, 0, SERVE | RUN, NULL, "FILE",
     "publish the transactions (bundles) in this file, or on standard input", NULL},
    {"once", 0, CLI_FLAG, NULL, AT(once), 0, 0, SERVE | RUN, NULL, NULL,
     "with --bundles: print the status and exit when all of them are in the log", NULL},
    {"batch-events", 0, CLI_SMALL, "N", AT(run.batch_events), 1, 1000000, SERVE | RUN, NULL, NULL,
     "maximum number of submitted events in one batch (10000)", NULL},
    {"batch-bytes", 0, CLI_NUMBER, "N", AT(run.batch_bytes), 1024, 4194304, SERVE | RUN, NULL, NULL,
     "maximum size of a batch's body in bytes (the parameter batch_max)", NULL},
    {"author-rate", 0, CLI_SMALL, "KIB", AT(run.author_rate_kib), 1, 1048576, RUN | SERVE, "DSDN_AUTHOR_RATE", NULL,
     "KiB per second that one account may publish without paying gas, after its first 32 MiB (1)\n"
     "Events that store or delete files count as one sixteenth, and a node's first proofs do "
     "not count.", NULL},
    {"upgrade", 0, CLI_FLAG, NULL, AT(run.upgrade), 0, 0, RUN | SERVE, NULL, NULL,
     "move a network that has no founders, such as a devnet, to protocol 8.0.0, or a ledger to its newest rules; upgrade all programs first\n"
     "A ledger keeps its old rules until its approvers have consented to the module.", NULL},
    {"adopt-references", 0, CLI_FLAG, NULL, AT(run.adopt_references), 0, 0, RUN | SERVE, NULL, NULL,
     "make a ledger of release 0.5.0 or earlier remember references, for good; update all its readers first", NULL},
    {"adopt-approvers", 0, CLI_FLAG, NULL, AT(run.adopt_approvers), 0, 0, RUN | SERVE, NULL, NULL,
     "make a ledger of release 0.5.0 or earlier need consent to new rules, for good; update all its readers first\n"
     "The options --approver, --approvals and --notice say whose, as they do for init.", NULL},
    {"approver", 0, CLI_READS, "PUBLIC_KEY[,...]", 0, 0, 0, INIT | RUN | SERVE, NULL, NULL,
     "a key that approves a ledger's new rules; may be repeated, for up to 64 (the founders, or else a new approver.key beside --key)\n"
     "The sequencer and its standby cannot be approvers.", read_approver},
    {"approvals", 0, CLI_SMALL, "N", AT(network.approvers.named.threshold), 1, DSDN_APPROVERS_MAX, INIT | RUN | SERVE, NULL, NULL,
     "how many of the approvers must approve (a majority)", NULL},
    {"notice", 0, CLI_READ, "DURATION", 0, 0, 0, INIT | RUN | SERVE, NULL, NULL,
     "how long those approvals must stand before they take effect, such as 36h, or 0 (7d)\n"
     "All approvers together can waive it.", read_notice},
    {"standby", 0, CLI_READ, "PUBLIC_KEY|none", 0, 0, 0, RUN | SERVE, NULL, NULL,
     "announce the key that may replace a ledger's sequencer, or withdraw it\n"
     "Without this option, the announcement stays as it is.", read_standby},
    {"take-over", 0, CLI_NUMBER, "EPOCH", AT(run.take_over), 1, UINT32_MAX, RUN | SERVE, NULL, NULL,
     "as a ledger's standby, replace its sequencer; the log output names the epoch\n"
     "The first replacement begins epoch 1. If EPOCH is not the next epoch, the standby signs nothing.", NULL},
    {"preconfirm-alone", 0, CLI_FLAG, NULL, AT(run.preconfirm_alone), 0, 0, RUN | SERVE, NULL, NULL,
     "give preconfirmations although the ledger has no standby; they lapse if this host is lost\n"
     "They do survive a crash. The option has no effect while the log names a standby, and a ledger with a "
     "quorum refuses it.", NULL},
    {"read-only", 0, CLI_FLAG, NULL, AT(run.read_only), 0, 0, RUN, NULL, NULL,
     "follow a ledger as an auditor, and sign each answer of /row and /rows with --key\n"
     "It makes no batch, so a Celestia token for reading is enough. The key must be neither the sequencer's nor "
     "the standby's.", NULL},
    {"rules", 0, CLI_TEXT, "FILE", AT(run.rules), 0, 0, RUN, NULL, "FILE",
     "with --read-only, the changes of the ledger's rules that you accept, with one SHA-256 on each line\n"
     "The file is read again when it changes. After any other change, the server signs nothing.", NULL},
    {"trust-approver", 0, CLI_LIST, "PUBLIC_KEY[,...]", AT(trusted_approvers), 0, 0, RUN, NULL, NULL,
     "with --read-only, also accept the changes that these approvers have consented to", NULL},
    {"take-over-after", 0, CLI_NUMBER, "SECONDS", AT(run.take_over_after_s), 1, 86400, RUN | SERVE, NULL, NULL,
     "as a ledger's standby, replace its sequencer when that has been silent for so long (never)\n"
     "It also replaces one that cannot post, and needs --standby-listen.", NULL},
    {"standby-listen", 0, CLI_TEXT, "HOST:PORT", AT(run.standby_listen), 0, 0, RUN | SERVE, NULL, NULL,
     "as a ledger's standby, take the sequencer's journal here", NULL},
    {"standby-address", 0, CLI_TEXT, "HOST:PORT", AT(run.standby_address), 0, 0, RUN | SERVE, NULL, NULL,
     "as a ledger's sequencer, copy the journal to the standby there, and give preconfirmations\n"
     "See docs/guide/run-a-ledger.md.", NULL},
    {"priority-key", 0, CLI_READS, "PUBLIC_KEY[,...]", 0, 0, 0, RUN | SERVE, "DSDN_PRIORITY_KEY", NULL,
     "a ledger's key that is free of --author-rate and --daily-cost; up to 64 of them share a reserved half of each batch\n"
     "See docs/reference/ledger-pool.md.", read_priority_key},
    {"batch-fuel", 0, CLI_NUMBER, "N", AT(run.batch_fuel), 4000000, 1000000000000, RUN | SERVE, NULL, NULL,
     "fuel after which a ledger's batch is closed (200000000)", NULL},
    {"daily-cost", 0, CLI_READ, "TIA|none", 0, 0, 0, RUN | SERVE, "DSDN_DAILY_COST", NULL,
     "what a ledger's keys without priority may cost on Celestia in a day, up to 10000 (2; none if release 0.3.0 or older created it)\n"
     "Each charge counts against the limit for 24 hours, or up to an hour longer.", read_daily_cost},
    COORDINATOR_BATCH_OPTIONS(AT(run), SERVE | RUN, SERVE | RUN | ESTIMATE, "FALLBACK_TRIGGER_SECS"),
    {"poll", 0, CLI_NUMBER, "MS", AT(run.host.poll_ms), 10, 600000, SERVE | RUN, NULL, NULL,
     "interval between requests for a new block (1000)", NULL},
    {"subscribe", 0, CLI_FLAG, NULL, AT(run.subscribe), 0, 0, SERVE | RUN, NULL, NULL,
     "also listen for new blocks on a WebSocket, to see them sooner", NULL},
    DAEMON_HISTORY_FROM(SERVE | RUN),
    {"fallback", 0, CLI_TEXT, "LAYERS", AT(run.host.fallback), 0, 0, RUN | SERVE, "DSDN_FALLBACK", NULL,
     "layers that certify batches while Celestia is unavailable: quorum:HOST:PORT,... emergency:URL\n"
     "Separate the two layers with a space.", NULL},
    {"warning-latency-ms", 0, CLI_NUMBER, "MS", AT(run.warning_ms), 1, 86400000, RUN | SERVE, "WARNING_LATENCY_MS", NULL,
     "time without a new block after which Celestia's status is a warning (30000; devnet: 5000; Avail: 90000)", NULL},
    {"emergency-trigger-secs", 0, CLI_NUMBER, "S", AT(run.emergency_s), 1, 864000, RUN | SERVE, "EMERGENCY_TRIGGER_SECS",
     NULL, "time without a new block after which the emergency store replaces an unavailable quorum (1800; devnet: 180)", NULL},
    {"health-check-interval-ms", 0, CLI_NUMBER, "MS", AT(run.look_ms), 10, 600000, RUN | SERVE, "HEALTH_CHECK_INTERVAL_MS",
     NULL, "interval between health checks of Celestia (5000; devnet: 1000)", NULL},
    {"drill", 0, CLI_NUMBER, "S", AT(run.drill_s), 1, 31536000, RUN | SERVE, "FALLBACK_DRILL_SECS", NULL,
     "interval between failover tests, which send one batch through the fallback layers when idle (off)", NULL},
    {"trusted-header", 0, CLI_READ, "HEIGHT:HASH", 0, 0, 0, RUN | SERVE, NULL, NULL,
     "a Celestia header of the last seven days, from a source that you trust; needed after a longer downtime\n"
     "Do not take it from the node that it is to check. A new data directory on an older network needs it "
     "too.",
     daemon_read_trusted_header},
    {"trusted-state", 0, CLI_READ, "ROOT:FILE", 0, 0, 0, RUN | SERVE, NULL, NULL,
     "start from this checkpoint or archive, which must have this state root\n"
     "An archive must start at batch 0. The file is used only if it is ahead of the local log. Take the "
     "root from a source that you trust.",
     read_trusted_state},
    {"coordinator", 0, CLI_TEXT, "URLS", AT(run.host.coordinator), 0, 0, RUN | SERVE, "COORDINATOR_OTHERS", NULL,
     "other coordinators, separated by commas, to get a checkpoint from when Celestia has pruned", NULL},
    {"public-da", 0, CLI_TEXT, "URL", AT(run.public_da), 0, 0, RUN | SERVE, "COORDINATOR_PUBLIC_DA", NULL,
     "a Celestia endpoint that needs no token, to publish for `dsdn init` (none)\n"
     "The route /network reports it.", NULL},
    {"repost-fee", 0, CLI_NUMBER, "UTIA", AT(run.repost_fee), 0, 1000000000, RUN | SERVE, "DA_REPOST_FEE", NULL,
     "fees to risk beyond the recent cost, to repost 4 blocks after an unknown outcome instead of 44 (100000)\n"
     "With 0, it always waits 44 blocks, and nothing is paid twice.", NULL},
    {"faucet-key", 0, CLI_TEXT, "FILE", AT(run.faucet_key), 0, 0, RUN | SERVE, NULL, "FILE",
     "run a faucet that gives away the tokens of this secret key (none)\n"
     "Only one coordinator, and no other program, should use the key.", NULL},
    {"faucet-limit", 0, CLI_READ, "TOKENS", 0, 0, 0, RUN | SERVE, NULL, NULL, "the most that one request gets (1000)", read_faucet_limit},
    {"faucet-cooldown", 0, CLI_NUMBER, "S", AT(run.faucet_cooldown_s), 1, 31536000, RUN | SERVE, NULL, NULL,
     "time between two payments to one address (86400)", NULL},
    DAEMON_STATE_DIR(RUN | SERVE),
    DAEMON_FEED(RUN | SERVE),
    {"verbose", 'v', CLI_FLAG, NULL, AT(run.host.verbose), 0, 0, SERVE | RUN, NULL, NULL, "log every batch",
     NULL},
    {"quiet", 'q', CLI_FLAG, NULL, AT(run.host.quiet), 0, 0, SERVE | RUN | INIT | CEREMONY, NULL, NULL, "log errors only", NULL},
    {"log-format", 0, CLI_READ, "text|json", 0, 0, 0, SERVE | RUN, NULL, "text json",
     "format of the log output on standard error (text)", read_log_format},
    DAEMON_PEER_OPTIONS(RUN | SERVE, "COORDINATOR"),
    /* a committee */
    {"committee", 0, CLI_TEXT, "FILE", AT(run.committee), 0, 0, RUN | SERVE | INIT, "COORDINATOR_COMMITTEE", "FILE",
     "the committee file that `ceremony` wrote, if the sequencer is a committee\n"
     "It lists the members and their addresses.", NULL},
    {"share", 0, CLI_TEXT, "FILE", AT(run.share), 0, 0, MEMBER, "COORDINATOR_SHARE", "FILE",
     "this member's encrypted share of the group key; --key is then the member's own key", NULL},
    {"passphrase-file", 0, CLI_TEXT, "FILE", AT(run.passphrase), 0, 0, MEMBER, "COORDINATOR_PASSPHRASE_FILE", "FILE",
     "file with the passphrase that encrypts the share (default: it is encrypted with the member's key)", NULL},
    {"public-url", 0, CLI_TEXT, "URL", AT(run.public_url), 0, 0, RUN | SERVE, "COORDINATOR_PUBLIC_URL", NULL,
     "the URL that GET /peers reports, so that clients can fail over to this member (the address it listens on)\n"
     "If the server listens on all interfaces, the default has the host of --seat.", NULL},
    {"seat", 0, CLI_TEXT, "HOST:PORT", AT(run.seat), 0, 0, MEMBER, "COORDINATOR_SEAT", NULL,
     "address for requests from other members (the one in the committee file); without --share, apply for membership\n"
     "After applying, the coordinator waits to be selected.", NULL},
    {"member", 0, CLI_READS, "KEY@HOST:PORT", 0, 0, 0, CEREMONY, NULL, NULL,
     "a member's public key and address; repeat for each member, including this one\n"
     "The port must be from 1 to 65535.", read_member},
    {"threshold", 0, CLI_NUMBER, "N", AT(threshold), 1, 255, CEREMONY, NULL, NULL,
     "number of members that must sign (more than two thirds; with three members, two is also allowed)", NULL},
    /* a network to try */
    {"network", 0, CLI_READ, "NAME", 0, 0, 0, INIT, NULL, NULL, "name of the network, at most 16 bytes",
     read_network},
    {"private", 0, CLI_FLAG, NULL, AT(network.is_private), 0, 0, INIT, NULL, NULL,
     "encrypt a ledger's rules and batches on Celestia; a ledger needs this or --public\n"
     "It writes reading.key, host-reading.key and api.token beside --key. See docs/guide/private-ledger.md.", NULL},
    {"public", 0, CLI_FLAG, NULL, AT(network.is_public), 0, 0, INIT, NULL, NULL,
     "publish a ledger's rules and events, for anybody to read, for ever", NULL},
    {"config", 0, CLI_TEXT, "FILE", AT(description), 0, 0, INIT, NULL, "FILE",
     "a YAML file with the network's name, validators, parameters, bootstrap nodes and regions\n"
     "See docs/reference/profiles.md.", NULL},
    {"protocol", 0, CLI_READ, "X.Y.Z", 0, 0, 0, INIT, NULL, NULL, "protocol version of the network, 7.0.0 or later (8.0.0)",
     read_protocol},
    {"feature-level", 0, CLI_NUMBER, "N", AT(network.level), 0, 2, INIT, NULL, NULL,
     "0: files only; 1: also accounts and stake; 2: also paid storage and computing (0; with --profile, 2)", NULL},
    {"profile", 0, CLI_TEXT, "NAME", AT(network.profile), 0, 0, INIT, NULL, PROFILE_NAMES,
     "the network's economic parameters and token pools; `profile` lists the names (none)\n"
     "The profiles are mainnet, pilot, computechain, testnet and devnet. Balances and stakes must add up to "
     "the pools.", NULL},
    {"token-usd", 0, CLI_READ, "USD", 0, 0, 0, INIT, NULL, NULL,
     "the token price that a public profile's prices assume (0.05)\n"
     "The profile's fixed prices start at the targets of the USD tariff for this token price.", read_token_usd},
    {"draft", 0, CLI_FLAG, NULL, AT(network.draft), 0, 0, INIT, NULL, NULL,
     "write the draft of a genesis ceremony instead\n"
     "A draft need not use up its pools.", NULL},
    {"no-recovery", 0, CLI_FLAG, NULL, AT(network.no_recovery), 0, 0, INIT | GENESIS, NULL, NULL,
     "accept that one lost key can end the network: add and require no quorum set, further founders or rotation\n"
     "It applies to `init` and `genesis assemble`. Without it, four or more validators of a public profile "
     "become its quorum set, its founders and a rotating committee. The profiles mainnet and computechain "
     "need a quorum set of four members and three founders; with fewer, testnet and pilot only warn.", NULL},
    {"account", 0, CLI_READS, "KEY=TOKENS", 0, 0, 0, INIT, NULL, NULL,
     "an initial balance, or `rest` of a pool, optionally with ,pool=NAME ,vest=SECONDS ,cliff=SECONDS; may be repeated\n"
     "The amount `rest` means all that is left of the pool.", read_account},
    {"faucet", 0, CLI_READ, "KEY[=TOKENS]", 0, 0, 0, INIT, NULL, NULL,
     "the faucet's balance (all that is left)\n"
     "Only a testnet or a devnet has a faucet.", read_faucet},
    {"staked", 0, CLI_READS, "KEY[=TOKENS][,NAME]", 0, 0, 0, INIT, NULL, NULL,
     "a validator and its stake (that of the profile); may be repeated", read_staked},
    {"name", 0, CLI_TEXT, "NAME", AT(name), 0, 0, GENESIS, NULL, NULL,
     "become a validator with this name\n"
     "This is for `genesis sign`, as are --stake and --balance.", NULL},
    {"stake", 0, CLI_READ, "TOKENS", 0, 0, 0, GENESIS, NULL, NULL, "the validator's stake (that of the profile)", read_stake},
    {"balance", 0, CLI_TEXT, "TOKENS", AT(balance), 0, 0, GENESIS, NULL, NULL, "a balance, as in `init --account` (none)", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, GENESIS, NULL, "FILE", "the secret key of the validator or account", NULL},
    GENESIS_PARAMETER_OPTIONS(AT(network), INIT, INIT | GENESIS),
    {"stake", 0, CLI_READ, "TOKENS", 0, 0, 0, INIT, NULL, NULL,
     "with --committee: each member's initial stake as a validator, at level 1 or 2 (that of a public profile, or 0)", read_stake},
    {"founder", 0, CLI_READS, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of a founder, 64 hex digits; repeat for each founder. A majority of them decides (a public profile's validators, or the sequencer; none on a devnet)\n"
     "The founders decide on nodes, parameters and protocol versions. The founders of a ledger are its "
     "approvers, unless --approver names others, and have the rights that its rules give them.",
     read_founder},
    {"validator", 0, CLI_READS, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of a member of the quorum, which certifies batches while Celestia is unavailable; repeat for each member",
     read_validator},
    {"operator", 0, CLI_READS, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of an operator that the network recommends for services; repeat for each", read_operator},
    {"emergency", 0, CLI_READ, "KEY", 0, 0, 0, INIT, NULL, NULL,
     "public key of the emergency store, which certifies batches if the quorum cannot", read_emergency},
    {"seed", 0, CLI_NUMBER, "N", AT(sample.seed), 0, INT64_MAX, SAMPLE, NULL, NULL,
     "random seed; the same seed gives the same transactions", NULL},
    {"events", 0, CLI_NUMBER, "N", AT(sample.events), 1, 100000000, SAMPLE, NULL, NULL, "total number of events", NULL},
    {"shape", 0, CLI_TEXT, "NAME", AT(sample.shape), 0, 0, SAMPLE, NULL, "quiet busy",
     "publish the log of a generated storage network: quiet or busy\n"
     "The shapes are those of `dsdn-replay generate`.", NULL},
    {"per-bundle", 0, CLI_NUMBER, "N", AT(sample.per_bundle), 1, 2000, SAMPLE, NULL, NULL,
     "events per transaction (50)", NULL},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), 0, 0, INIT | SAMPLE | FALLBACK | CEREMONY | GENESIS, NULL, "FILE", "output file",
     NULL},
    {"coordinator-url", 0, CLI_TEXT, "URL", AT(url), 0, 0, MANAGE, "DSDN_COORDINATOR_URL", NULL,
     "URL of the running coordinator (http://127.0.0.1:45831)", NULL},
    /* the primary */
    {"da-rpc-url", 0, CLI_TEXT, "URL", AT(run.host.da), 0, 0, SERVE, "DA_RPC_URL", NULL, "URL of the Celestia node",
     NULL},
    {"da-namespace", 0, CLI_TEXT, "HEX", AT(da_namespace), 0, 0, SERVE, "DA_NAMESPACE", NULL,
     "the namespace of the network: 58 hex digits\n"
     "Write 38 zeros and 20 hex digits of your choice. The placeholders 0000...00 and 0102...29 stand for "
     "the namespace in the genesis; a new network then gets a random one.", NULL},
    {"da-auth-token", 0, CLI_TEXT, "TOKEN", AT(da_token), 0, 0, SERVE, "DA_AUTH_TOKEN", NULL,
     "the Celestia node's token; required on mainnet\n"
     "It is erased from the process's command line.", NULL},
    {"da-network", 0, CLI_TEXT, "NAME", AT(da_network), 0, 0, SERVE, "DA_NETWORK", "mainnet mocha local",
     "mainnet, mocha or local (mainnet)", NULL},
    {"da-timeout-ms", 0, CLI_NUMBER, "MS", AT(da_timeout_ms), 1, 3600000, SERVE, "DA_TIMEOUT_MS", NULL,
     "timeout of a request to the Celestia node (30000)", NULL},
    {"mock-da", 0, CLI_FLAG, NULL, AT(api.mock), 0, 0, SERVE, "USE_MOCK_DA", NULL,
     "run a mock network in this process, without a Celestia node\n"
     "The coordinator itself plays the nodes that are registered by command, and names need not be hex "
     "digits.", NULL},
    /* HTTP */
    {"host", 0, CLI_TEXT, "ADDRESS", AT(host), 0, 0, SERVE, "COORDINATOR_HOST", NULL,
     "address to listen on (127.0.0.1)", NULL},
    {"port", 0, CLI_NUMBER, "PORT", AT(port), 0, 65535, SERVE, "COORDINATOR_PORT", NULL,
     "port to listen on; 0 selects a free one (45831)", NULL},
    /* fallback */
    {"enable-fallback", 0, CLI_FLAG, NULL, AT(api.fallback), 0, 0, SERVE, "ENABLE_FALLBACK", NULL,
     "use a fallback layer to certify batches while Celestia is unavailable\n"
     "The variables of this option, --fallback-da-type, --quorum-validators and --emergency-da-url are "
     "aliases of DSDN_FALLBACK for all programs.", NULL},
    {"fallback-da-type", 0, CLI_TEXT, "TYPE", AT(api.fallback_type), 0, 0, SERVE, "FALLBACK_DA_TYPE",
     "none quorum emergency", "none, quorum or emergency (none)", NULL},
    {"quorum-validators", 0, CLI_TEXT, "LIST", AT(api.quorum_validators), 0, 0, SERVE, "QUORUM_VALIDATORS", NULL,
     "addresses of the validators, separated by commas", NULL},
    {"quorum-threshold", 0, CLI_NUMBER, "PERCENT", AT(run.quorum_threshold), 67, 100, SERVE | RUN | INIT, "QUORUM_THRESHOLD",
     NULL, "share of the validators that must sign a batch, if above the network's threshold; init: that threshold (67)", NULL},
    {"emergency-da-url", 0, CLI_TEXT, "URL", AT(api.emergency_url), 0, 0, SERVE, "EMERGENCY_DA_URL", NULL,
     "URL of the emergency store", NULL},
    {"reconcile-batch-size", 0, CLI_NUMBER, "N", AT(api.reconcile_batch), 1, 100, SERVE, "RECONCILE_BATCH_SIZE",
     NULL,
     "batches per submission to Celestia after an outage (10)\n"
     "At most 64 take effect.", NULL},
    {"reconcile-max-retries", 0, CLI_NUMBER, "N", AT(api.reconcile_retries), 0, 1000, SERVE,
     "RECONCILE_MAX_RETRIES", NULL, "retries of such a submission (3)", NULL},
    {"reconcile-retry-delay-ms", 0, CLI_NUMBER, "MS", AT(api.reconcile_delay_ms), 1, 3600000, SERVE,
     "RECONCILE_RETRY_DELAY_MS", NULL, "delay between these retries (1000)", NULL},
    {"reconcile-parallel", 0, CLI_FLAG, NULL, AT(api.reconcile_parallel), 0, 0, SERVE, "RECONCILE_PARALLEL", NULL,
     "keep four such submissions in flight instead of one", NULL},
    {"log-json", 0, CLI_FLAG, NULL, AT(log_json), 0, 0, SERVE, "LOG_JSON", NULL,
     "write the log output as JSON", NULL},
    /* what commands speak of */
    {"id", 0, CLI_TEXT, "ID", AT(id), 0, 0, NODE, NULL, NULL, "label of the node", NULL},
    {"id", 0, CLI_TEXT, "ID", AT(id), 0, 0, SCHEDULE, NULL, NULL, "name of the workload", NULL},
    {"zone", 0, CLI_TEXT, "ZONE", AT(zone), 0, 0, NODE, NULL, NULL, "the node's failure domain, such as us-east", NULL},
    {"addr", 0, CLI_TEXT, "HOST:PORT", AT(address), 0, 0, NODE, NULL, NULL, "the node's public address", NULL},
    {"capacity-gb", 0, CLI_NUMBER, "GB", AT(capacity_gb), 1, UINT32_MAX, NODE, NULL, NULL,
     "storage that the node offers (100)", NULL},
    {"hash", 0, CLI_TEXT, "HASH", AT(hash), 0, 0, OBJECT | REPLICA, NULL, NULL, "hash of the object", NULL},
    {"size", 0, CLI_NUMBER, "BYTES", AT(size), 0, INT64_MAX, OBJECT, NULL, NULL, "size of the object", NULL},
    {"rf", 0, CLI_NUMBER, "N", AT(copies), 1, 16, OBJECT, NULL, NULL, "placement: number of replicas (3)",
     NULL},
    {"node-id", 0, CLI_TEXT, "ID", AT(node_id), 0, 0, REPLICA, NULL, NULL, "key or label of the node", NULL},
    {"cpu", 0, CLI_NUMBER, "CORES", AT(cpu), 1, 65536, SCHEDULE, NULL, NULL, "cores that the workload needs", NULL},
    {"mem", 0, CLI_NUMBER, "GB", AT(memory_gb), 1, 1 << 24, SCHEDULE, NULL, NULL, "memory that the workload needs", NULL},
    {"disk", 0, CLI_NUMBER, "GB", AT(disk_gb), 1, UINT32_MAX, SCHEDULE, NULL, NULL, "disk space that the workload needs", NULL},
    {"key", 0, CLI_TEXT, "FILE", AT(key), 0, 0, NODE | OBJECT | REPLICA, "DSDN_KEY", "FILE",
     "your secret key, to sign the transaction; required except on a mock network", NULL},
    {"env-file", 0, CLI_ENV, "FILE", 0, 0, 0, SERVE | MANAGE, "DSDN_ENV_FILE", "FILE",
     "file with environment variables (.env.mainnet if it exists, otherwise .env)", NULL},
    {.name = NULL}};
#undef AT

/* ---- commands ---- */

static const struct cli_command commands[] = {
    {"", RUN, 0, 0, "--genesis FILE --key FILE --data DIR --da celestia:URL?namespace=HEX [options]",
     "Follows a network's log on Celestia, and publishes submitted transactions in batches.\n"
     "With a further option of `serve`, such as --env-file, it is the same as `serve`.",
     .run = command_run},
    {"serve", SERVE, 0, 0,
     "serve --genesis FILE --key FILE --data DIR --da URL [options]\nserve --mock-da\nserve --da-rpc-url URL --da-namespace HEX [--da-auth-token TOKEN] [options]",
     "Runs a coordinator with the full HTTP API, which /openapi.json describes.\n"
     "If the data directory has no network, it creates one.",
     .run = command_serve},
    {"node", NODE, 1, 1, "node register --id ID --zone ZONE --addr HOST:PORT [--capacity-gb GB]\nnode list",
     "Registers a storage node, or lists all of them.", .run = command_node},
    {"object", OBJECT, 1, 2,
     "object register --hash HASH --size BYTES\nobject get HASH\nobject placement HASH [--rf N]",
     "Registers an object, shows it with its replicas, or lists the nodes that should store it.",
     .run = command_object},
    {"replica", REPLICA, 1, 1,
     "replica mark-missing --hash HASH --node-id ID\nreplica mark-healed --hash HASH --node-id ID",
     "Reports that a node has lost an object, or has restored it.", .run = command_replica},
    {"schedule", SCHEDULE, 0, 0, "schedule --id ID --cpu CORES --mem GB --disk GB",
     "Prints the best node for a workload.", .run = command_schedule},
    {"health", HEALTH, 0, 0, "health", "Prints the coordinator's health as JSON.", .run = command_health},
    {"ready", READY, 0, 0, "ready",
     "Exits with 0 if the coordinator is ready, otherwise with 1.", .run = command_ready},
    {"fallback", FALLBACK, 1, 1,
     "fallback status\nfallback pending\nfallback reconcile\nfallback consistency\nfallback enter\nfallback leave\nfallback proof -o FILE",
     "Shows the fallback layers and their pending batches, or retries posting these to Celestia. `proof` downloads the\n"
     "proof that Celestia has every batch of the latest outage, for `dsdn-replay outage`. `enter` sends batches to the\n"
     "fallback layers even if Celestia works, until `leave` or a restart.",
     .run = command_fallback},
    {"init", INIT, 0, 0,
     "init --network NAME --key FILE --da celestia:URL?namespace=HEX [--chain-id ID] --output GENESIS",
     "Writes the genesis of a new network that starts at Celestia's newest block.", .run = command_init},
    {"profile", PROFILE, 0, 1, "profile [NAME]", "Lists the genesis profiles, or prints one as JSON.", .run = command_profile},
    {"genesis", GENESIS, 2, CLI_ARGUMENTS_MAX,
     "genesis sign DRAFT --key FILE [--name NAME] [--stake TOKENS] [--balance TOKENS] -o ENTRY\n"
     "genesis assemble DRAFT ENTRY... -o GENESIS\ngenesis verify GENESIS DRAFT ENTRY...",
     "The genesis ceremony: signs an entry for the draft that `init --draft` wrote, makes the genesis from the entries in\n"
     "any order, or checks that a genesis was made from them.",
     .run = command_genesis},
    {"ceremony", CEREMONY, 0, 0,
     "ceremony --key FILE --member KEY@HOST:PORT --member ... [--threshold N] --share FILE --output COMMITTEE",
     "Generates a committee's group key (distributed key generation). Every member runs this on its own machine.",
     .run = command_ceremony},
    {"rotate-key", ROTATE, 1, 1, "rotate-key KEY_FILE --data DIR",
     "Has the coordinator that runs in --data hand the log over to a new key, which `dsdn key KEY_FILE` creates.\n"
     "Run it again if it is interrupted.",
     .run = command_rotate_key},
    {"faults", FAULTS, 1, 16, "faults --genesis FILE JOURNAL...",
     "Lists members of the first committee whose invalid signatures or conflicting batches are recorded in the\n"
     "given journals.",
     .run = command_faults},
    {"sample", SAMPLE, 0, 0, "sample --genesis FILE --events N [--seed N] [--per-bundle N] --output FILE\n"
     "sample --shape NAME --events N [--seed N] --da celestia:URL?namespace=HEX --output GENESIS",
     "Writes signed transactions for testing a network.  With --shape, it creates a network whose keys follow from the seed,\n"
     "and publishes its log on the node, one batch in a block.", .run = command_sample},
    {"estimate", ESTIMATE, 0, 0, "estimate [--gas-price UTIA]", "Estimates what blobs cost on Celestia.",
     .run = command_estimate},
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
        wrong = "--da-network must be mainnet, mocha or local";
    else if (!one_of(c->api.fallback_type, types))
        wrong = "--fallback-da-type must be none, quorum or emergency";
    else if (!c->api.mock && !c->run.host.da)
        wrong = "--da-rpc-url is needed, or --mock-da";
    else if (!c->api.mock && !*c->da_url && !c->da_namespace)
        wrong = "--da-namespace is needed, or --mock-da";
    else if (!c->api.mock && !*c->da_url && !c->da_token && !c->run.host.token_file && strcmp(c->da_network, "mainnet") == 0)
        wrong = "--da-auth-token is needed on mainnet";
    else if (c->run.host.fallback) /* it replaces the options below */
        return DSDN_OK;
    else if (c->api.fallback && strcmp(c->api.fallback_type, "none") == 0)
        wrong = "--enable-fallback needs --fallback-da-type";
    else if (c->api.fallback && strcmp(c->api.fallback_type, "quorum") == 0 && !c->api.quorum_validators)
        wrong = "--fallback-da-type quorum needs --quorum-validators";
    else if (c->api.fallback && strcmp(c->api.fallback_type, "emergency") == 0 && !c->api.emergency_url)
        wrong = "--fallback-da-type emergency needs --emergency-da-url";
    return wrong ? dsdn_fail(error, DSDN_E_USAGE, "%s", wrong) : DSDN_OK;
}

/* The first thing that a command without defaults misses; NULL: none. */
static const char *missing(const struct settings *s, uint64_t command)
{
    const struct coordinator_options *o = &s->run;
    const uint64_t publishes = s->sample.shape ? SAMPLE : 0;
    const struct {
        uint64_t commands;
        bool said;
        const char *name;
    } needs[] = {{INIT, s->network.network || s->description, "--network"},
                 {FAULTS | (SAMPLE ^ publishes), o->host.genesis, "--genesis"},
                 {RUN, o->host.genesis || o->host.peering.join || peering_has_settings(o->host.data), "--genesis"},
                 {RUN | CEREMONY, o->key, "--key"},
                 {INIT, o->key || o->committee, "--key"},
                 {CEREMONY, s->members.members.cnt, "--member"},
                 {CEREMONY, o->share, "--share"},
                 {RUN | ROTATE, o->host.data, "--data"},
                 {RUN | INIT | publishes, o->host.da, "--da"},
                 {INIT, s->network.chain_id || !s->da_is_avail, "--chain-id"},
                 {SAMPLE, s->sample.events, "--events"},
                 {INIT | SAMPLE | CEREMONY, s->output, "-o"},
                 {INIT | publishes, o->ns, "a namespace in --da (celestia:URL?namespace=HEX)"},
                 {RUN, !o->read_only || o->listen, "--listen, with --read-only,"},
                 {RUN | SERVE, !s->once || o->bundles, "--bundles, with --once,"}};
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
    if (o->adopt_approvers) o->approvers = approvers_of(self);
    o->trusted_approvers = ((struct settings *)self)->trusted_approvers.items;
    o->trusted_approver_cnt = ((struct settings *)self)->trusted_approvers.cnt;
    int rc = command->bit == SERVE ? check_serve(self, error) : DSDN_OK;
    if (!rc) rc = cli_load_catalogues(1, error);
    if (!rc) rc = dsdn_typed_keep(&o->host.genesis, DSDN_GENESIS_MAX, error);
    return rc ? rc : dsdn_typed_keep(&o->host.token_file, DSDN_GENESIS_MAX, error); /* each connection reads it */
}

static const struct cli_scope scopes[] = {
    {SERVE, "--fallback-da-type --quorum-validators --quorum-threshold --emergency-da-url --drill", "--enable-fallback --fallback", NULL},
    {SERVE, "--quorum-threshold", "--quorum-validators --fallback", NULL},
    {SERVE, "--enable-fallback --fallback-da-type --quorum-validators --emergency-da-url", NULL, "--fallback"},
    {SERVE, "--da --da-rpc-url --da-network --chain-id --poll --delay", NULL, "--mock-da"},
    {SERVE, "--da-rpc-url", NULL, "--da"},
    {SERVE, "--host --port", NULL, "--listen"},
    {SERVE, "--da-auth-token", NULL, "--token-file"},
    {RUN, "--drill --quorum-threshold", "--fallback", NULL},
    {RUN, "--rules --trust-approver", "--read-only", NULL},
    {RUN, "--standby --standby-address --standby-listen --take-over --take-over-after --preconfirm-alone", NULL, "--read-only"},
    {RUN, "--upgrade --adopt-references --adopt-approvers --trusted-state", NULL, "--read-only"},
    {RUN, "--bundles --once --priority-key --daily-cost --author-rate", NULL, "--read-only"},
    {RUN, "--batch-events --batch-bytes --batch-fuel --delay --idle --gas-price --max-gas-price --repost-fee", NULL, "--read-only"},
    {RUN | SERVE, "--faucet-limit --faucet-cooldown", "--faucet-key", NULL},
    {INIT, "--quorum-threshold", "--validator", NULL},
    {SAMPLE, "--da --token-file", "--shape", NULL},
    {SAMPLE, "--genesis --per-bundle", NULL, "--shape"},
    {INIT, "--protocol --no-recovery", NULL, "--catalogue"},
    {INIT, "--private --public", "--catalogue", NULL},
    {INIT, "--approver --approvals --notice", "--catalogue", NULL},
    {RUN | SERVE, "--approver --approvals --notice", "--adopt-approvers", NULL},
    {INIT, "--stake", "--committee", NULL},
    {INIT, "--key", NULL, "--committee"},
    {GENESIS, "--key --name --stake --balance", "sign", NULL},
    {GENESIS, "--no-recovery", "assemble", NULL},
    {GENESIS, "--output", NULL, "verify"},
    {GENESIS, "--unsafe", "assemble", NULL},
    {NODE, "--id --zone --addr --capacity-gb --key", "register", NULL},
    {OBJECT, "--size --key", "register", NULL},
    {OBJECT, "--rf", "placement", NULL},
    {FALLBACK, "--output", "proof", NULL},
    {.options = NULL}};

static const struct cli_summary overview[] = {
    {"Running a coordinator", NULL},
    {"serve", "Publish transactions in batches, and serve the HTTP API"},
    {"rotate-key", "Hand the log over to a new key"},
    {"Essential options of serve", NULL},
    {"--genesis FILE", "The network's genesis file"},
    {"--key FILE", "The sequencer's secret key"},
    {"--data DIR", "Directory for the log, the pool and the signing record"},
    {"--da URL", "The Celestia node, as celestia:URL?namespace=HEX"},
    {"--token-file FILE", "That node's token, with write permission"},
    {"--env-file FILE", "Read settings from NAME=value lines"},
    {"Opening a network", NULL},
    {"init", "Write the genesis of a new network"},
    {"profile", "List the genesis profiles, or print one"},
    {"genesis", "Sign, assemble or verify a genesis with several parties"},
    {"ceremony", "Generate a committee's group key"},
    {"estimate", "Estimate what blobs cost on Celestia"},
    {"Requests to a running coordinator", NULL},
    {"health, ready", "Print its health; exit with 0 if it is ready"},
    {"fallback", "Show or control the layers that stand in for Celestia"},
    {"node", "Register or list storage nodes"},
    {"object", "Register an object, or show its replicas or placement"},
    {"replica", "Report a lost or restored replica"},
    {"schedule", "Print the best node for a workload"},
    {"Diagnosis and tests", NULL},
    {"faults", "List the committee members whose faults are recorded in journals"},
    {"sample", "Write transactions, or a whole network, for testing"},
    {NULL, NULL}};

const struct cli coordinator_cli = {
    .program = "dsdn-coordinator",
    .version = DSDN_VERSION,
    .catalogue = &dsdn_catalogue,
    .usage = "serve --genesis FILE --key FILE --data DIR --da URL [options]\n"
             "COMMAND [options]",
    .overview = overview,
    .about = "Runs the coordinator of a DSDN network, or sends requests to a running one.",
    .after = "Exit status: 0 success, 1 usage error or not ready, 2 unavailable or not found, 3 rejected,\n"
             "4 corrupt data, 5 interrupted, 6 incomplete.",
    .commands = commands,
    .options = options,
    .scopes = scopes,
    .implied = "serve",
    .finds_env_file = true,
    .prepare = prepare,
};
