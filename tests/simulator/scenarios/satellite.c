/* satellite.c: a storage node that follows the log through a satellite, with the profile mainnet. */
#include "tests/simulator/scenario.h"

#include "roles/reducers.h"

#include <inttypes.h>
#include <stdio.h>

#define ORBIT_MS   (95 * MINUTE)
#define CONTACT_MS (10 * MINUTE)

enum {
    DELAY_MS = 600, /* one way */
    HANDSHAKE_ROUND_TRIPS = 3,
    BLOCK_BYTES = 8000, /* an idle peer receives 7,100 for each block (docs/reference/peers.md) */
    ENOUGH_KBIT = 256,
    TOO_FEW_KBIT = 64,
    TICK_MS = 20
};

static struct daemon *remote;

static uint64_t blocks_behind(void)
{
    return celestia.height - daemon_log(remote).complete;
}

static const struct dsdn_row_node *remote_row(void)
{
    const struct dsdn_state *s = daemon_state(network.coordinator);
    return dsdn_node_at(s, dsdn_node_find(s, remote->key.public_key));
}

/* The network stores a new file while the link is down. */
static void lose_contact(void)
{
    const uint64_t until_ms = sim.now_ms + ORBIT_MS - CONTACT_MS;
    struct test_file file = {.seed = sim.now_ms, .size = 10000};
    (void)snprintf(file.name, sizeof file.name, "file-%" PRIu64, sim.now_ms);
    remote->machine->isolated = true;
    machine_set_doze(remote->machine, 0);
    SIM_AWAIT(remote_row()->status == DSDN_NODE_QUARANTINED, 15 * MINUTE);
    USER_DOES(network.users[0], action_put, &file);
    sim_set_idle(MINUTE);
    sim_run(until_ms - sim.now_ms);
    sim_set_idle(SECOND);
    SIM_CHECK(daemon_log(remote).next < daemon_log(network.coordinator).next, "the node missed no batch");
}

/* Returns whether the node reached the root of the others before the contact ended. */
static bool orbit(uint32_t kbit)
{
    lose_contact();
    const uint64_t begun_ms = sim.now_ms, until_ms = begun_ms + CONTACT_MS;
    printf("%3u kbit/s: %4" PRIu64 " blocks behind; ", kbit, blocks_behind());
    sim_run((uint64_t)HANDSHAKE_ROUND_TRIPS * 2 * DELAY_MS);
    remote->machine->isolated = false;
    remote->machine->block_read_ms = BLOCK_BYTES * 8 / kbit;
    machine_set_doze(remote->machine, TICK_MS);
    while (blocks_behind() && sim.now_ms < until_ms) sim_run(SECOND);
    if (blocks_behind()) {
        printf("%" PRIu64 " when the contact ends\n", blocks_behind());
        return false;
    }
    machine_set_doze(remote->machine, 0);
    network_check_roots(NULL);
    SIM_CHECK(sim.now_ms <= until_ms, "the roots agreed only after the contact");
    printf("the same root after %" PRIu64 " s; ", (sim.now_ms - begun_ms) / SECOND);
    sim_run(until_ms - sim.now_ms);
    puts(remote_row()->status == DSDN_NODE_ACTIVE ? "readmitted" : "still quarantined");
    return true;
}

SCENARIO(satellite, 1)
{
    network_create(seed, (struct network_plan){.profile = "mainnet", .nodes = 4, .users = 1});
    network_start();
    remote = network.nodes[0];
    remote->machine->latency_ms = DELAY_MS;
    for (int i = 0; i < 2; i++) SIM_CHECK(orbit(ENOUGH_KBIT), "the node did not catch up in one contact");
    SIM_CHECK(!orbit(TOO_FEW_KBIT), "the link does not limit the node");
    SIM_CHECK(orbit(ENOUGH_KBIT), "the node did not recover from a poor contact");
    network_end();
}
