/* steering.c: the sequencer keeps the honest nodes out of service during an upload, and its own nodes then destroy the file. */
#include "tests/simulator/scenario.h"

#include "roles/storage/queries.h"
#include "sinks/transfer/exposure.h"
#include "products/storage/files/versions.h"

#include <stdio.h>

/* The first nodes are the sequencer's. */
static uint32_t accomplice_cnt;

static const struct dsdn_state *state(void)
{
    return daemon_state(network.coordinator);
}

static const struct dsdn_row_node *node_of(uint32_t i)
{
    return dsdn_node_at(state(), dsdn_node_find(state(), network.nodes[i]->key.public_key));
}

static uint32_t object_row(const struct test_file *f)
{
    return dsdn_query_object(state(), network.users[0]->key.public_key, f->object);
}

static uint64_t honest_bytes(const char *part)
{
    uint64_t bytes = 0;
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) bytes += machine_disk_bytes(network.nodes[i]->machine, part);
    return bytes;
}

/* Of the file's first chunk. */
static uint32_t honest_replicas(const struct test_file *f)
{
    uint32_t chunk = dsdn_query_chunk(state(), object_row(f), 0), cnt = 0;
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) {
        uint32_t replica = dsdn_query_replica(state(), chunk, dsdn_node_find(state(), network.nodes[i]->key.public_key));
        cnt += replica != DSDN_NO_ROW && dsdn_replica_at(state(), replica)->state == DSDN_REPLICA_LIVE;
    }
    return cnt;
}

static uint32_t warnings(void)
{
    return machine_logged(network.users[0]->machine, "Keep the original");
}

static void begin_steering(uint64_t seed, uint32_t accomplices, uint32_t honest)
{
    accomplice_cnt = accomplices;
    network_create(seed, (struct network_plan){.nodes = accomplices + honest, .users = 1});
    network_start();
    for (uint32_t i = accomplices; i < network.node_cnt; i++) machine_cut(network.coordinator->machine, network.nodes[i]->machine, true);
    for (uint32_t i = accomplices; i < network.node_cnt; i++) SIM_AWAIT(node_of(i)->status == DSDN_NODE_QUARANTINED, HOUR);
}

/* The chunk is exposed, and an honest node comes first in its natural order. */
static bool was_steered(const struct test_file *f, uint32_t index)
{
    struct dsdn_natural natural = {.nodes = NULL};
    uint32_t row = dsdn_query_chunk(state(), object_row(f), index), first = 0;
    SIM_CHECK(dsdn_natural_update(&natural, state()), "no memory");
    bool exposed = dsdn_chunk_exposed(&natural, state(), row, NULL);
    dsdn_natural_free(&natural);
    uint64_t place = dsdn_load64_be(dsdn_chunk_at(state(), row)->chunk);
    for (uint32_t i = 1; i < network.node_cnt; i++)
        if (dsdn_ring_distance(place, node_of(i)) < dsdn_ring_distance(place, node_of(first))) first = i;
    return exposed && first >= accomplice_cnt;
}

/* Like any operator, the sequencer gets some chunks without steering.  So files are uploaded until one has too few of those to
 * ruin it.  Each file here is one chunk, or has copies of its manifest and one stripe. */
static void put_steered(struct test_file *f)
{
    for (uint32_t attempt = 0;; attempt++) {
        uint32_t manifests = 0, data = 0;
        SIM_CHECK(attempt < 60, "no upload was steered");
        (void)snprintf(f->name, sizeof f->name, "file-%u", attempt);
        machine_forget_log(network.users[0]->machine);
        USER_DOES(network.users[0], action_put, f);
        SIM_AWAIT(dsdn_object_replicated(state(), object_row(f)), MINUTE);
        uint32_t cnt = dsdn_object_at(state(), object_row(f))->chunk_count;
        for (uint32_t i = 0; i < cnt; i++) *(i <= f->parity ? &manifests : &data) += was_steered(f, i);
        if (manifests && data + 2 * f->parity + 1 >= cnt) return;
    }
}

