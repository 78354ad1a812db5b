/* upgrade.c: running networks move to protocol 3.0.0, and its rules about the sequencer. */
#include "tests/simulator/scenario.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/events.h"
#include "roles/receipts/queries.h"
#include "statemachine/clock.h"

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint64_t receipts_paid(void)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_earning];
    uint64_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        if (dsdn_table_live(t, row)) cnt += dsdn_earning_at(state(), row)->receipts;
    return cnt;
}

static uint32_t receipts_unclaimed(void)
{
    const struct dsdn_table *t = &state()->tables[dsdn_TABLE_receipt];
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < t->row_end; row++)
        cnt += dsdn_table_live(t, row) && dsdn_receipt_at(state(), row)->state <= DSDN_RECEIPT_READY;
    return cnt;
}

static void check_nodes_unharmed(void)
{
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        const uint8_t *id = network.nodes[i]->key.public_key;
        const struct dsdn_row_node *node = dsdn_node_at(state(), dsdn_node_find(state(), id));
        uint64_t stake = dsdn_stake_of(state(), id, network.operator->key.public_key, DSDN_NODE_ROLE_STORAGE);
        SIM_CHECK(node->status == DSDN_NODE_ACTIVE && stake == NODE_STAKE, "node %u has status %u and %llu units of stake", i,
                  node->status, (unsigned long long)stake);
    }
    const struct dsdn_table *chunks = &state()->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++)
        SIM_CHECK(!dsdn_table_live(chunks, row) || dsdn_chunk_at(state(), row)->live_cnt == 3, "a chunk lacks replicas");
    SIM_CHECK(dsdn_supply_sound(state()), "the supply does not add up");
}

static void pass(uint64_t ms)
{
    sim_set_idle(4 * MINUTE);
    sim_run(ms);
    sim_set_idle(SECOND);
}

/* The nodes are down from the moment when one has a receipt until 3.0.0 is active, so that the receipt is open then. */
SCENARIO(upgrade_from_version_2, 1)
{
    struct test_file old = {.name = "old", .seed = seed, .size = 900000}, new = {.name = "new", .seed = seed + 1, .size = 300000};
    network_create(seed, (struct network_plan){.version = 2, .nodes = 4, .users = 1, .parameters = "receipt_min=1 rent_look_ms=3600000"});
    network_start();
    USER_DOES(network.users[0], action_put, &old);
    sim_set_idle(MINUTE);
    for (uint64_t begun_ms = sim.now_ms; !receipts_unclaimed(); sim_run(3 * SECOND))
        SIM_CHECK(sim.now_ms - begun_ms < DAY, "no node collects its rent");
    for (uint32_t i = 0; i < network.node_cnt; i++) daemon_kill(network.nodes[i]);
    sim_set_idle(SECOND);
    network_schedule_upgrade(state(), protocol_of(3), celestia.height + 10);
    SIM_AWAIT(dsdn_state_v3(state()), 5 * MINUTE);
    SIM_CHECK(receipts_unclaimed(), "no receipt is open at the activation");
    uint64_t paid = receipts_paid() + receipts_unclaimed();
    network_start();
    SIM_AWAIT(receipts_paid() >= paid, HOUR);
    USER_DOES(network.users[0], action_get, &old);
    USER_DOES(network.users[0], action_put, &new);

    pass(12 * HOUR);
    SIM_CHECK(!dsdn_head(state())->outage_ms, "an idle network has had an outage");
    celestia.halted = true;
    pass(30 * HOUR); /* longer than liveness_timeout_ms */
    celestia.halted = false;
    pass(DAY);
    SIM_CHECK(dsdn_head(state())->outage_ms > 29 * HOUR, "the fair clock counted the outage");
    USER_DOES(network.users[0], action_get, &old);
    USER_DOES(network.users[0], action_get, &new);
    check_nodes_unharmed();
    SIM_CHECK(dsdn_head(state())->event_count < 2000, "a program keeps submitting events that 3.0.0 refuses");
    network_end();
}

SCENARIO(upgrade_from_version_1, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 300000};
    network_create(seed, (struct network_plan){.version = 1, .nodes = 4, .users = 1});
    network_start();
    network_schedule_upgrade(state(), protocol_of(3), celestia.height + 10);
    SIM_AWAIT(dsdn_state_v3(state()), 5 * MINUTE);
    pass(HOUR);
    USER_DOES(network.users[0], action_put, &file);
    USER_DOES(network.users[0], action_get, &file);
    check_nodes_unharmed();
    network_end();
}

/* ---- dismissal ---- */

static struct daemon *heir;

static int agree(void *daemon, struct dsdn_error *error)
{
    struct validator_options o = ((struct daemon *)daemon)->options.validator;
    o.authority = heir->id;
    return validator_agree(&o, error);
}

static int dismiss(void *machine, struct dsdn_error *error)
{
    struct validator_options o = {.host = network.validators[0]->options.host, .authority = heir->id};
    uint64_t epoch, height;
    o.host.data = ((struct machine *)machine)->name;
    return validator_dismiss(&o, &epoch, &height, error);
}

/* No stake backs this committee.  It never stops publishing, so only a dismissal can replace it. */
SCENARIO(dismissal, 2)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    network_create(seed,
                   (struct network_plan){.committee = 3, .validators = 3, .parameters = "origin_lag_max=20"});
    heir = daemon_new(DAEMON_COORDINATOR, "heir");
    struct machine *desk = machine_new("desk");
    network_start();
    sim_run(5 * MINUTE);
    struct response r = http_get(desk, network.validators[0], "/metrics");
    SIM_CHECK(strstr(r.body, "dsdn_sequencer_overdue 1") && strstr(r.body, "dsdn_sequencer_resigned_seats 3"), "%s", r.body);

    SIM_CHECK(!process_run(network.validators[0]->machine, agree, network.validators[0], NULL), "agree failed");
    int rc = process_run(desk, dismiss, desk, &error);
    SIM_CHECK(rc == DSDN_E_INCOMPLETE && strstr(error.message, "has not agreed"), "one operator was enough: %s", error.message);
    for (uint32_t i = 1; i < 3; i++)
        SIM_CHECK(!process_run(network.validators[i]->machine, agree, network.validators[i], NULL), "agree failed");
    SIM_CHECK(!process_run(desk, dismiss, desk, &error), "dismiss failed: %s", error.message);

    uint64_t next = daemon_log(heir).next;
    SIM_AWAIT(daemon_log(heir).next > next + 3, 10 * MINUTE);
    const struct dsdn_state *s = daemon_state(heir);
    SIM_CHECK(dsdn_equal32(dsdn_head(s)->authority, heir->key.public_key) && dsdn_head(s)->committee_epoch == 1, "the heir does not publish");
    SIM_CHECK(!dsdn_sequencer_overdue(s, dsdn_head(s)->time_ms), "the heir is overdue");
    network_end();
}
