/* coordinator_start.c: `dsdn-coordinator init`, what the coordinator refuses to start with, and what it offers to those who join. */
#include "tests/simulator/scenarios/desk.h"

#include "roles/dsdn.h"
#include "products/network/coordinator/entries.h"

#include <stdlib.h>

static struct dsdn_genesis genesis;

static struct machine *machine(void)
{
    return network.coordinator->machine;
}

/* ---- init ---- */

static const struct dsdn_ev_genesis_declared *init(struct genesis_options o)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    SIM_CHECK(!process_run(machine(), desk_write_genesis, &o, &error), "%s", error.message);
    dsdn_genesis_free(&genesis);
    SIM_CHECK(!dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS_FILE, &error), "%s", error.message);
    SIM_CHECK(dsdn_equal32(genesis.hash, network.genesis), "init reported another hash");
    return &genesis.event;
}

static void end_init(void)
{
    dsdn_genesis_free(&genesis);
    memset(&genesis, 0, sizeof genesis);
    network_end();
}

static void add_key(struct genesis_keys *keys, const struct user *u)
{
    memcpy(keys->keys[keys->cnt++], u->key.public_key, 32);
}

static void the_chain_decides_the_kind_of_network(void)
{
    struct genesis_options o = desk_genesis();
    uint64_t time_ms;
    uint8_t hash[32];
    const struct dsdn_ev_genesis_declared *g = init(o);
    celestia_header(g->da_start, &time_ms, hash);
    SIM_CHECK(g->da_start == celestia.height && g->genesis_time == time_ms && dsdn_equal32(g->da_start_hash, hash), "it starts elsewhere");
    SIM_CHECK(g->chain_profile == DSDN_PROFILE_DEVNET && !g->feature_level && !g->founder_m && !g->founder_keys.count, "it is no devnet");
    SIM_CHECK(dsdn_equal32(g->coordinator, network.coordinator->key.public_key) && !g->quorum_threshold_pct, "the signers are wrong");
    SIM_CHECK(dsdn_genesis_parameter(g, DSDN_PARAMETER_fork_window) == 20 && dsdn_genesis_version(g) == o.protocol, "the settings are wrong");
    o.chain_id = "mocha-4";
    g = init(o);
    SIM_CHECK(g->chain_profile == DSDN_PROFILE_TESTNET && dsdn_genesis_parameter(g, DSDN_PARAMETER_fork_window) == 2000, "it is no testnet");
    SIM_CHECK(g->founder_m == 1 && g->founder_keys.count == 1 && dsdn_equal32(g->founder_keys.items, g->coordinator), "the sequencer is no founder");
    o.chain_id = "celestia";
    SIM_CHECK(init(o)->chain_profile == DSDN_PROFILE_MAINNET, "it is no mainnet");
}

static void keys_become_founders_and_validators(void)
{
    static const uint8_t majorities[] = {1, 2, 2, 3};
    struct genesis_options o = desk_genesis();
    o.quorum_threshold = 75;
    for (uint32_t i = 0; i < 4; i++) {
        add_key(&o.founders, network.users[i]);
        add_key(&o.validators, network.users[i]);
        const struct dsdn_ev_genesis_declared *g = init(o);
        SIM_CHECK(g->founder_keys.count == i + 1 && g->founder_m == majorities[i], "%u of %u founders decide", g->founder_m, i + 1);
        SIM_CHECK(g->quorum_members.count == i + 1 && g->validators.count == i + 1 && g->quorum_threshold_pct == 75, "the quorum is wrong");
    }
}

static void refuse_init(struct genesis_options o, const char *reason)
{
    REFUSED(machine(), desk_write_genesis, &o, DSDN_E_USAGE, reason);
}

static void options_must_fit_the_profile(void)
{
    struct genesis_options plain = desk_genesis(), profiled = plain, o;
    profiled.profile = "devnet";
    SIM_CHECK(accounts_add(&profiled.accounts, desk_format("%s=rest", network.coordinator->id)), "cannot add the account");
    o = plain;
    o.draft = true;
    refuse_init(o, "--draft needs --profile");
    o = plain;
    o.faucet = true;
    refuse_init(o, "--faucet needs --profile");
    o = plain;
    o.accounts = profiled.accounts;
    refuse_init(o, "--account needs --feature-level");
    o = plain;
    o.protocol = DSDN_PROTOCOL(6, 0, 0);
    refuse_init(o, "a new network needs protocol 7.0.0");
    o = profiled;
    o.profile = "mainnet";
    o.faucet = true;
    refuse_init(o, "--faucet needs --profile");
    o = profiled;
    o.level = 0;
    refuse_init(o, "--profile needs --feature-level");
    o = profiled;
    o.chain_id = "mocha-4";
    refuse_init(o, "needs --chain-id");
    o = profiled;
    o.faucet = true;
    SIM_CHECK(init(o)->feature_level == 2, "a profile has another feature level");
    o = profiled;
    o.profile = "mainnet";
    refuse_init(o, "needs a quorum set");
    o.no_recovery = true;
    SIM_CHECK(init(o)->chain_profile == DSDN_PROFILE_MAINNET, "the chain overrides the profile");
    accounts_free(&profiled.accounts);
}

