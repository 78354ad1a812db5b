/* network.c: the genesis and the daemons. */
#include "tests/simulator/platform/network.h"

#include "log/key_file.h"
#include "log/reading_key.h"
#include "roles/protocol.h"
#include "roles/tables.h"
#include "products/network/coordinator/ceremony.h"
#include "products/network/coordinator/genesis.h"
#include "products/ledger/service/service.h"
#include "tests/simulator/platform/hosts.h"
#include "tests/simulator/platform/private.h"
#include "tests/support/old_genesis.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

enum { ZONES = 6, CAPACITY_GB = 100, RPC_PORT = 45840, HTTP_PORT = 45841 };
#define RPC_LISTEN  "0.0.0.0:45840"
#define HTTP_LISTEN "0.0.0.0:45841"

struct network network;

/* A module that is really loaded would stay for the next scenario. */
WRAP(const struct dsdn_catalogue *, catalogue_loaded, (uint32_t number))
{
    return number ? NULL : network.plan.ledger;
}

static void make_key(const char *path, struct dsdn_sign_key *key)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    SIM_CHECK(!dsdn_key_file_make(path, key, &error), "%s", error.message);
}

/* ---- daemons ---- */

static void name_addresses(struct daemon *d)
{
    (void)snprintf(d->address, sizeof d->address, "%s:%d", d->machine->ip, network.plan.peers ? P2P_PORT : RPC_PORT);
    (void)snprintf(d->url, sizeof d->url, "http://%s:%d", d->machine->ip, HTTP_PORT);
}

void daemon_renumber(struct daemon *d)
{
    machine_renumber(d->machine);
    name_addresses(d);
}

static void set_defaults(struct daemon *d)
{
    const struct host_options host = {.data = d->data,
                                      .genesis = GENESIS_FILE,
                                      .da = CELESTIA_URL,
                                      .coordinator = network.coordinator ? network.coordinator->url : NULL,
                                      .log_format = "text",
                                      .keep_log_days = network.plan.keep_log_days ? network.plan.keep_log_days : KEEP_LOG_UNSET,
                                      .poll_ms = 1000};
    switch (d->kind) {
    case DAEMON_COORDINATOR:
        d->options.coordinator = (struct coordinator_options){
            .host = host, .key = d->key_file, .listen = HTTP_LISTEN, .public_url = d->url, .repost_fee = 100000, .quorum_threshold = 67};
        d->options.host.reading_key = network.plan.is_private ? NETWORK_HOST_KEY : NULL;
        d->options.coordinator.api_token_file = network.plan.is_private ? NETWORK_TOKEN : NULL;
        break;
    case DAEMON_VALIDATOR:
        d->options.validator = (struct validator_options){
            .host = host, .key = d->key_file, .listen = RPC_LISTEN, .http = HTTP_LISTEN, .relay_budget = VALIDATOR_RELAY_BUDGET};
        d->options.validator.host.keep_log_days = KEEP_LOG_UNSET;
        break;
    case DAEMON_NODE:
        d->options.node = (struct node_options){
            .host = host, .listen = RPC_LISTEN, .http = HTTP_LISTEN, .threads = 2, .collect_s = UINT64_MAX, .compute_mb = 512};
        d->options.node.post_budget = NODE_POST_BUDGET;
        break;
    case DAEMON_GATEWAY: d->options.gateway = (struct gateway_options){.host = host, .listen = HTTP_LISTEN, .rate = 100, .memory_mib = 512};
    }
    if (d->kind <= DAEMON_VALIDATOR && (network.plan.validators || network.plan.emergency)) d->options.host.fallback = network.fallback;
}

static int init_node(void *daemon, struct dsdn_error *error)
{
    struct daemon *d = daemon;
    struct node_options o = d->options.node;
    struct node_registration registration;
    char operator[65];
    dsdn_hex_encode(network.operator->key.public_key, 32, operator);
    o.operator_id = operator;
    o.zone = d->zone;
    o.address = d->address;
    o.capacity_gb = CAPACITY_GB;
    o.nonce = 1;
    int rc = node_init(&o, &registration, error);
    return rc ? rc : dsdn_key_file_load(d->key_file, &d->key, error);
}

