/* lazy_repair.c: outages, stalled transfers and deleted files with the parameters of a new public network. */
#include "tests/simulator/scenario.h"

#include "log/batch.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

static struct test_file file;
static uint64_t event_bytes; /* of the batches that are not empty */

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static uint32_t object_row(void)
{
    return dsdn_query_object(state(), network.users[0]->key.public_key, file.object);
}

static uint32_t chunk_row(void)
{
    return dsdn_query_chunk(state(), object_row(), dsdn_object_at(state(), object_row())->chunk_count - 1);
}
static const struct dsdn_row_chunk *chunk(void)
{
    return dsdn_chunk_at(state(), chunk_row());
}

static struct daemon *daemon_of(uint32_t node)
{
    struct daemon **d = network.nodes;
    while (dsdn_node_find(state(), (*d)->key.public_key) != node) d++;
    return *d;
}

static struct daemon *holder(uint32_t i)
{
    return daemon_of(chunk()->holders[i]);
}

static bool is_active(const struct daemon *d)
{
    return dsdn_node_at(state(), dsdn_node_find(state(), d->key.public_key))->status == DSDN_NODE_ACTIVE;
}

static void start_with_file(uint64_t seed, struct network_plan plan, uint64_t size, uint32_t copies)
{
    file = (struct test_file){.name = "file", .seed = seed, .size = size, .copies = copies};
    plan.users = 1;
    network_create(seed, plan);
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    SIM_AWAIT(chunk()->live_cnt == copies, 5 * MINUTE);
}

/* The coordinator acts only on recent probes, so it needs its usual ticks for a quarantine or a release. */
static void pass_quietly(uint64_t ms)
{
    sim_run(10 * MINUTE);
    sim_set_idle(5 * MINUTE);
    sim_run(ms - 10 * MINUTE);
    sim_set_idle(SECOND);
}

static void restart_coordinator(void)
{
    daemon_kill(network.coordinator);
    daemon_start(network.coordinator);
    SIM_AWAIT(daemon_live(network.coordinator), 10 * MINUTE);
}

static void count_bytes(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt,
                        struct celestia_fate *fate)
{
    (void)from, (void)fate;
    for (uint32_t i = 0; i < cnt; i++)
        if (blobs[i].len > DSDN_BATCH_FIXED_LEN) event_bytes += blobs[i].len;
}

/* The count includes the heartbeats of all nodes. */
SCENARIO(lazy_night, 1)
{
    start_with_file(seed, (struct network_plan){.nodes = 4, .profile = "mainnet"}, 5000, 3);
    struct daemon *d = holder(0);
    event_bytes = 0;
    celestia.on_post = count_bytes;
    machine_lose_power(d->machine);
    pass_quietly(8 * HOUR);
    SIM_CHECK(!is_active(d) && !chunk()->suspects_cnt, "the node should be out, and keep its replica");
    daemon_start(d);
    SIM_AWAIT(is_active(d), 10 * MINUTE);
    sim_run(10 * MINUTE);
    sim_note("the night took %llu bytes", (unsigned long long)event_bytes);
    SIM_CHECK(event_bytes < 10000 && holder(0) == d, "the night took %llu bytes",
              (unsigned long long)event_bytes);
    network_end();
}

