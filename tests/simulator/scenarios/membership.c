/* membership.c: the hosts and keys of a public network are lost, stolen and replaced, and the remedies are
 * those of docs/reference/key-replacement.md.  The periods are mainnet's. */
#include "tests/simulator/scenarios/desk.h"

#include "client/agent.h"
#include "client/wallet/hosts.h"
#include "log/key_file.h"
#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "roles/duty/queries.h"
#include "services/host/agreement.h"
#include "sinks/join/signers.h"

enum { HOSTS = 4, FOUNDERS = 3, NEWCOMERS = 9 };
#define DELEGATION (10000000 * TOKEN)

static struct {
    struct daemon *observer;
    uint32_t used_keys; /* of users, who become validators */
    struct test_file last_file;
} net;

static const struct dsdn_state *state(void)
{
    return daemon_state(net.observer);
}

static const uint8_t *key_of(uint32_t host)
{
    return network.members[host]->key.public_key;
}

/* ---- what people do ---- */

struct submitted {
    uint16_t event;
    const void *fields;
};

static int action_submit(struct dsdn *client, void *argument, struct dsdn_error *error)
{
    const struct submitted *s = argument;
    int rc = agent_begin(client, AGENT_UPKEEP, error);
    return rc ? rc : agent_end(client, agent_do(client, s->event, s->fields, error));
}