/* A restart makes a node tidy its store at once, and shows that the copies are durable. */
static void destroy_and_read(struct test_file *f)
{
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) {
        SIM_CHECK(!node_of(i)->replica_cnt, "an honest node has a replica");
        daemon_stop(network.nodes[i]);
        daemon_start(network.nodes[i]);
    }
    SIM_AWAIT(honest_bytes("chunks/trash") >= f->size, 5 * MINUTE);
    sim_run(10 * SECOND);
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) network.nodes[i]->machine->disk_full = true;
    sim_run(2 * MINUTE);
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) network.nodes[i]->machine->disk_full = false;
    for (uint32_t i = 0; i < accomplice_cnt; i++) machine_lose_power(network.nodes[i]->machine);
    USER_DOES(network.users[0], action_get, f);
}

SCENARIO(steering_copies, 1)
{
    struct test_file file = {.seed = seed, .size = 300000, .copies = 2};
    begin_steering(seed, 2, 3);
    put_steered(&file);
    SIM_CHECK(!warnings(), "the upload ended with a warning");
    destroy_and_read(&file);

    /* Once the honest nodes are back in service, repair starts from a spare copy. */
    for (uint32_t i = accomplice_cnt; i < network.node_cnt; i++) machine_cut(network.coordinator->machine, network.nodes[i]->machine, false);
    for (uint64_t begun_ms = sim.now_ms; !honest_replicas(&file);) { /* a lost chunk has one turn a day, and needs prompt ticks */
        SIM_CHECK(sim.now_ms - begun_ms < 28 * HOUR, "the file was not repaired");
        sim_set_idle(MINUTE);
        sim_run(7 * MINUTE);
        sim_set_idle(SECOND);
        sim_run(2 * MINUTE);
    }
    network_end();
}

SCENARIO(steering_stripe, 1)
{
    struct test_file file = {.seed = seed, .size = 1100000, .data = 2, .parity = 1};
    begin_steering(seed, 3, 4);
    put_steered(&file);
    SIM_CHECK(!warnings(), "the upload ended with a warning");
    destroy_and_read(&file);
    network_end();
}

/* The honest nodes do not follow the log, and refuse.  Later the same command finds the file stored, and copies it from its holder. */
SCENARIO(steering_refused, 1)
{
    struct test_file file = {.seed = seed, .size = 5000, .copies = 1};
    begin_steering(seed, 1, 2);
    for (uint32_t i = 1; i < 3; i++) network.nodes[i]->machine->celestia_cut = true;
    put_steered(&file);
    char id[17];
    (void)snprintf(id, sizeof id, "%.16s", network.nodes[1]->id);
    SIM_CHECK(warnings() == 1 && machine_logged(network.users[0]->machine, id), "no warning names the node");
    uint64_t kept = machine_disk_bytes(network.users[0]->machine, "census-");

    for (uint32_t i = 1; i < 3; i++) network.nodes[i]->machine->celestia_cut = false;
    sim_run(2 * MINUTE);
    USER_DOES(network.users[0], action_put, &file);
    SIM_CHECK(machine_logged(network.users[0]->machine, "already stored") && warnings() == 1, "it was stored anew, or is still exposed");
    SIM_CHECK(machine_disk_bytes(network.users[0]->machine, "census-") + 3 * sizeof(struct dsdn_census_node) == kept,
              "the census was not kept until the second run");
    destroy_and_read(&file);
    network_end();
}

/* With every node in service there are no spare copies, and a dead node causes no warning. */
SCENARIO(steering_honest, 1)
{
    struct test_file copied = {.name = "copied", .seed = seed, .size = 300000}, coded = {.name = "coded", .size = 1100000, .data = 3, .parity = 2};
    struct test_file later = {.name = "later", .size = 300000, .data = 3, .parity = 2};
    accomplice_cnt = 0;
    network_create(seed, (struct network_plan){.nodes = 7, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &copied);
    USER_DOES(network.users[0], action_put, &coded);
    USER_DOES(network.users[0], action_delete, &coded); /* the next pieces reuse its rows, in another order */
    SIM_AWAIT(state()->tables[dsdn_TABLE_chunk].live_cnt == 1, HOUR);
    USER_DOES(network.users[0], action_put, &coded);
    SIM_CHECK(!machine_logged(network.users[0]->machine, "spare cop"), "a chunk was taken for exposed");
    machine_lose_power(network.nodes[0]->machine);
    SIM_AWAIT(node_of(0)->status == DSDN_NODE_QUARANTINED, HOUR);
    USER_DOES(network.users[0], action_put, &later);
    SIM_CHECK(!warnings(), "a dead node caused a warning");
    network_end();
}
