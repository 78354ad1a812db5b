/* upgrade.c: outdated networks move to the newest protocol, and a sequencer is dismissed. */
#include "tests/simulator/scenario.h"

#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/events.h"
#include "statemachine/clock.h"

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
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

static int put_in_vain(struct dsdn *client, void *file, struct dsdn_error *error)
{
    SIM_CHECK(action_put(client, file, error) && strstr(error->message, "must upgrade to 7.0.0"), "an upload: %s", error->message);
    return DSDN_OK;
}

/* The daemons run for a while on the outdated network, and then take files. */
static void upgrade_and_store(uint64_t seed, uint32_t version, struct test_file *file)
{
    network_create(seed, (struct network_plan){.version = version, .nodes = 4, .users = 1, .parameters = version > 1 ? "receipt_min=1" : NULL});
    network_start();
    USER_DOES(network.users[0], put_in_vain, file);
    pass(6 * HOUR);
    check_nodes_unharmed();
    SIM_CHECK(dsdn_head(state())->event_count < 100, "a program keeps submitting events that the old protocol refuses");
    network_upgrade();
    pass(HOUR);
    USER_DOES(network.users[0], action_put, file);
    USER_DOES(network.users[0], action_get, file);
}

SCENARIO(upgrade_from_version_2, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 900000};
    upgrade_and_store(seed, 2, &file);
    pass(12 * HOUR);
    SIM_CHECK(!dsdn_head(state())->outage_ms, "an idle network has had an outage");
    celestia.halted = true;
    pass(30 * HOUR); /* longer than liveness_timeout_ms */
    celestia.halted = false;
    pass(DAY);
    SIM_CHECK(dsdn_head(state())->outage_ms > 29 * HOUR, "the fair clock counted the outage");
    USER_DOES(network.users[0], action_get, &file);
    check_nodes_unharmed();
    SIM_CHECK(dsdn_head(state())->event_count < 2000, "a program keeps submitting events that the new protocol refuses");
    network_end();
}

SCENARIO(upgrade_from_version_1, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 300000};
    upgrade_and_store(seed, 1, &file);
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