struct daemon *daemon_new(enum daemon_kind kind, const char *name)
{
    struct daemon *d = sim_alloc(sizeof *d);
    SIM_CHECK(network.daemon_cnt < DAEMONS_MAX, "too many daemons");
    d->kind = kind;
    d->machine = machine_new("%s", name);
    (void)snprintf(d->data, sizeof d->data, "%s/data", d->machine->name);
    (void)snprintf(d->key_file, sizeof d->key_file, "%s/key", kind == DAEMON_NODE ? d->data : d->machine->name);
    (void)snprintf(d->zone, sizeof d->zone, "zone-%u", network.node_cnt % ZONES);
    name_addresses(d);
    set_defaults(d);
    if (kind == DAEMON_NODE)
        SIM_CHECK(!process_run(d->machine, init_node, d, NULL), "cannot initialize %s", name);
    else if (kind != DAEMON_GATEWAY)
        make_key(d->key_file, &d->key);
    dsdn_hex_encode(d->key.public_key, 32, d->id);
    if (network.plan.peers) hosts_add_peer(d);
    return network.daemons[network.daemon_cnt++] = d;
}

static int daemon_main(void *daemon, struct dsdn_error *error)
{
    const struct daemon *d = daemon;
    if (network.plan.ledger) return ledger_run(&d->options.coordinator, error);
    switch (d->kind) {
    case DAEMON_COORDINATOR: return network.plan.peers ? hosts_run(d, error) : coordinator_run(&d->options.coordinator, error);
    case DAEMON_VALIDATOR: return validator_run(&d->options.validator, error);
    case DAEMON_NODE: return node_run(&d->options.node, error);
    default: return gateway_run(&d->options.gateway, error);
    }
}

void daemon_start(struct daemon *d)
{
    SIM_CHECK(!daemon_running(d), "%s is already running", d->machine->name);
    d->process = process_start(d->machine, daemon_main, d);
}

void daemon_kill(struct daemon *d)
{
    if (d->process) process_kill(d->process);
}

void daemon_stop(struct daemon *d)
{
    if (!daemon_running(d)) return;
    const struct process_status *status = process_status(d->process);
    process_terminate(d->process);
    SIM_AWAIT(!status->running, 90 * SECOND); /* systemd's limit */
    SIM_CHECK(!status->rc, "%s failed when it was stopped", d->machine->name);
    SIM_CHECK(!status->leaked, "%s leaked %llu bytes", d->machine->name, (unsigned long long)status->leaked);
}

bool daemon_running(const struct daemon *d)
{
    return d->process && process_status(d->process)->running;
}

struct host *daemon_host(const struct daemon *d)
{
    struct host *host = d->process ? process_status(d->process)->host : NULL;
    return host && host->follower.follow ? host : NULL;
}

bool daemon_live(const struct daemon *d)
{
    return daemon_host(d) && daemon_host(d)->phase == HOST_LIVE && daemon_host(d)->has_state;
}

const struct dsdn_state *daemon_state(const struct daemon *d)
{
    return daemon_host(d) ? host_state(daemon_host(d)) : NULL;
}

struct dsdn_follow_status daemon_log(const struct daemon *d)
{
    struct dsdn_follow_status status = {.next = 0};
    if (daemon_host(d)) dsdn_follow_status(daemon_host(d)->follower.follow, &status);
    return status;
}

struct daemon *node_new(void)
{
    char name[24];
    SIM_CHECK(network.node_cnt < NODES_MAX, "too many nodes");
    (void)snprintf(name, sizeof name, "node-%u", network.node_cnt);
    struct daemon *d = daemon_new(DAEMON_NODE, name);
    daemon_start(d);
    return network.nodes[network.node_cnt++] = d;
}

/* node_init keeps a key that it finds. */
static int replace_key(void *daemon, struct dsdn_error *error)
{
    struct daemon *d = daemon;
    if (mkdir(d->data, 0700) != 0) return dsdn_fail_errno(error, errno, "creating %s", d->data);
    int rc = dsdn_key_file_write(d->key_file, &d->key, error);
    return rc ? rc : init_node(d, error);
}

struct daemon *node_with_key(const struct dsdn_sign_key *key)
{
    struct daemon *d = node_new();
    daemon_kill(d);
    machine_remove(d->machine, "data");
    d->key = *key;
    dsdn_hex_encode(key->public_key, 32, d->id);
    SIM_CHECK(!process_run(d->machine, replace_key, d, NULL), "cannot give %s its key", d->machine->name);
    daemon_start(d);
    return d;
}

