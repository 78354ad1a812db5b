/* basics.c: the main paths of a network, which also show that the platform works. */
#include "tests/simulator/scenario.h"

#include <stdio.h>

static void read_through_gateway(const struct test_file *file)
{
    char target[80] = "/object/";
    dsdn_hex_encode(file->object, 32, target + strlen(target));
    struct response r = http_get(network.users[0]->machine, network.gateway, target);
    SIM_CHECK(r.status == 200, "the gateway responded %ld %.200s", r.status, r.body);
    SIM_CHECK(r.len == file->size && test_file_matches(file, 0, (const uint8_t *)r.body, r.len), "the gateway sent other bytes");
}

static void store_and_read(uint64_t seed, uint8_t root[32])
{
    struct test_file secret = {.name = "secret", .seed = seed, .size = 3000000};
    struct test_file page = {.name = "page", .seed = seed + 1, .size = 70000, .is_public = true};
    network_create(seed, (struct network_plan){.validators = 3, .nodes = 4, .users = 1, .gateway = true});
    network_start();
    USER_DOES(network.users[0], action_put, &secret);
    USER_DOES(network.users[0], action_put, &page);
    USER_DOES(network.users[0], action_get, &secret);
    network_check_roots(root);
    read_through_gateway(&page);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        struct response r = http_get(network.users[0]->machine, d, "/ready");
        SIM_CHECK(r.status == 200, "%s is not ready: %s", d->machine->name, r.body);
    }
    for (uint32_t i = network.daemon_cnt; i-- > 0;) daemon_stop(network.daemons[i]);
    network_end();
}

SCENARIO(store_and_read, 2)
{
    uint8_t root[32], again[32];
    store_and_read(seed, root);
    store_and_read(seed, again);
    SIM_CHECK(dsdn_equal32(root, again), "the same seed led to another state");
}

/* The outage is long enough for the quorum to certify the upload. */
SCENARIO(upload_during_outage, 2)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 100000};
    network_create(seed, (struct network_plan){.validators = 4, .emergency = true, .nodes = 4, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &(struct test_file){.name = "first"});
    celestia.halted = true;
    sim_run(20 * MINUTE);
    USER_DOES(network.users[0], action_put, &file);
    SIM_CHECK(daemon_log(network.coordinator).included < daemon_log(network.coordinator).next, "no batch was certified");
    celestia.halted = false;
    SIM_AWAIT(daemon_log(network.coordinator).included == daemon_log(network.coordinator).next, 20 * MINUTE);
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

SCENARIO(power_loss_everywhere, 5)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 500000};
    network_create(seed, (struct network_plan){.validators = 3, .nodes = 4, .users = 1});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    sim_run(sim_random(MINUTE));
    for (uint32_t i = 0; i < sim.machine_cnt; i++) machine_lose_power(sim.machines[i]);
    sim_run(sim_random(5 * MINUTE));
    network_start();
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

/* All nodes that received the file die, one after the other. */
SCENARIO(repair, 2)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 500000};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1, .parameters = EARLY_REPAIR});
    network_start();
    USER_DOES(network.users[0], action_put, &file);
    for (uint32_t i = 0; i < 3; i++) {
        node_add();
        machine_lose_power(network.nodes[i]->machine);
        sim_run(30 * MINUTE);
    }
    USER_DOES(network.users[0], action_get, &file);
    network_end();
}

/* The gateway reads the log to its end, but cannot save its position. */
SCENARIO(gateway_starts_on_full_disk, 2)
{
    struct test_file page = {.name = "page", .seed = seed, .size = 70000, .is_public = true};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1, .gateway = true});
    network_start();
    USER_DOES(network.users[0], action_put, &page);
    network_check_roots(NULL);
    daemon_stop(network.gateway);
    sim_run(MINUTE);
    network.gateway->machine->disk_full = true;
    daemon_start(network.gateway);
    sim_run(MINUTE);
    struct response r = http_get(network.users[0]->machine, network.gateway, "/ready");
    SIM_CHECK(r.status == 503 && strstr(r.body, "\"DISK\""), "/ready responded %ld %.200s", r.status, r.body);
    read_through_gateway(&page);
    network.gateway->machine->disk_full = false;
    SIM_AWAIT(daemon_live(network.gateway), MINUTE);
    network_end();
}

SCENARIO(nodes_start_on_full_disks, 1)
{
    struct test_file page = {.name = "page", .seed = seed, .size = 70000, .is_public = true};
    network_create(seed, (struct network_plan){.nodes = 3, .users = 1, .gateway = true});
    network_start();
    USER_DOES(network.users[0], action_put, &page);
    network_check_roots(NULL);
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        daemon_stop(network.nodes[i]);
        network.nodes[i]->machine->disk_full = true;
        daemon_start(network.nodes[i]);
    }
    sim_run(MINUTE);
    read_through_gateway(&page);
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        network.nodes[i]->machine->disk_full = false;
        SIM_AWAIT(daemon_live(network.nodes[i]), 2 * MINUTE);
    }
    network_end();
}