#define SUBMITS(user, name, ...)                                                                             \
    USER_DOES(user, action_submit,                                                                           \
              (&(struct submitted){dsdn_EVENT_##name, &(struct dsdn_ev_##name){__VA_ARGS__}}))

static struct user *new_staker(uint64_t tokens)
{
    struct user *u = network.users[net.used_keys++];
    SUBMITS(u, stake_deposited, .staker = u->key.public_key, .beneficiary = u->key.public_key,
            .role = DSDN_NODE_ROLE_VALIDATOR, .amount.units = tokens * TOKEN);
    return u;
}

static int action_pay(struct dsdn *client, void *to, struct dsdn_error *error)
{
    uint64_t fee;
    return dsdn_transfer_tokens(client, ((struct user *)to)->key.public_key, TOKEN + sim.now_ms, &fee, error);
}

static void within_a_minute(struct dsdn *client, const char *what, user_action *action, void *argument)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t begun_ms = sim.now_ms;
    SIM_CHECK(!action(client, argument, &error), "%s failed: %s", what, error.message);
    SIM_CHECK(sim.now_ms - begun_ms < MINUTE, "%s took %llu ms", what, ULL(sim.now_ms - begun_ms));
}

static int action_work(struct dsdn *client, void *end_ms, struct dsdn_error *error)
{
    (void)error;
    while (sim.now_ms < *(const uint64_t *)end_ms) {
        within_a_minute(client, "a payment", action_pay, network.operator);
        if (!network.node_cnt) continue;
        if (net.last_file.size) within_a_minute(client, "a read", action_get, &net.last_file);
        net.last_file =
            (struct test_file){.name = "file", .seed = sim.now_ms, .size = 5000, .in_bucket = true};
        within_a_minute(client, "a write to a bucket", action_put, &net.last_file);
    }
    return DSDN_OK;
}

static void work_until(uint64_t end_ms)
{
    USER_DOES(network.users[0], action_work, &end_ms);
}

/* ---- hosts ---- */

static void start_host(uint32_t host)
{
    daemon_start(network.members[host]);
    daemon_start(network.validators[host]);
}

static void give_key(struct daemon *coordinator, const struct dsdn_sign_key *key)
{
    coordinator->key = *key;
    coordinator->options.coordinator.seat = coordinator->address;
    coordinator->options.coordinator.share = coordinator->options.coordinator.committee = NULL;
    machine_remove(coordinator->machine, "key");
    SIM_CHECK(!dsdn_key_file_write(coordinator->key_file, key, NULL), "cannot write a key");
}

static void destroy_host(uint32_t host)
{
    struct machine *both[] = {network.members[host]->machine, network.validators[host]->machine};
    sim_note("host %u is destroyed", host);
    for (int i = 0; i < 2; i++) {
        machine_lose_power(both[i]);
        machine_remove(both[i], "data");
    }
}

static void restore_host(uint32_t host)
{
    const struct dsdn_sign_key backup = network.members[host]->key;
    give_key(network.members[host], &backup);
    start_host(host);
}

/* The new host gets the name of the old one. */
static void replace_host(uint32_t host)
{
    const struct dsdn_sign_key old = network.members[host]->key;
    give_key(network.members[host], &new_staker(55000)->key);
    start_host(host);
    SUBMITS(network.operator, delegated, .validator = key_of(host), .amount.units = DELEGATION);
    SUBMITS(network.operator, undelegated, .validator = old.public_key, .amount.units = UINT64_MAX);
}

static void create_network(uint64_t seed, uint32_t nodes, uint32_t version)
{
    network_create(seed, (struct network_plan){
                             .profile = "mainnet",
                             .recovery = true,
                             .committee = HOSTS,
                             .version = version,
                             .users = FOUNDERS + NEWCOMERS + 1,
                             .founders = FOUNDERS,
                             .nodes = nodes,
                             .gateway = true,
                             .parameters = version ? "max_validators=4 validator_epoch_ms=300000" : NULL});
    memset(&net, 0, sizeof net);
    net.used_keys = FOUNDERS;
    net.observer = network.gateway;
    network_make_hosts();
}

static void open_network(uint64_t seed, uint32_t nodes, uint32_t version)
{
    create_network(seed, nodes, version);
    network_start();
    for (uint32_t i = 0; i < HOSTS; i++)
        SUBMITS(network.operator, delegated, .validator = key_of(i), .amount.units = DELEGATION);
    SIM_AWAIT(dsdn_head(state())->authority_epoch == 1, 70 * MINUTE);
}

/* ---- checks ---- */

static bool hosts_are_the_quorum_set(void)
{
    const struct dsdn_table *t = &state()->tables[dsdn_sys_TABLE_quorum_member];
    uint32_t found = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        for (uint32_t i = 0; i < HOSTS && dsdn_table_live(t, row); i++)
            found += dsdn_equal32(dsdn_sys_quorum_member_at(state(), row)->member, key_of(i));
    return found == HOSTS && t->live_cnt == HOSTS;
}

static void check_membership(void)
{
    SIM_CHECK(hosts_are_the_quorum_set(), "the quorum set has other members");
    for (uint32_t i = 0; i < HOSTS; i++) {
        SIM_CHECK(dsdn_validator_active(state(), key_of(i)), "host %u is not active", i);
        SIM_CHECK(dsdn_committee_seated(state(), dsdn_head(state())->authority_epoch, key_of(i)),
                  "host %u has no seat", i);
        desk_open(network.members[i]);
        GET(200, "/ready");
        GET(200, "/metrics");
        METRIC("members_seats", HOSTS);
        METRIC("members_spare", 1);
    }
}

static void founders_change_a_parameter(void)
{
    const struct dsdn_sign_key *author = &network.users[1]->key, *second = &network.users[2]->key;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_param_changed];
    uint64_t nonce = agreement_nonce(state(), author->public_key);
    uint8_t approval[96] = {0}, payload[256], digest[32];
    uint32_t len;
    const struct dsdn_ev_param_changed e = {.key = {(const uint8_t *)"attest_every", 12},
                                            .old_value = DSDN_SETTING(state(), attest_every),
                                            .new_value = 4321,
                                            .effective = celestia.height + 20,
                                            .approvals = {approval, 1, sizeof approval}};
    memcpy(approval, second->public_key, 32);
    SIM_CHECK(!dsdn_event_encode(desc, 1, &e, payload, sizeof payload, &len, NULL) &&
                  !dsdn_embedded_message(desc, 1, "approvals", network.genesis, author->public_key, nonce,
                                         payload, len, digest, NULL),
              "cannot encode the change");
    dsdn_sign(second, digest, approval + 32);
    const struct desk_bundle bundle = desk_sign(author, nonce, 0, dsdn_EVENT_param_changed, &e);
    desk_open(network.members[0]);
    POST_BYTES(202, "/bundles", desk_view(&bundle));
    SIM_AWAIT(DSDN_SETTING(state(), attest_every) == e.new_value, 5 * MINUTE);
}

/* A new follower that has only the genesis and Celestia comes to the same state. */
static void replay_from_celestia(void)
{
    struct daemon *auditor = daemon_new(DAEMON_GATEWAY, "auditor");
    auditor->options.host.coordinator = NULL;
    daemon_start(auditor);
    network_check_roots(NULL);
    SIM_CHECK(daemon_live(auditor), "the replay has failed");
}

static void run(struct machine *m, process_main *command, void *argument)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    SIM_CHECK(!process_run(m, command, argument, &error), "%s", error.message);
}

