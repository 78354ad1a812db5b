/* sick.c: a node that runs but cannot work says so, holds up no upload, and is used again when it is well. */
#include "tests/simulator/scenario.h"

#include "roles/tables.h"
#include "tests/simulator/platform/sickness.h"

#include <stdio.h>

enum { NODES = 5, HOLDERS = NODES - 1 /* so that nearly every plan names the sick node */ };

/* A store that only old files keep at its capacity still takes what the log assigns. */
static const char *const reasons[SICKNESSES] = {
    [SICK_DISK_FULL] = "DISK",     [SICK_CAPACITY_FULL] = "ready", [SICK_READ_ONLY] = "DISK",
    [SICK_BEHIND] = "NODE_SILENT", [SICK_CLOCK_FAST] = "CLOCK",   [SICK_CLOCK_SLOW] = "CLOCK"};

static bool reports(const struct daemon *d, const char *code)
{
    const struct host *h = daemon_host(d);
    return h && strcmp(h->health.code ? h->health.code : "ready", code) == 0;
}

static uint64_t upload_ms(bool coded)
{
    uint64_t begun_ms = sim.now_ms;
    struct test_file file = {.seed = begun_ms, .size = 9000, .copies = coded ? 0 : HOLDERS, .data = 2u * coded, .parity = 2u * coded};
    (void)snprintf(file.name, sizeof file.name, "file-%llu", (unsigned long long)begun_ms);
    USER_DOES(network.users[0], action_put, &file);
    return sim.now_ms - begun_ms;
}

static const struct dsdn_row_node *row_of(const struct daemon *node)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    return dsdn_node_at(s, dsdn_node_find(s, node->key.public_key));
}

/* An upload takes four to seven blocks when all is well, so the slowest ones are compared. */
static void try_each_sickness(uint64_t seed, uint32_t committee)
{
    network_create(seed, (struct network_plan){.nodes = NODES, .users = 1, .committee = committee});
    network_start();
    uint64_t slowest_usual_ms = upload_ms(false), slowest_ms = 0;
    for (enum sickness sickness = 0; sickness < SICKNESSES; sickness++) {
        struct daemon *node = network.nodes[sickness % NODES];
        bool coded = (seed + committee + sickness) % 2;
        uint64_t usual_ms = upload_ms(coded);
        node_set_sick(node, sickness, true);
        SIM_AWAIT(reports(node, reasons[sickness]), 3 * MINUTE);
        uint64_t took_ms = upload_ms(coded);
        sim_note("with %s an upload took %llu ms, and %llu before", reasons[sickness], (unsigned long long)took_ms, (unsigned long long)usual_ms);
        if (usual_ms > slowest_usual_ms) slowest_usual_ms = usual_ms;
        if (took_ms > slowest_ms) slowest_ms = took_ms;
        node_set_sick(node, sickness, false);
        SIM_AWAIT(reports(node, "ready") && row_of(node)->on_ring, 2 * MINUTE);
        SIM_CHECK(!row_of(node)->absent_ms, "the node's replicas were given up");
    }
    SIM_CHECK(machine_logged(network.coordinator->machine, "its clock is wrong"), "the coordinator does not learn of a wrong clock");
    SIM_CHECK(slowest_ms <= 2 * slowest_usual_ms, "an upload took %llu ms", (unsigned long long)slowest_ms);
    network_end();
}

SCENARIO(sick_nodes_are_passed_over, 1)
{
    try_each_sickness(seed, 0);
}

SCENARIO(committee_passes_over_sick_nodes, 1)
{
    try_each_sickness(seed, 3);
}

/* Each node is quarantined when it returns without its files, and the next disk is emptied as soon as it is ready. */
SCENARIO(emptied_disks_are_refilled, 1)
{
    struct test_file file = {.name = "kept", .seed = seed, .size = 70000};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        struct daemon *node = network.nodes[i];
        uint64_t bytes = machine_disk_bytes(node->machine, "chunks/objects");
        daemon_stop(node);
        machine_remove(node->machine, "data/chunks/objects");
        if (i % 2) machine_remove(node->machine, "data/chunks/index.lmdb");
        SIM_AWAIT(row_of(node)->status == DSDN_NODE_QUARANTINED, 15 * MINUTE);
        daemon_start(node);
        SIM_AWAIT(reports(node, "ready"), 3 * MINUTE);
        SIM_CHECK(bytes && machine_disk_bytes(node->machine, "chunks/objects") == bytes, "a ready node lacks files");
    }
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}