static void keys_must_be_public_keys(void)
{
    struct genesis_options o = desk_genesis();
    o.level = 1;
    SIM_CHECK(accounts_add(&o.accounts, desk_format("%064d=400000000", 0)), "cannot add the account");
    refuse_init(o, "--account: 00000000... is not a public key");
    SIM_CHECK(accounts_add_validator(&o.accounts, desk_format("%064d", 0)), "cannot add the validator");
    refuse_init(o, "--staked: 00000000... is not a public key");
    accounts_free(&o.accounts);
}

static void a_draft_has_its_own_hash(void)
{
    struct genesis_options o = desk_genesis();
    struct genesis_draft draft;
    o.profile = "devnet";
    refuse_init(o, "are left");
    o.draft = true;
    SIM_CHECK(!process_run(machine(), desk_write_genesis, &o, NULL) && !genesis_draft_load(&draft, GENESIS_FILE, NULL), "no draft was written");
    SIM_CHECK(dsdn_equal32(draft.hash, network.genesis), "init reported another hash");
    dsdn_genesis_free(&draft.genesis);
}

SCENARIO(init_writes_a_genesis, 1)
{
    network_create(seed, (struct network_plan){.users = 4});
    sim_run(MINUTE + SECOND);
    the_chain_decides_the_kind_of_network();
    keys_become_founders_and_validators();
    options_must_fit_the_profile();
    keys_must_be_public_keys();
    a_draft_has_its_own_hash();
    struct genesis_options o = desk_genesis();
    celestia.down = true;
    REFUSED(machine(), desk_write_genesis, &o, DSDN_E_AGAIN, "");
    end_init();
}

/* ---- starting ---- */

static int run_coordinator(void *options, struct dsdn_error *error)
{
    return coordinator_run(options, error);
}

static void refuse_start(struct coordinator_options o, const char *reason)
{
    const struct process_status *status = process_status(process_start(machine(), run_coordinator, &o));
    SIM_AWAIT(!status->running, MINUTE);
    SIM_CHECK(status->rc == DSDN_E_USAGE && strstr(status->error.message, reason), "expected \"%s\", not: %s", reason, status->error.message);
    SIM_CHECK(!status->leaked, "it leaked %llu bytes after \"%s\"", ULL(status->leaked), reason);
}

SCENARIO(coordinator_checks_its_options, 1)
{
    static const uint8_t other_namespace[DSDN_NAMESPACE_LEN] = {[DSDN_NAMESPACE_LEN - 2] = 1};
    network_create(seed, (struct network_plan){.users = 0});
    struct daemon *c = network.coordinator;
    struct coordinator_options usual = c->options.coordinator, o;
    o = usual;
    o.ns = other_namespace;
    refuse_start(o, "the namespace of --da differs");
    o = usual;
    o.upgrade = true;
    refuse_start(o, "--upgrade is for a network without founders");
    o = usual;
    o.listen = NULL;
    o.faucet_key = c->key_file;
    refuse_start(o, "--faucet-key needs --listen");
    o = usual;
    o.listen = NULL;
    o.host.tls_key = c->key_file;
    refuse_start(o, "need --listen");
    o = usual;
    o.public_url = "http://a.test,http://b.test";
    refuse_start(o, "--public-url must be one URL");
    o = usual;
    o.public_da = "a.test";
    refuse_start(o, "");
    o = usual;
    o.share = c->key_file;
    refuse_start(o, "--share needs --committee");

    c->options.coordinator.ns = network.ns;
    c->options.coordinator.idle_ms = 302400; /* 1,000 batches take half of the week for which Celestia keeps blocks */
    network_start();
    LOGGED(c, "declares a checkpoint only every", 0);
    daemon_stop(c);
    c->options.coordinator.idle_ms++;
    network_start();
    LOGGED(c, "declares a checkpoint only every 84 hours", 1);
    desk_open(c);
    GET(404, "/nodes"); /* only `serve` has it */
    GET(400, "/node/label/health");
    network_end();
}