/* ---- lost keys ---- */

SCENARIO(membership_outlives_its_first_hosts, 1)
{
    open_network(seed, 3, 0);
    USER_DOES(network.operator, action_pay, network.users[net.used_keys]); /* for the fees */
    new_staker(1000000);
    for (uint64_t host = 0, begun_ms = sim.now_ms; host < HOSTS; host++) {
        destroy_host((uint32_t)host);
        work_until(sim.now_ms + MINUTE);
        replace_host((uint32_t)host);
        work_until(begun_ms + (host + 1) * 30 * MINUTE);
        check_membership();
    }
    founders_change_a_parameter();
    replay_from_celestia();
    network_end();
}

/* The strongest of them stays until it has the lost member's seat. */
SCENARIO(membership_ignores_silent_newcomers, 1)
{
    struct daemon *newcomers[NEWCOMERS];
    open_network(seed, 3, 0);
    for (uint32_t i = 0; i < NEWCOMERS; i++) {
        newcomers[i] = daemon_new(DAEMON_COORDINATOR, desk_format("newcomer-%u", i));
        give_key(newcomers[i], &new_staker(i ? 111000 : 112000)->key);
        daemon_start(newcomers[i]);
    }
    work_until(sim.now_ms + 7 * MINUTE);
    desk_open(newcomers[0]);
    GET(200, "/ready"); /* it has never had a seat, and so has no lock to wait for */
    for (uint32_t i = 1; i < NEWCOMERS; i++) machine_lose_power(newcomers[i]->machine);
    check_membership();

    destroy_host(1);
    work_until(sim.now_ms + 13 * MINUTE);
    SIM_CHECK(dsdn_committee_seated(state(), 2, newcomers[0]->key.public_key), "the standby has no seat");
    machine_lose_power(newcomers[0]->machine);
    replace_host(1);
    work_until(sim.now_ms + 25 * MINUTE);
    check_membership();
    SIM_CHECK(dsdn_head(state())->quorum_set == 1, "a newcomer was in the quorum set");
    network_end();
}

/* The share is lost with its host, and then discarded because it was stolen. */
SCENARIO(membership_renews_a_share, 1)
{
    open_network(seed, 0, 0);
    destroy_host(2);
    restore_host(2);
    work_until(sim.now_ms + MINUTE);
    desk_open(network.members[0]);
    GET(200, "/metrics");
    METRIC("members_spare", 0);
    SIM_AWAIT(dsdn_head(state())->authority_epoch == 2, 10 * MINUTE);
    sim_run(MINUTE);
    check_membership();

    for (int theft = 0; theft < 2; theft++) {
        const struct dsdn_sys_row_head before = *dsdn_head(state());
        daemon_stop(network.members[3]);
        machine_remove(network.members[3]->machine, "data/keyring.journal");
        daemon_start(network.members[3]);
        if (theft) sim_run((uint64_t)DSDN_SETTING(state(), ceremony_ms) * 3 / 2);
        SIM_CHECK(dsdn_head(state())->authority_epoch == before.authority_epoch,
                  "one member can have ceremonies repeated at will");
        SIM_AWAIT(!dsdn_equal32(dsdn_head(state())->authority, before.authority), 20 * MINUTE);
    }
    destroy_host(0);
    work_until(sim.now_ms + MINUTE);
    network_end();
}

static int agree(void *options, struct dsdn_error *error)
{
    return validator_agree(options, error);
}

static int take_over(void *options, struct dsdn_error *error)
{
    uint64_t sequence, height;
    return validator_take_over(options, &sequence, &height, error);
}

