/* year.c: the unattended year, and the part of it that the test suite runs. */
#include "tests/simulator/year/year.h"

#include <stdio.h>
#include <stdlib.h>

/* Validators report less often than on mainnet, because their timers are late too. */
#define LONG_DUTIES "duty_ms=14400000"
/* Late timers make so few batches that Celestia would prune before mainnet's first checkpoint. */
#define TIMELY_CHECKPOINTS "attest_every=1000"
/* Unpaid files must expire within a fortnight. */
#define WEEK_OF_GRACE "rent_grace_ms=604800000"

/* How late the timers of idle daemons are.  After an incident they are punctual enough for failure detection to keep its
 * real pace.  Otherwise empty batches and probes are ten to twenty times rarer than in reality, which makes the run fast. */
static void set_lateness(void)
{
    uint64_t calm_ms = sim.now_ms - incidents_last_ms();
    bool calm = calm_ms >= 30 * MINUTE;
    uint64_t doze_ms = calm ? 30 * MINUTE : 5 * MINUTE;
    if (visits_open() && incidents_excuse(NULL, sim.now_ms)) doze_ms = 20 * SECOND; /* certified batches wake nobody */
    for (uint32_t i = 0; i < network.node_cnt; i++) machine_set_doze(network.nodes[i]->machine, doze_ms);
    /* The retry of a lost submission must not be so late that a waiting user gives up. */
    sim_set_idle(calm && !visits_open() ? 10 * MINUTE : calm_ms >= MINUTE ? MINUTE : 10 * SECOND);
}

static void step(void)
{
    set_lateness();
    sim_run(sim_between(MINUTE, 3 * MINUTE));
    incidents_step();
    watch_step();
}

static void live(uint64_t seed, uint64_t span_ms, uint32_t keep_log_days)
{
    uint8_t root[32];
    char hex[65];
    network_create(seed, (struct network_plan){.version = newest_version() - 1,
                                               .profile = "mainnet",
                                               .parameters = LONG_DUTIES " " TIMELY_CHECKPOINTS " " WEEK_OF_GRACE,
                                               .validators = 4,
                                               .staked_quorum = true,
                                               .nodes = YEAR_NODES,
                                               .users = YEAR_USERS,
                                               .gateway = true,
                                               .keep_log_days = keep_log_days});
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->clock_offset_ms = (int64_t)sim_random(2000) - 1000;
    watch_begin();
    network_start();
    network_upgrade();
    celestia.late_percent = 2;
    celestia.lost_percent = celestia.unanswered_percent = 1;
    incidents_begin(span_ms);
    visits_begin(span_ms);
    growth_begin(span_ms);
    while (sim.now_ms < span_ms) {
        step();
        visits_step();
        growth_step();
    }
    while (incidents_open() || visits_open()) step();
    watch_end();
    growth_end();
    visits_end();
    incidents_end();
    for (uint32_t i = 0; i < network.node_cnt; i++) machine_set_doze(network.nodes[i]->machine, 0);
    sim_set_idle(SECOND);
    uint64_t batches = network_check_roots(root);
    dsdn_hex_encode(root, 32, hex);
    printf("seed %llu: %.1f days, %llu blocks, %llu batches, root %s\n", (unsigned long long)seed, (double)sim.now_ms / (double)DAY,
           (unsigned long long)celestia.height, (unsigned long long)batches, hex);
    network_end();
}

SCENARIO(fortnight, 1)
{
    live(seed, 14 * DAY, 1); /* a short retention, so that history is deleted here too */
}

SCENARIO(quarter, 0)
{
    live(seed, 91 * DAY, 0);
}

SCENARIO(year, 0)
{
    live(seed, 365 * DAY, 0);
}