struct daemon *node_add(void)
{
    struct daemon *d = node_new();
    SIM_CHECK(!user_run(network.operator, action_register, d, NULL), "cannot register %s", d->machine->name);
    return d;
}

void node_empty_disk(struct daemon *d)
{
    sim_note("%s gets an empty disk", d->machine->name);
    daemon_kill(d);
    disk_forget_writes(d->machine);
    machine_remove(d->machine, "data/chunks");
    SIM_CHECK(!process_run(d->machine, init_node, d, NULL), "cannot create the store of %s", d->machine->name);
}

/* ---- the genesis ---- */

static void on_notice(void *user, enum dsdn_notice_level level, const char *text)
{
    char line[1024];
    (void)snprintf(line, sizeof line, "%-5s client: %s", level == DSDN_NOTICE_WARNING ? "warn" : "info", text);
    output_add(((struct user *)user)->machine, line, strlen(line));
}

static void add_account(struct genesis_options *genesis, const struct dsdn_sign_key *key, const char *tokens)
{
    char account[96];
    dsdn_hex_encode(key->public_key, 32, account);
    (void)snprintf(account + 64, sizeof account - 64, "=%s", tokens);
    SIM_CHECK(accounts_add(&genesis->accounts, account), "too many accounts");
}

static struct user *user_new(struct machine *m, struct genesis_options *genesis)
{
    struct user *u = sim_alloc(sizeof *u);
    char path[48];
    u->machine = m;
    u->options = (struct dsdn_options){.struct_size = sizeof u->options,
                                       .home = m->name,
                                       .genesis_file = GENESIS_FILE,
                                       .coordinator = network.coordinator->url,
                                       .da = CELESTIA_URL,
                                       .notice = on_notice,
                                       .self = u};
    (void)snprintf(path, sizeof path, "%s/key", m->name);
    make_key(path, &u->key);
    if (!network.plan.ledger) add_account(genesis, &u->key, genesis->profile && !network.operator ? "rest" : "1000000");
    return u;
}

static void add_stake(struct genesis_options *genesis, const struct daemon *d, uint64_t units)
{
    char text[96];
    (void)snprintf(text, sizeof text, "%s=%llu", d->id, (unsigned long long)(units / TOKEN));
    SIM_CHECK(accounts_add_validator(&genesis->accounts, text), "too many validators");
}

static void add_validators(struct genesis_options *genesis)
{
    char name[24], *at = network.fallback;
    for (uint32_t i = 0; i < network.plan.validators; i++) {
        (void)snprintf(name, sizeof name, "validator-%u", i);
        const struct daemon *d = network.validators[i] = daemon_new(DAEMON_VALIDATOR, name);
        memcpy(genesis->validators.keys[genesis->validators.cnt++], d->key.public_key, 32);
        if (network.plan.staked_quorum) add_stake(genesis, d, QUORUM_STAKE);
        at += sprintf(at, "%s%s", i ? "," : "quorum:", d->address);
    }
    if (!network.plan.emergency) return;
    network.emergency = daemon_new(DAEMON_VALIDATOR, "emergency");
    memcpy(genesis->emergency.keys[genesis->emergency.cnt++], network.emergency->key.public_key, 32);
    (void)sprintf(at, "%semergency:%s/witness", network.plan.validators ? " " : "", network.emergency->url);
}

static void add_reporters(struct genesis_options *genesis)
{
    char text[96];
    for (uint32_t i = 0; i < network.plan.reporters; i++) {
        (void)snprintf(text, sizeof text, "reporter-%u", i);
        const struct daemon *d = network.reporters[i] = daemon_new(DAEMON_VALIDATOR, text);
        add_stake(genesis, d, 50000 * TOKEN);
    }
}

