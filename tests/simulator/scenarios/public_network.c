/* public_network.c: the network of docs/reference/manual-setup.md loses hosts.  All parameters are mainnet's. */
#include "tests/simulator/scenarios/desk.h"

#include "client/agent.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "roles/tables.h"

enum { HOSTS = 4 };

static struct daemon *validators[HOSTS + 1]; /* each with the key of network.members[i] */
static struct daemon *survivor;

static void add_validator(uint32_t host)
{
    struct daemon *v = validators[host] = daemon_new(DAEMON_VALIDATOR, desk_format("validator-%u", host));
    v->options.validator.key = network.members[host]->key_file;
    v->options.host.coordinator = network.members[host]->url;
}

static void open_network(uint64_t seed, uint32_t nodes)
{
    network_create(seed, (struct network_plan){.profile = "mainnet", .recovery = true, .committee = HOSTS, .users = 2, .nodes = nodes});
    for (uint32_t i = 0; i < HOSTS; i++) add_validator(i);
    network_start();
}

static void lose_host(uint32_t host)
{
    machine_lose_power(network.members[host]->machine);
    machine_lose_power(validators[host]->machine);
}

static void restart_host(uint32_t host)
{
    daemon_start(network.members[host]);
    daemon_start(validators[host]);
}

static uint64_t metric(struct daemon *d, const char *name)
{
    desk_open(d);
    GET(200, "/metrics");
    return desk_metric(name);
}

static uint64_t epoch(void)
{
    return dsdn_head(daemon_state(survivor))->authority_epoch;
}

static int action_pay(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    uint64_t fee;
    (void)unused;
    return dsdn_transfer_tokens(client, network.operator->key.public_key, sim.now_ms, &fee, error);
}

static void pay_and_upload(void)
{
    struct test_file file = {.seed = sim.now_ms, .size = 5000};
    (void)snprintf(file.name, sizeof file.name, "file-%llu", ULL(sim.now_ms));
    for (int upload = 0; upload < 2; upload++) {
        uint64_t begun_ms = sim.now_ms;
        USER_DOES(network.users[0], upload ? action_put : action_pay, &file);
        SIM_CHECK(sim.now_ms - begun_ms < MINUTE, "%s took %llu ms", upload ? "an upload" : "a payment", ULL(sim.now_ms - begun_ms));
    }
    USER_DOES(network.users[0], action_get, &file);
}

SCENARIO(public_network_loses_any_host, 1)
{
    open_network(seed, 3);
    pay_and_upload();
    for (uint32_t lost = 0; lost < HOSTS; lost++) {
        survivor = network.members[(lost + 1) % HOSTS];
        SIM_CHECK(metric(survivor, "members_spare") == 1, "a member is missing");
        lose_host(lost);
        pay_and_upload();
        SIM_CHECK(metric(survivor, "members_spare") == 0, "the loss is not noticed");
        METRIC("quorum_set_members", HOSTS);
        METRIC("quorum_set_inactive", 0);
        restart_host(lost);
        sim_run(20 * SECOND);
    }

    lose_host(0);
    lose_host(1);
    sim_run(90 * SECOND);
    desk_open(validators[2]);
    GET(503, "/ready");
    HAS("{'reason':{'code':'LOG_STALLED'}}");
    restart_host(0);
    sim_run(70 * SECOND);
    GET(200, "/ready");
    network_end();
}

static int action_keep_paying(struct dsdn *client, void *done, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !*(const bool *)done) rc = action_pay(client, NULL, error);
    return rc;
}

/* A member's turn begins with transactions that are due, and its last probes of the nodes are too old to assign a chunk. */
SCENARIO(busy_committee_places_chunks, 1)
{
    enum { PAYERS = 4, UPLOADS = 6 };
    struct process *payers[PAYERS];
    bool done = false;
    network_create(seed, (struct network_plan){.committee = 7, .users = PAYERS + 1, .nodes = 4});
    network_start();
    for (uint32_t i = 0; i < PAYERS; i++) {
        payers[i] = user_start(network.users[i + 1], action_keep_paying, &done);
        sim_run(4 * SECOND);
    }
    for (int i = 0; i < UPLOADS; i++) {
        uint64_t begun_ms = sim.now_ms;
        USER_DOES(network.users[0], action_put, (&(struct test_file){.name = "file", .seed = begun_ms, .size = 5000}));
        SIM_CHECK(sim.now_ms - begun_ms < 33 * SECOND, "an upload took %llu ms", ULL(sim.now_ms - begun_ms));
    }
    done = true;
    for (uint32_t i = 0; i < PAYERS; i++) SIM_AWAIT(!process_status(payers[i])->running, MINUTE);
    network_end();
}

/* Some of the payments become due just before a turn ends. */
SCENARIO(committee_does_not_pause_between_turns, 1)
{
    network_create(seed, (struct network_plan){.committee = HOSTS, .users = 1});
    network_start();
    for (int i = 0; i < 100; i++) {
        sim_run(sim_between(1, 5 * SECOND));
        uint64_t begun_ms = sim.now_ms;
        USER_DOES(network.users[0], action_pay, NULL);
        SIM_CHECK(sim.now_ms - begun_ms < 15 * SECOND, "payment %d took %llu ms", i, ULL(sim.now_ms - begun_ms));
    }
    network_end();
}