/* Even seeds have a committee. */
SCENARIO(lazy_endangered, 2)
{
    start_with_file(seed, (struct network_plan){.nodes = 6, .committee = seed % 2 ? 0 : 4}, 5000, 3);
    struct daemon *last = holder(2);
    machine_lose_power(holder(0)->machine);
    machine_lose_power(holder(1)->machine);
    sim_run(30 * MINUTE);
    restart_coordinator();
    SIM_AWAIT(chunk()->suspects_cnt == 2 && chunk()->live_cnt == 3, 50 * MINUTE);
    machine_lose_power(last->machine);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

SCENARIO(lazy_minutes_a_day, 1)
{
    start_with_file(seed, (struct network_plan){.nodes = 4}, 5000, 3);
    struct daemon *d = holder(0);
    for (int day = 1; day <= 4; day++) {
        machine_lose_power(d->machine);
        pass_quietly(19 * HOUR);
        restart_coordinator();
        daemon_start(d);
        sim_run(10 * MINUTE);
        SIM_CHECK(is_active(d) == (day < 4), "its status is wrong on day %d", day);
    }
    SIM_CHECK(machine_logged(network.coordinator->machine, "72 hours in 30 days"),
              "the coordinator does not say why");
    pass_quietly(4 * HOUR);
    SIM_CHECK(!is_active(d), "it was readmitted before leave_end");
    SIM_AWAIT(is_active(d), 2 * HOUR);
    network_end();
}

static uint32_t target, leaves_left;

/* The ordinal of the target's assignment, or 0. */
static uint64_t assignment(void)
{
    uint32_t row = dsdn_query_replica(state(), chunk_row(), target);
    return row == DSDN_NO_ROW ? 0 : dsdn_replica_at(state(), row)->assigned_ordinal;
}

static void ration_leaves(const struct machine *to, struct outgoing *response)
{
    if (to == network.coordinator->machine || response->body.len < DSDN_LEAF_BYTES) return;
    response->withheld = !leaves_left || to != daemon_of(target)->machine;
    if (!response->withheld) leaves_left--;
}

/* Both nodes pass their probes, but leaves get through only once, after three minutes. */
SCENARIO(lazy_stalled_transfer, 1)
{
    start_with_file(seed, (struct network_plan){.nodes = 4, .parameters = "leave_ms=300000"}, 65 << 20, 2);
    SIM_CHECK(chunk()->size > DSDN_CHUNK_MAX, "the chunk is small");
    leaves_left = 0;
    struct machine *source = holder(1)->machine;
    source->on_response = ration_leaves;
    machine_lose_power(holder(0)->machine);
    SIM_AWAIT(chunk()->holders_cnt > chunk()->live_cnt, 20 * MINUTE);
    target = chunk()->holders[chunk()->holders_cnt - 1];
    uint64_t first = assignment();
    sim_run(3 * MINUTE);
    leaves_left = 20;
    sim_run(9 * MINUTE + 30 * SECOND);
    SIM_CHECK(assignment() == first, "the assignment ended although it made progress");
    SIM_AWAIT(assignment() != first, 6 * MINUTE); /* it would expire after 20 minutes */
    source->on_response = NULL;
    SIM_AWAIT(chunk()->live_cnt == 2, 10 * MINUTE);
    network_end();
}

SCENARIO(lazy_erasure, 1)
{
    start_with_file(seed, (struct network_plan){.nodes = 1, .profile = "mainnet"}, 5000, 1);
    USER_DOES(network.users[0], action_delete, &file);
    pass_quietly(7 * DAY - HOUR);
    SIM_CHECK(object_row() != DSDN_NO_ROW, "the row was erased early");
    restart_coordinator();
    SIM_AWAIT(object_row() == DSDN_NO_ROW, 2 * HOUR);
    SIM_CHECK(!dsdn_lease_at(state(), dsdn_lease_find(state(), network.users[0]->key.public_key))->deposits,
              "a deposit is left");
    network_end();
}

SCENARIO(lazy_repair_is_advised_after_an_upgrade, 1)
{
    network_create(seed, (struct network_plan){.version = 5, .profile = "mainnet", .parameters = "leave_ms=1200000"});
    network_start();
    const struct machine *m = network.coordinator->machine;
    SIM_CHECK(!machine_logged(m, "is still"), "the advice came early");
    network_upgrade();
    sim_run(MINUTE);
    SIM_CHECK(machine_logged(m, "leave_ms is still 1200000") == 1 &&
                  machine_logged(m, "subsidy_cap_bps is still 0") == 1,
              "no advice");
    network_end();
}
