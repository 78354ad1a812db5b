/* failover.c: how long failover and recovery take when Celestia is away, with mainnet parameters and under the checks of a fault plan. */
#include "tests/simulator/faults/world.h"

#include "roles/tables.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define OUTAGE_MS   (20 * MINUTE)
#define FAILOVER_MS (300 * SECOND) /* the threshold */

static double seconds(uint64_t ms)
{
    return (double)ms / SECOND;
}

static bool takes_part(const struct daemon *d)
{
    return !subject_of(d->machine)->absent;
}

static bool in_fallback(const struct daemon *d)
{
    const struct dsdn_state *s = daemon_state(d);
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_fallback];
    for (uint32_t row = 0; row < table->row_end; row++)
        if (dsdn_table_live(table, row) && dsdn_fallback_at(s, row)->state) return true;
    return false;
}

static uint32_t daemons_in_fallback(void)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < network.daemon_cnt; i++) cnt += takes_part(network.daemons[i]) && in_fallback(network.daemons[i]);
    return cnt;
}

static bool all_have(uint64_t batches)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++)
        if (takes_part(network.daemons[i]) && daemon_log(network.daemons[i]).next < batches) return false;
    return true;
}

/* A new follower reads Celestia from the genesis, verifies every batch and computes the root.  Returns its CPU time in ms. */
static double verify_from_celestia(void)
{
    struct dsdn_roots observed;
    uint8_t root[32];
    while (network_check_roots(root) != (observer_read(), observer_log().next)) world_run(SECOND);
    observer_close();
    SIM_CHECK(!rename("observer", "observer.old"), "cannot move the observer's log");
    memset(world->observer_subject, 0, sizeof *world->observer_subject);
    clock_t begun = clock();
    observer_open();
    MUST(dsdn_engine_root(dsdn_follow_engine(observer_read()), 1, &observed, &failure));
    SIM_CHECK(dsdn_equal32(root, observed.state), "the daemons have another state than Celestia's log");
    return 1e3 * (double)(clock() - begun) / CLOCKS_PER_SEC;
}

static bool measure(uint64_t seed, uint32_t committee, bool *fault, const char *name)
{
    world_begin(&(struct plan){.seed = seed, .nodes = 3, .committee = committee, .mainnet = 1}, NULL);
    world_run(2 * MINUTE + sim_random(MINUTE));
    sim_set_idle(100);

    uint64_t begun_ms = sim.now_ms;
    *fault = world->celestia_troubled = true;
    traffic_submit(USER_POOL, world->sequencer);
    WORLD_AWAIT(in_fallback(network.validators[0]), OUTAGE_MS);
    uint64_t failover_ms = sim.now_ms - begun_ms, certified = daemon_log(network.validators[0]).next;
    WORLD_AWAIT(all_have(certified), OUTAGE_MS);
    uint64_t everywhere_ms = sim.now_ms - begun_ms;
    sim_set_idle(SECOND);
    world_run(OUTAGE_MS - everywhere_ms);

    uint64_t batches = daemon_log(network.validators[0]).next, backlog = batches - observer_log().next;
    sim_set_idle(100);
    begun_ms = sim.now_ms;
    *fault = false;
    WORLD_AWAIT(observer_log().next >= batches, HOUR);
    uint64_t backfill_ms = sim.now_ms - begun_ms;
    WORLD_AWAIT(!daemons_in_fallback(), HOUR);
    uint64_t recovery_ms = sim.now_ms - begun_ms;

    world->quiet = true;
    double verify_ms = verify_from_celestia();
    printf("%-12s %7u %8.1f s %9.1f s %8llu %8.1f s %8.1f s %6.1f ms for %llu batches\n", name, committee ? committee : 1,
           seconds(failover_ms), seconds(everywhere_ms), (unsigned long long)backlog, seconds(backfill_ms), seconds(recovery_ms), verify_ms,
           (unsigned long long)observer_log().next);
    world_end();
    return failover_ms < FAILOVER_MS;
}

SCENARIO(bench_failover, 0)
{
    bool met = true;
    sim_real_signatures = true;
    printf("%-12s %7s %10s %11s %8s %10s %10s %s\n", "Celestia", "members", "failover", "all daemons", "backlog", "backfill", "recovery",
           "verification");
    for (uint32_t committee = 0; committee <= 4; committee += 4) {
        met &= measure(seed, committee, &celestia.halted, "halted");
        met &= measure(seed, committee, &celestia.down, "unreachable");
    }
    printf("threshold: failover in less than %.0f s: %s\n", seconds(FAILOVER_MS), met ? "met" : "missed");
    if (!met) exit(3);
}
