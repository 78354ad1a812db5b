/* procedures.c: the view of the network, and the procedures of docs/reference/node-disks.md, with the parameters of mainnet. */
#include "tests/simulator/scenario.h"

#include "client/operator/operator.h"
#include "client/operator/survey.h"
#include "roles/duties/handover.h"
#include "roles/storage/copies.h"
#include "products/storage/node/procedures.h"
#include "tests/simulator/platform/sickness.h"

enum { SEEN_MAX = 16, CODED_BYTES = 1100000 /* a smaller file is copied into each piece */ };

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static const struct dsdn_row_node *row_of(const struct daemon *d)
{
    return dsdn_node_at(state(), dsdn_node_find(state(), d->key.public_key));
}

static struct test_file files[4];

static void start_with_files(uint64_t seed, struct network_plan plan)
{
    network_create(seed, plan);
    network_start();
    for (uint32_t i = 0; i < sizeof files / sizeof *files; i++) {
        files[i] = (struct test_file){.name = {(char)('a' + i)}, .seed = seed + i, .size = i == 1 ? CODED_BYTES : 9000, .data = i % 2 * 2, .parity = i % 2};
        USER_DOES(network.users[0], action_put, &files[i]);
    }
}

static void read_files(void)
{
    for (uint32_t i = 0; i < sizeof files / sizeof *files; i++) USER_DOES(network.users[0], action_get, &files[i]);
}

/* ---- the view ---- */

static struct network_view seen;

static int action_view(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    static struct network_member members[SEEN_MAX];
    (void)unused;
    int rc = agent_begin(client, AGENT_READS, error);
    if (rc) return rc;
    rc = client_survey(client, NULL, &seen, error);
    if (!rc) rc = network_view_total(&seen, follower_state(&client->follower), error);
    memcpy(members, seen.members, seen.cnt * sizeof *members);
    network_view_close(&seen);
    seen.members = members;
    return agent_end(client, rc);
}

static const struct network_member *seen_node(const struct daemon *d)
{
    return network_view_find(&seen, MEMBER_NODE, d->key.public_key);
}

SCENARIO(procedures_view, 1)
{
    start_with_files(seed, (struct network_plan){.nodes = 3, .users = 1, .validators = 4});
    USER_DOES(network.users[0], action_view, NULL);
    SIM_CHECK(seen.is_current && seen.health[MEMBER_NODE][HEALTH_READY] == 3 && seen.health[MEMBER_VALIDATOR][HEALTH_READY] == 4 &&
                  seen.health[MEMBER_COORDINATOR][HEALTH_READY] == 1, "not all are ready");
    SIM_CHECK(seen.free_bytes && !seen.repairs && !seen.at_risk && !seen_node(network.nodes[0])->only_copies, "wrong totals");

    process_freeze(network.nodes[0]->process, true);
    daemon_kill(network.validators[0]);
    USER_DOES(network.users[0], action_view, NULL);
    SIM_CHECK(seen_node(network.nodes[0])->health == HEALTH_SILENT && seen_node(network.nodes[0])->contact_s < 60, "the node is not silent");
    SIM_CHECK(seen.health[MEMBER_VALIDATOR][HEALTH_SILENT] == 1, "the validator is not silent");
    SIM_CHECK(seen.at_risk && !seen.unavailable && seen_node(network.nodes[1])->only_copies && seen_node(network.nodes[2])->only_copies, "the stripes have no margin left");

    daemon_kill(network.nodes[0]);
    daemon_kill(network.nodes[1]);
    daemon_kill(network.coordinator);
    sim_run(6 * MINUTE);
    USER_DOES(network.users[0], action_view, NULL);
    SIM_CHECK(!seen.is_current && seen.unavailable >= 2 && seen_node(network.nodes[2])->answered && !seen.members[0].answered, "wrong view of an outage");
    network_end();
}

SCENARIO(view_shows_a_sick_node, 1)
{
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1});
    network_start();
    node_set_sick(network.nodes[0], SICK_DISK_FULL, true);
    SIM_AWAIT(daemon_host(network.nodes[0])->health.code, 3 * MINUTE);
    USER_DOES(network.users[0], action_view, NULL);
    const struct network_member *sick = seen_node(network.nodes[0]);
    SIM_CHECK(sick->health == HEALTH_NOT_READY && strcmp(sick->code, "DISK") == 0, "the full disk is not shown");
    node_set_sick(network.nodes[0], SICK_DISK_FULL, false);
    network_end();
}

/* ---- disks ---- */

static uint64_t most_left;

static void note_progress(void *self, uint64_t remaining, const char *message)
{
    (void)self, (void)message;
    if (remaining != UINT64_MAX && remaining > most_left) most_left = remaining;
}

static int run_replace_disk(void *node, struct dsdn_error *error)
{
    struct new_store store;
    return node_replace_disk(&((struct daemon *)node)->options.node, &store, error);
}

static int run_wait(void *node, struct dsdn_error *error)
{
    return node_await_restoration(&((struct daemon *)node)->options.node, note_progress, NULL, error);
}

static int replace_disk(struct daemon *d, bool is_quarantined)
{
    daemon_kill(d);
    machine_remove(d->machine, "data/chunks");
    if (is_quarantined) SIM_AWAIT(row_of(d)->status == DSDN_NODE_QUARANTINED, 20 * MINUTE);
    SIM_CHECK(!process_run(d->machine, run_replace_disk, d, NULL), "no new store");
    daemon_start(d);
    return process_run(d->machine, run_wait, d, NULL);
}