/* A genesis can call itself a devnet on any chain. */
static bool admits_a_node(uint64_t seed, const char *chain_id)
{
    static const struct coordinator_api mock = {.mock = true, .fallback_type = "none", .reconcile_batch = 10};
    network_create(seed, (struct network_plan){.users = 0});
    struct dsdn_ev_genesis_declared g = *init(desk_genesis());
    struct dsdn_genesis changed;
    g.da_chain_id = (struct dsdn_view){(const uint8_t *)chain_id, strlen(chain_id)};
    SIM_CHECK(!remove(GENESIS_FILE) && !dsdn_genesis_encode(&changed, &g, NULL) && !genesis_save(GENESIS_FILE, &changed, NULL, NULL), "no genesis");
    dsdn_genesis_free(&changed);
    network.coordinator->options.coordinator.api = &mock;
    network_start();
    desk_open(network.coordinator);
    GET(200, "/fallback/status");
    HAS("{'details':{'settings':{'warning_latency_ms':5000,'fallback_trigger_secs':30,'emergency_trigger_secs':180,'health_check_interval_ms':1000}}}");
    POST(202, "/register", "{'id':'a','zone':'z','addr':'a.test:1'}");
    sim_run(MINUTE);
    GET(200, "/nodes");
    HAS("{'summary':{'nodes':1}}");
    bool admitted = desk_number("summary.active");
    end_init();
    return admitted;
}

SCENARIO(only_a_devnet_admits_nodes_by_itself, 1)
{
    SIM_CHECK(admits_a_node(seed, "devnet-1"), "the node was not admitted");
    SIM_CHECK(!admits_a_node(seed, "devnet-2") && !admits_a_node(seed, "devnet-"), "the node was admitted");
}

/* ---- joining ---- */

static void expect_file(const char *path, size_t from, size_t len)
{
    uint8_t *bytes;
    size_t size;
    SIM_CHECK(!dsdn_io_read_file(&dsdn_io_system, path, 1 << 24, &bytes, &size, NULL), "cannot read %s", path);
    if (len > size - from) len = size - from;
    SIM_CHECK(desk.response.len == len && memcmp(desk.response.body, bytes + from, len) == 0, "the response is not that part of %s", path);
    free(bytes);
}

static void download_checkpoint(uint64_t sequence, uint64_t size)
{
    char path[80];
    (void)snprintf(path, sizeof path, "coordinator/data/checkpoints/%012llu.checkpoint", ULL(sequence));
    GET(200, "/checkpoints/%llu", ULL(sequence));
    SIM_CHECK(desk.response.len == size, "the checkpoint has another size");
    expect_file(path, 0, size);
    GET(200, "/checkpoints/%llu?from=10&bytes=20", ULL(sequence));
    expect_file(path, 10, 20);
    GET(200, "/checkpoints/%llu?from=%llu&bytes=20", ULL(sequence), ULL(size - 5));
    expect_file(path, size - 5, 5);
    GET(200, "/checkpoints/%llu?from=%llu", ULL(sequence), ULL(size));
    GET(400, "/checkpoints/%llu?from=%llu", ULL(sequence), ULL(size + 1));
    GET(200, "/checkpoints/%llu/declarations", ULL(sequence));
    expect_file(desk_format("coordinator/data/checkpoints/%012llu.declarations", ULL(sequence)), 0, SIZE_MAX);
    GET(404, "/checkpoints/%llu", ULL(sequence + 1));
    GET(404, "/snapshots/%llu", ULL(sequence + 1));
}

SCENARIO(coordinator_serves_checkpoints, 1)
{
    network_create(seed, (struct network_plan){.validators = 1, .parameters = "attest_every=5 fork_window=2"});
    network.coordinator->options.coordinator.idle_ms = 10000;
    network.coordinator->options.coordinator.public_da = "https://da.test";
    network_start();
    desk_open(network.coordinator);
    GET(200, "/genesis");
    expect_file(GENESIS_FILE, 0, SIZE_MAX);
    GET(200, "/snapshots");
    HAS("{'snapshots':[]}");
    SIM_AWAIT(desk_shows("/snapshots", "{'snapshots':[{'complete':true},{'complete':true}]}"), 10 * MINUTE);
    const uint64_t sequence = desk_number("snapshots.0.sequence"), size = desk_number("snapshots.0.bytes");
    SIM_CHECK(sequence == desk_number("snapshots.1.sequence") + 5, "%s", desk.response.body);
    SIM_CHECK(desk_number("snapshots.0.height") <= celestia.height && desk_number("snapshots.0.time_ms") > SIM_EPOCH_MS, "%s", desk.response.body);
    const char *root = desk_string("snapshots.0.root");
    GET(200, "/snapshots/%llu", ULL(sequence));
    HAS("{'root':'%s','declarations':[{'signer':'sequencer','root':'%s'},{'signer':'%s','root':'%s'}]}", root, root, network.validators[0]->id, root);
    download_checkpoint(sequence, size);

    const struct dsdn_sys_row_head *head = dsdn_head(daemon_state(desk.to));
    const char *header = desk_format("%llu:%s", ULL(head->origin_height), desk_hex(head->origin_hash));
    GET(200, "/network");
    HAS("{'genesis':'%s','public_da':'https://da.test','header':'%s','checkpoints':[{'sequence':'%llu'},{}]}", desk_hex(network.genesis), header,
        ULL(sequence));
    network_end();
}