SCENARIO(membership_restores_two_hosts, 1)
{
    struct validator_options command;
    open_network(seed, 0, 0);
    for (uint32_t i = 0; i < 2; i++) destroy_host(i);
    sim_run(10 * MINUTE);
    for (uint32_t i = 0; i < 2; i++) restore_host(i);
    struct daemon *heir = daemon_new(DAEMON_COORDINATOR, "heir");
    heir->options.host.fallback = network.fallback;
    daemon_start(heir);
    for (uint32_t i = 0; i < HOSTS; i++) {
        command = network.validators[i]->options.validator;
        command.authority = heir->id;
        run(network.validators[i]->machine, agree, &command);
    }
    sim_run(5 * MINUTE);
    desk_open(network.members[3]);
    GET(503, "/ready");
    HAS("{'reason':{'code':'MEMBERS_AWAY','advice':'~takeover'}}");
    sim_set_idle(10 * SECOND);
    sim_run(6 * HOUR);
    sim_set_idle(SECOND);
    run(network.validators[HOSTS - 1]->machine, take_over, &command);
    SIM_AWAIT(dsdn_head(state())->authority_epoch == 3, 20 * MINUTE);
    daemon_stop(heir);
    work_until(sim.now_ms + MINUTE);
    check_membership();
    replay_from_celestia();
    network_end();
}

/* ---- a spare ---- */

/* Before the others start, because here they have a list of the quorum's addresses. */
static void make_spare_host(void)
{
    struct daemon *c = network.members[HOSTS] = daemon_new(DAEMON_COORDINATOR, "spare");
    struct daemon *v = network.validators[HOSTS] = daemon_new(DAEMON_VALIDATOR, "spare-validator");
    give_key(c, &network.users[net.used_keys]->key);
    v->options.validator.key = c->key_file;
    v->options.host.coordinator = c->url;
    v->options.host.fallback = c->options.host.fallback = network.fallback;
    stpcpy(stpcpy(strchr(network.fallback, 0), ","), v->address);
}

/* A light client needs the votes of over two thirds of the signers' weight. */
static void check_roots_can_be_signed(void)
{
    struct dsdn_signers signers;
    uint64_t all = 0, live = 0;
    SIM_CHECK(!dsdn_signers_of(state(), &signers, NULL), "out of memory");
    for (const struct dsdn_weighted_key *k = signers.validators; k < signers.validators + signers.cnt; k++) {
        all += k->weight;
        for (uint32_t i = 0; i <= HOSTS; i++)
            if (daemon_live(network.validators[i]) && dsdn_equal32(k->key, key_of(i))) live += k->weight;
    }
    dsdn_signers_free(&signers);
    SIM_CHECK(3 * live > 2 * all, "the running hosts cannot sign a root");
}

static void check_fallback_works(void)
{
    celestia.halted = true;
    sim_run(2 * MINUTE);
    const uint64_t before = daemon_log(network.members[HOSTS]).next;
    SIM_AWAIT(daemon_log(network.members[HOSTS]).next > before + 2, 15 * MINUTE);
    celestia.halted = false;
    sim_run(10 * MINUTE);
}

SCENARIO(membership_with_a_spare_survives_two_losses, 1)
{
    create_network(seed, 0, 0);
    make_spare_host();
    network_start();
    for (uint32_t i = 0; i < HOSTS; i++)
        SUBMITS(network.operator, delegated, .validator = key_of(i), .amount.units = DELEGATION);
    sim_run(15 * MINUTE);
    new_staker(55000);
    uint64_t power = hosts_spare_power(state(), &(struct host_wishes){.host_cnt = 0}, DELEGATION);
    SUBMITS(network.operator, delegated, .validator = key_of(HOSTS), .amount.units = power);
    sim_run(30 * MINUTE);
    check_membership();

    const uint64_t lost_ms = sim.now_ms;
    destroy_host(1);
    SIM_AWAIT(dsdn_committee_seated(state(), dsdn_head(state())->authority_epoch, key_of(HOSTS)),
              15 * MINUTE);
    sim_set_idle(10 * SECOND);
    SIM_AWAIT(hosts_in_quorum(state(), key_of(HOSTS)), 5 * HOUR);
    SIM_CHECK(dsdn_validator_jailed(state(), key_of(1)), "the lost host is not in jail");
    sim_set_idle(30 * SECOND);
    sim_run(lost_ms + 24 * HOUR - sim.now_ms);
    sim_set_idle(SECOND);
    sim_run(MINUTE);

    destroy_host(2);
    work_until(sim.now_ms + 2 * MINUTE);
    check_roots_can_be_signed();
    check_fallback_works();
    work_until(sim.now_ms + MINUTE);
    network_end();
}