static int generate_share(void *daemon, struct dsdn_error *error)
{
    const struct daemon *d = daemon;
    uint16_t threshold = (uint16_t)((2 * network.plan.committee + 2) / 3);
    const struct ceremony_options o = {.key = d->key_file, .share = d->share_file, .output = d->committee_file, .threshold = threshold};
    struct roster *roster = calloc(1, sizeof *roster);
    char member[100];
    uint32_t index;
    for (uint32_t i = 0; i < network.plan.committee; i++) {
        (void)snprintf(member, sizeof member, "%s@%s", network.members[i]->id, network.members[i]->address);
        SIM_CHECK(roster && roster_add(roster, member), "cannot add %s to the committee", member);
    }
    int rc = ceremony_run(&o, roster, &index, error);
    free(roster);
    return rc;
}

static void add_committee(struct genesis_options *genesis)
{
    const struct process_status *ceremonies[COMMITTEE_MAX];
    char name[24];
    for (uint32_t i = 0; i < network.plan.committee; i++) {
        (void)snprintf(name, sizeof name, "member-%u", i);
        struct daemon *d = network.members[i] = i ? daemon_new(DAEMON_COORDINATOR, name) : network.coordinator;
        (void)snprintf(d->share_file, sizeof d->share_file, "%s/share", d->machine->name);
        (void)snprintf(d->committee_file, sizeof d->committee_file, "%s/committee.json", d->machine->name);
        d->options.host.coordinator = NULL;
        d->options.coordinator.share = d->share_file;
        d->options.coordinator.committee = genesis->committee = d->committee_file;
        genesis->key = NULL;
        if (network.plan.staked) add_account(genesis, &d->key, "1000000");
        ceremonies[i] = process_status(process_start(d->machine, generate_share, d));
    }
    for (uint32_t i = 0; i < network.plan.committee; i++) {
        SIM_AWAIT(!ceremonies[i]->running, 10 * MINUTE);
        SIM_CHECK(!ceremonies[i]->rc, "the key ceremony failed");
    }
}

static void add_parameters(struct genesis_options *genesis)
{
    char list[PLAN_PARAMETERS_CAP], *rest = list;
    /* Scenarios without a profile compute with the protocol's default prices. */
    const char *prices = genesis->profile || network.plan.ledger ? "" : "row_fee=10000 row_deposit=0";
    (void)snprintf(list, sizeof list, "%s %s", prices, network.plan.parameters ? network.plan.parameters : "");
    for (const char *word; (word = strsep(&rest, " "));)
        SIM_CHECK(!*word || parameters_add(&genesis->parameters, word), "\"%s\" is not a parameter with a valid value", word);
}

static int write_genesis(void *options, struct dsdn_error *error)
{
    struct genesis_created created;
    int rc = genesis_create(options, &created, error);
    if (rc) return rc;
    memcpy(network.genesis, created.hash, 32);
    if (protocol_of(network.plan.version) == DSDN_PROTOCOL_NEWEST) return DSDN_OK;
    return old_genesis_rewrite(GENESIS_FILE, (uint16_t)network.plan.version, network.genesis, error);
}

void network_create(uint64_t seed, struct network_plan plan)
{
    sim_begin_at(seed, SIM_EPOCH_MS - plan.early_ms);
    SIM_CHECK(plan.validators <= VALIDATORS_MAX && plan.reporters <= REPORTERS_MAX && plan.users <= USERS_MAX &&
                  plan.committee <= COMMITTEE_MAX,
              "the plan is too large");
    network = (struct network){.plan = plan};
    memcpy(network.ns + DSDN_NAMESPACE_LEN - 10, "dsdn-simul", 10);
    sim.many_providers = plan.peers;
    if (plan.peers || plan.ledger) celestia_use_proofs(network.ns);
    network.coordinator = daemon_new(DAEMON_COORDINATOR, plan.peers ? "member-0" : "coordinator");
    struct genesis_options genesis = {.output = GENESIS_FILE,
                                      .network = "simulated",
                                      .profile = plan.profile,
                                      .protocol = DSDN_PROTOCOL_NEWEST,
                                      .is_private = plan.is_private,
                                      .is_public = plan.ledger && !plan.is_private,
                                      .no_recovery = !plan.recovery,
                                      .level = plan.ledger ? 0 : plan.version == 1 ? 1 : 2,
                                      .da = CELESTIA_URL,
                                      .chain_id = "celestia",
                                      .unsafe = true, /* scenarios shorten periods */
                                      .ns = network.ns,
                                      .key = network.coordinator->key_file,
                                      .stake = plan.staked ? 50000 * TOKEN : 0,
                                      .quorum_threshold = 67};
    add_validators(&genesis);
    add_reporters(&genesis);
    add_committee(&genesis);
    add_parameters(&genesis);
    network.operator= user_new(machine_new("operator"), &genesis);
    for (uint32_t i = 0; i < plan.users; i++) network.users[i] = user_new(machine_new("user-%u", i), &genesis);
    for (uint32_t i = 0; i < plan.founders; i++) memcpy(genesis.founders.keys[genesis.founders.cnt++], network.users[i]->key.public_key, 32);
    if (plan.gateway) network.gateway = daemon_new(DAEMON_GATEWAY, "gateway");
    SIM_CHECK(!process_run(network.coordinator->machine, write_genesis, &genesis, NULL), "cannot create the genesis");
    accounts_free(&genesis.accounts);
}

