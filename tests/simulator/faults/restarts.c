/* restarts.c: directed scenarios for a daemon whose state is catching up, restarted or rolled back.  They create the situation;
 * the checks are in invariants.c and traffic.c. */
#include "tests/simulator/faults/world.h"

#include "roles/dsdn.h"
#include "roles/receipts/queries.h"
#include "sinks/fallback/approve.h"
#include "sinks/fallback/marker.h"

static bool has_state(const struct daemon *d)
{
    return daemon_host(d) && daemon_host(d)->has_state;
}

/* With block_ms it also loses its cache of Celestia blocks. */
static void restart(struct daemon *d, uint32_t block_ms)
{
    world_kill(d, 0);
    if (block_ms) world_slow_start(d, block_ms);
    WORLD_AWAIT(has_state(d), HOUR);
    d->machine->block_read_ms = 0;
    world_run(10 * SECOND);
}

static bool outage_is_open(void)
{
    return dsdn_markers_open(daemon_state(network.coordinator)) != DSDN_NO_ROW;
}

/* No batch is final yet, so each restart passes through the outage again. */
SCENARIO(restart_after_outage, 1)
{
    world_begin(&(struct plan){.seed = seed, .mainnet = 1, .expected = 1u << OCCURS_quorum}, NULL);
    world_run(2 * MINUTE);
    world->celestia_troubled = celestia.down = true;
    WORLD_AWAIT(outage_is_open(), 10 * MINUTE);
    world_run(5 * MINUTE);
    restart(network.coordinator, 0);
    celestia.down = false;
    WORLD_AWAIT(!outage_is_open(), 10 * MINUTE);
    world_run(DSDN_APPROVAL_MS); /* the transaction that closed the outage expires in the pool */
    restart(network.coordinator, 0);
    for (uint32_t i = 0; i < MEMBERS; i++) machine_cut(network.coordinator->machine, network.validators[i]->machine, true);
    machine_cut(network.coordinator->machine, network.emergency->machine, true);
    restart(network.coordinator, SECOND / 2); /* nobody supplies the newer batches ahead of Celestia */
    const struct dsdn_table *outages = &daemon_state(network.coordinator)->tables[dsdn_TABLE_fallback];
    SIM_CHECK(outages->live_cnt == 1, "the log records %u outages", outages->live_cnt);
    world_end();
}

/* Celestia responds, but the newest batches are only on the fallback layers. */
SCENARIO(restart_during_halt, 1)
{
    world_begin(&(struct plan){.seed = seed, .nodes = 1, .mainnet = 1, .expected = 1u << OCCURS_quorum},
                NULL);
    world->celestia_troubled = celestia.halted = true;
    world_run(8 * MINUTE);
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        struct daemon *d = network.daemons[i];
        uint64_t shown = daemon_log(d).durable;
        if (!daemon_running(d)) continue;
        SIM_CHECK(shown > observer_log().next, "%s has no certified batch", d->machine->name);
        world_kill(d, 0);
        for (uint64_t end_ms = sim.now_ms + MINUTE; !has_state(d) && sim.now_ms < end_ms;) world_run(1);
        SIM_CHECK(has_state(d) && daemon_log(d).next >= shown, "%s serves requests from an older state than before its restart",
                  d->machine->name);
    }
    world_end();
}

/* A power loss takes the end of the cache of Celestia blocks.  A batch with a forced-inclusion transaction cannot be applied again
 * until it has been certified. */
SCENARIO(restart_without_cache, 1)
{
    world_begin(&(struct plan){.seed = seed, .committee = 3}, NULL);
    world_run(MINUTE);
    sim_copy("coordinator/data/heights", "heights");
    traffic_post_direct();
    world_run(6 * CELESTIA_BLOCK_MS);
    uint64_t shown = daemon_log(network.coordinator).durable;
    world_kill(network.coordinator, 0);
    machine_remove(network.coordinator->machine, "data/heights");
    sim_copy("heights", "coordinator/data/heights");
    world->celestia_troubled = celestia.down = true;
    world_run(20 * SECOND);
    SIM_CHECK(daemon_log(network.coordinator).next < shown, "the coordinator did not need the lost blocks");
    network.coordinator->machine->latency_ms = 1800; /* certification takes longer than a restarted daemon waits unconditionally */
    WORLD_AWAIT(has_state(network.coordinator), 5 * MINUTE);
    SIM_CHECK(daemon_log(network.coordinator).next >= shown, "the coordinator serves requests from an older state than before");
    network.coordinator->machine->latency_ms = 10;
    world_end();
}

/* Without peers, the last blocks are then only in each daemon's cache.  They have a forced-inclusion transaction. */
SCENARIO(power_loss_after_cut, 2)
{
    world_begin(&(struct plan){.seed = seed, .committee = seed % 2 ? 0 : 3}, NULL);
    world_run(MINUTE);
    traffic_post_direct();
    world_run(2 * CELESTIA_BLOCK_MS);
    uint64_t height = celestia.height;
    WORLD_AWAIT(celestia.height > height, MINUTE);
    world_run(CELESTIA_BLOCK_MS / 2); /* so that all have read that block */
    world->celestia_troubled = celestia.down = true;
    uint64_t shown = daemon_log(network.coordinator).next;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        machine_lose_power(network.daemons[i]->machine);
        world_kill(network.daemons[i], SECOND);
    }
    WORLD_AWAIT(daemon_log(network.coordinator).next > shown + 3, PROGRESS_MINUTES * MINUTE);
    world_end();
}

/* Catching up takes longer than Celestia may be silent. */
SCENARIO(long_catch_up, 1)
{
    world_begin(&(struct plan){.seed = seed, .mainnet = 1}, NULL);
    world_run(MINUTE);
    world->quiet = true;
    world_kill(network.coordinator, 7 * HOUR);
    network.coordinator->machine->block_read_ms = 300;
    sim_set_idle(5 * MINUTE);
    sim_run(7 * HOUR);
    WORLD_AWAIT(has_state(network.coordinator), HOUR);
    world_end();
}

/* Its signer lock is new, so its publisher does not look at the key for two hours. */
SCENARIO(standby_coordinator, 1)
{
    world_begin(&(struct plan){.seed = seed, .mainnet = 1}, NULL);
    world_enter(world->successor);
    WORLD_AWAIT(has_state(world->successor), MINUTE);
    traffic_submit(USER_STRAY, world->successor);
    world_run(10 * SECOND);
    world_end();
}

/* The committee needs the member that has lost its signer lock, and asks it while it is still catching up. */
SCENARIO(member_loses_lock, 1)
{
    world_begin(&(struct plan){.seed = seed, .committee = 3}, NULL);
    world_run(MINUTE);
    world_leave(network.members[1]);
    world_kill(network.members[2], 10 * MINUTE);
    world_run(10 * MINUTE - SECOND);
    world_wipe(network.members[2]);
    network.members[2]->machine->block_read_ms = 400;
    uint64_t stalled = observer_log().next;
    WORLD_AWAIT(observer_log().next > stalled, 20 * MINUTE);
    world_enter(network.members[1]);
    world_end();
}

/* ---- a rollback under a claim ---- */