/* ---- stolen keys ---- */

/* The thief keeps the key's validator reporting. */
SCENARIO(membership_expels_a_stolen_key, 1)
{
    open_network(seed, 0, 0);
    struct daemon *thief = daemon_new(DAEMON_VALIDATOR, "thief");
    const struct dsdn_sign_key stolen = network.members[1]->key;
    machine_remove(thief->machine, "key");
    sim_copy(network.members[1]->key_file, thief->key_file);
    daemon_start(thief);
    destroy_host(1);
    replace_host(1);
    work_until(sim.now_ms + 25 * MINUTE);
    check_membership();
    SIM_CHECK(!dsdn_validator_active(state(), stolen.public_key), "the thief still has power");
    network_end();
}

/* Posts a batch with the certificate of all hosts but one. */
static void post_certified(uint64_t sequence, uint32_t absent)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_header header = {.sequence = sequence, .time_ms = sim.now_ms};
    uint8_t blob[1024] = "DSDC", signatures[HOSTS][64], hash[32], digest[32];
    const uint8_t *given[HOSTS] = {NULL};
    struct dsdn_view batch;
    memcpy(header.genesis, network.genesis, 32);
    memcpy(header.publisher, key_of(0), 32);
    SIM_CHECK(!dsdn_batch_builder_finish(builder, &header, &network.members[0]->key, &batch, NULL),
              "no batch");
    dsdn_batch_hash(batch.bytes, hash);
    dsdn_certificate_message(network.genesis, 0, sequence, hash, digest);
    for (uint32_t i = 0; i < HOSTS; i++) {
        uint32_t position = 0;
        for (uint32_t k = 0; k < HOSTS; k++) position += memcmp(key_of(k), key_of(i), 32) < 0;
        dsdn_sign(&network.members[i]->key, digest, signatures[i]);
        if (i != absent) given[position] = signatures[i];
    }
    size_t len = 4 + dsdn_certificate_encode(0, given, HOSTS, blob + 4, sizeof blob - 4);
    memcpy(blob + len, batch.bytes, batch.len);
    celestia_post(network.ns, (struct dsdn_view){blob, len + batch.len});
    dsdn_batch_builder_free(builder);
}

SCENARIO(validators_report_two_certificates, 1)
{
    create_network(seed, 0, 0);
    network_start();
    for (uint32_t i = 0; i < 3; i++) {
        sim_run(MINUTE);
        SIM_CHECK(!state()->tables[dsdn_TABLE_evidence].live_cnt,
                  "somebody is punished for two sequence numbers");
        post_certified(i % 2, i);
    }
    sim_run(2 * MINUTE);
    for (uint32_t i = 0; i < HOSTS; i++)
        SIM_CHECK(dsdn_validator_closed(state(), key_of(i)) == i % 2, "host %u is misjudged", i);
    network_end();
}

/* ---- a network that began with protocol 6, whose operators chose the quorum set ---- */

SCENARIO(membership_of_an_old_network_moves_when_told, 1)
{
    open_network(seed, 0, 6);
    destroy_host(0);
    replace_host(0);
    SIM_AWAIT(dsdn_validator_active(state(), key_of(0)), 3 * HOUR);
    SIM_AWAIT(dsdn_sys_validator_at(state(), dsdn_sys_validator_find(state(), key_of(0)))->stake > DELEGATION,
              2 * HOUR);
    for (uint32_t i = HOSTS; i--;) { /* the entrant is the last to agree */
        sim_run(6 * MINUTE);
        SIM_CHECK(!dsdn_head(state())->quorum_set, "the set has changed without host %u", i);
        daemon_stop(network.validators[i]);
        SIM_CHECK(validator_read_quorum_set(&network.validators[i]->options.validator, "follow"),
                  "no such mode");
        daemon_start(network.validators[i]);
    }
    SIM_AWAIT(hosts_are_the_quorum_set(), 6 * MINUTE);
    network_end();
}