SCENARIO(procedures_replace, 2)
{
    struct test_file single = {.name = "single", .seed = seed, .size = 100, .copies = 1};
    start_with_files(seed, (struct network_plan){.nodes = 3 + seed % 2, .users = 1});
    most_left = 0;
    for (uint32_t i = 0; i < network.node_cnt; i++) SIM_CHECK(!replace_disk(network.nodes[i], (seed + 1) >> i & 1), "node %u is not resolved", i);
    SIM_CHECK(most_left, "nothing was counted");
    read_files();

    USER_DOES(network.users[0], action_put, &single);
    USER_DOES(network.users[0], action_view, NULL);
    uint32_t holder = 0;
    while (holder < network.node_cnt && !seen_node(network.nodes[holder])->only_copies) holder++;
    SIM_CHECK(holder < network.node_cnt, "the view hides an only copy");
    SIM_CHECK(replace_disk(network.nodes[holder], false) == DSDN_E_INCOMPLETE, "a loss counts as resolved");
    network_end();
}

/* ---- shedding ---- */

static int run_shed(void *node, struct dsdn_error *error)
{
    return node_shed(&((struct daemon *)node)->options.node, 0, false, note_progress, NULL, error);
}

static int action_shrink(struct dsdn *client, void *node, struct dsdn_error *error)
{
    int rc = agent_begin(client, AGENT_WRITES, error);
    if (rc) return rc;
    uint32_t row = dsdn_node_find(follower_state(&client->follower), ((struct daemon *)node)->key.public_key);
    return agent_end(client, client_node_update(client, row, NULL, NULL, 1, error));
}

/* It also checks that no chunk lacks a live replica. */
static uint32_t leaving(void)
{
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < state()->tables[dsdn_TABLE_chunk].row_end; row++) {
        const struct dsdn_row_chunk *k = dsdn_chunk_at(state(), row);
        SIM_CHECK(k->live_cnt == dsdn_object_at(state(), k->object)->rf, "a chunk has %u live replicas", k->live_cnt);
        cnt += k->leaving_cnt;
    }
    return cnt;
}

SCENARIO(procedures_shed, 1)
{
    start_with_files(seed, (struct network_plan){.nodes = 3, .users = 1});
    struct daemon *full = network.nodes[0];
    USER_DOES(network.operator, action_shrink, full);
    SIM_CHECK(process_run(full->machine, run_shed, full, NULL) == DSDN_E_INCOMPLETE && !leaving(), "it shed without a successor");

    struct daemon *added = node_add();
    SIM_AWAIT(dsdn_node_find(state(), added->key.public_key) != DSDN_NO_ROW && row_of(added)->on_ring, 2 * HOUR);
    machine_cut(full->machine, network.nodes[1]->machine, true);
    SIM_CHECK(process_run(full->machine, run_shed, full, NULL) == DSDN_E_INCOMPLETE, "it shed although another holder is silent");
    machine_cut(full->machine, network.nodes[1]->machine, false);

    SIM_AWAIT(!leaving(), 10 * MINUTE);
    (void)process_start(full->machine, run_shed, full);
    SIM_AWAIT(leaving(), 10 * MINUTE);
    machine_lose_power(full->machine);
    daemon_start(full);
    SIM_AWAIT(!leaving() && !row_of(full)->replica_cnt, 30 * MINUTE);
    SIM_CHECK(!process_run(full->machine, run_shed, full, NULL), "an empty node is not resolved");
    daemon_kill(full);
    daemon_kill(network.nodes[1]);
    read_files();
    network_end();
}

SCENARIO(shedding_spares_a_fuller_node, 1)
{
    start_with_files(seed, (struct network_plan){.nodes = 3, .users = 1});
    struct daemon *large = network.nodes[0], *small = node_add();
    SIM_AWAIT(dsdn_node_find(state(), small->key.public_key) != DSDN_NO_ROW && row_of(small)->on_ring, 2 * HOUR);
    USER_DOES(network.operator, action_shrink, small);
    sim_run(MINUTE);
    SIM_CHECK(process_run(large->machine, run_shed, large, NULL) == DSDN_E_INCOMPLETE && row_of(large)->replica_cnt, "it filled a smaller node");
    network_end();
}

/* The node is paid before anything moves, and stops when its successors die and others take their places. */
SCENARIO(procedures_shed_diverted, 1)
{
    start_with_files(seed, (struct network_plan){.nodes = 3, .users = 1, .parameters = "collect_ms=14400000"});
    struct daemon *full = network.nodes[0];
    USER_DOES(network.operator, action_shrink, full);
    SIM_AWAIT(!dsdn_handover_timely(state(), dsdn_node_find(state(), full->key.public_key)), 2 * HOUR);
    uint64_t asked_ms = dsdn_head(state())->time_ms;
    struct daemon *planned = node_add();
    sim_run(20 * SECOND);
    const struct process_status *command = process_status(process_start(full->machine, run_shed, full));
    SIM_AWAIT(leaving() >= 2, HOUR);
    SIM_CHECK(dsdn_pot_at(state(), dsdn_pot_find(state(), full->key.public_key))->collected_ms >= asked_ms, "it forfeits its rent");

    daemon_kill(planned);
    (void)node_add();
    SIM_AWAIT(!command->running, HOUR);
    SIM_CHECK(command->rc == DSDN_E_INCOMPLETE && strstr(command->error.message, "another node than planned"), "%s", command->error.message);
    read_files();
    network_end();
}