/* ---- the whole network ---- */

void network_make_hosts(void)
{
    char name[24];
    SIM_CHECK(!*network.fallback, "the network already has a fallback layer");
    for (uint32_t i = 0; i < network.plan.committee; i++) {
        (void)snprintf(name, sizeof name, "validator-%u", i);
        struct daemon *c = network.members[i], *v = network.validators[i] = daemon_new(DAEMON_VALIDATOR, name);
        v->options.validator.key = c->key_file;
        v->options.host.coordinator = c->url;
        v->options.host.fallback = c->options.host.fallback = network.fallback;
        (void)sprintf(strchr(network.fallback, 0), "%s%s", i ? "," : "quorum:", v->address);
        (void)sprintf(strchr(network.coordinators, 0), "%s%s", i ? "," : "", c->url);
    }
    for (uint32_t i = 0; i < network.plan.users; i++) network.users[i]->options.coordinator = network.coordinators;
    network.operator->options.coordinator = network.coordinators;
}

bool network_is_placed(void)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    for (uint32_t row = 0; row < s->tables[dsdn_TABLE_node].row_end; row++)
        if (dsdn_node_at(s, row)->unplaced) return false;
    return true;
}

void network_start(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (!daemon_running(network.daemons[i])) daemon_start(network.daemons[i]);
    SIM_AWAIT(daemon_live(network.coordinator), MINUTE);
    while (network.node_cnt < network.plan.nodes) node_add();
    for (uint32_t i = 0; i < network.daemon_cnt; i++) SIM_AWAIT(daemon_live(network.daemons[i]), MINUTE);
    SIM_AWAIT(network_is_placed(), 5 * MINUTE);
}

/* A running daemon that is not live, or has applied fewer batches than another. */
static const struct daemon *straggler(void)
{
    uint64_t newest = 0;
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (daemon_log(network.daemons[i]).next > newest) newest = daemon_log(network.daemons[i]).next;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        if (daemon_running(d) && (!daemon_live(d) || daemon_log(d).next < newest)) return d;
    }
    return NULL;
}

uint64_t network_check_roots(uint8_t root[32])
{
    const struct daemon *first = NULL, *late;
    struct dsdn_roots expected = {.state = {0}}, roots;
    for (uint64_t begun_ms = sim.now_ms; (late = straggler()); sim_run(SECOND / 4))
        SIM_CHECK(sim.now_ms - begun_ms < HOUR, "%s does not catch up", late->machine->name);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        if (!daemon_running(d)) continue;
        current = d->process; /* the engine allocates */
        int rc = dsdn_engine_root(dsdn_follow_engine(daemon_host(d)->follower.follow), 1, &roots, NULL);
        current = NULL;
        SIM_CHECK(!rc, "cannot compute the root of %s", d->machine->name);
        SIM_CHECK(!first || dsdn_equal32(roots.state, expected.state), "%s and %s have different states after %llu batches",
                  first->machine->name, d->machine->name, (unsigned long long)daemon_log(d).next);
        first = d;
        expected = roots;
    }
    if (root) memcpy(root, expected.state, 32);
    return first ? daemon_log(first).next : 0;
}

void network_end(void)
{
    network_check_roots(NULL);
    sim_end();
    for (uint32_t i = 0; i < network.daemon_cnt; i++) free(network.daemons[i]);
    for (uint32_t i = 0; i < network.plan.users; i++) free(network.users[i]);
    free(network.operator);
    network.plan.ledger = NULL;
    dsdn_reading_key_use(NULL);
}