SCENARIO(validator_tells_an_idle_log_from_a_stalled_one, 1)
{
    network_create(seed, (struct network_plan){.validators = 2});
    network.coordinator->options.coordinator.idle_ms = 5 * MINUTE;
    network.validators[1]->options.host.coordinator = NULL;
    network_start();
    desk_open(network.validators[0]);
    for (int minutes = 0; minutes < 11; minutes++) {
        sim_run(MINUTE);
        GET(200, "/ready");
    }
    desk_open(network.validators[1]);
    for (int minutes = 0; minutes < 5; minutes++) { /* it has seen the pause between two batches by now */
        sim_run(MINUTE);
        GET(200, "/ready");
    }
    desk_open(network.validators[0]);
    daemon_kill(network.coordinator);
    sim_run(90 * SECOND);
    GET(503, "/ready");
    HAS("{'reason':{'code':'LOG_STALLED','message':'~no coordinator is ready'}}");
    sim_run(5 * MINUTE);
    desk_open(network.validators[1]);
    GET(503, "/ready");
    HAS("{'reason':{'code':'LOG_STALLED','message':'~even an idle sequencer'}}");
    network_end();
}

static int action_stake(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    const uint8_t *key = network.users[1]->key.public_key;
    const struct dsdn_ev_stake_deposited e = {.staker = key, .beneficiary = key, .role = DSDN_NODE_ROLE_VALIDATOR, .amount.units = 55000 * TOKEN};
    (void)unused;
    int rc = agent_begin(client, AGENT_WRITES, error);
    return rc ? rc : agent_end(client, agent_do(client, dsdn_EVENT_stake_deposited, &e, error));
}

/* The second user becomes a validator. */
static void add_host(void)
{
    struct daemon *c = network.members[HOSTS] = daemon_new(DAEMON_COORDINATOR, "newcomer");
    (void)snprintf(c->key_file, sizeof c->key_file, "%s/key", network.users[1]->machine->name);
    c->options.coordinator.seat = c->address;
    c->options.host.coordinator = network.users[1]->options.coordinator = survivor->url;
    add_validator(HOSTS);
    restart_host(HOSTS);
    USER_DOES(network.users[1], action_stake, NULL);
}

static void work_until_next_epoch(void)
{
    for (uint64_t first = epoch(), begun_ms = sim.now_ms; epoch() == first; pay_and_upload()) {
        SIM_CHECK(sim.now_ms - begun_ms < 8 * HOUR, "epoch %llu does not end", ULL(first));
        sim_run(20 * MINUTE);
    }
}

SCENARIO(public_network_replaces_a_host, 1)
{
    uint32_t lost = (uint32_t)(seed - 1) % HOSTS;
    open_network(seed, 3);
    survivor = network.members[(lost + 1) % HOSTS];
    work_until_next_epoch();
    SIM_CHECK(sim.now_ms < 70 * MINUTE && metric(survivor, "members_seats") == HOSTS, "the first drawn committee is late or too small");

    lose_host(lost);
    pay_and_upload();
    work_until_next_epoch();
    SIM_CHECK(metric(survivor, "quorum_set_inactive") == 1, "the lost validator is not jailed, or others are");
    METRIC("members_seats", HOSTS - 1);

    add_host();
    work_until_next_epoch();
    SIM_CHECK(metric(survivor, "members_spare") == 1, "the new validator has no seat");
    lose_host((lost + 2) % HOSTS);
    pay_and_upload();
    network_end();
}

/* A committee of the other three would stop with any one of them. */
SCENARIO(public_network_waits_for_a_fourth_member, 1)
{
    open_network(seed, 0);
    survivor = network.members[0];
    SIM_AWAIT(epoch() == 1, HOUR);
    sim_run(6 * HOUR - 5 * MINUTE);
    lose_host(1);
    sim_run(HOUR);
    restart_host(1);
    SIM_AWAIT(epoch() == 2, HOUR);
    SIM_CHECK(metric(survivor, "members_seats") == HOSTS, "the committee has shrunk");
    network_end();
}

struct nonces {
    uint32_t cnt, repeated;
    struct {
        uint8_t author[32];
        uint64_t nonce;
    } used[1024];
};

static void note_nonce(void *self, const struct dsdn_bundle *b, const struct dsdn_frame *event)
{
    struct nonces *n = self;
    if (event->payload - b->events > 8) return; /* not the first event of its transaction */
    for (uint32_t i = 0; i < n->cnt; i++) n->repeated += n->used[i].nonce == b->nonce && dsdn_equal32(n->used[i].author, b->author);
    SIM_CHECK(n->cnt < sizeof n->used / sizeof *n->used, "too many transactions");
    memcpy(n->used[n->cnt].author, b->author, 32);
    n->used[n->cnt++].nonce = b->nonce;
}

/* The coordinator registers and deals while its validator reports, and neither knows the other's transactions. */
SCENARIO(two_daemons_share_a_key, 2)
{
    struct nonces nonces = {.cnt = 0};
    open_network(seed, 0);
    survivor = network.coordinator;
    SIM_AWAIT(epoch() == 1, 70 * MINUTE);
    sim_run(MINUTE);
    desk_walk_log(survivor, note_nonce, &nonces);
    SIM_CHECK(nonces.cnt >= 3 * HOSTS && !nonces.repeated, "%u of %u transactions have a used nonce", nonces.repeated, nonces.cnt);
    network_end();
}
