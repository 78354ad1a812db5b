/* nights.c: one node is off every night, and another one night a week. */
#include "tests/simulator/year/nights.h"

#include "roles/reducers.h"
#include "roles/chain/queries.h"

#include <stdio.h>

enum { DUSK = 12, DAWN = 20 }; /* hours after the time of the uploads */
/* How late the idle timers of nodes and of the coordinator are.  With rarer batches the fair clock would fall
 * behind. */
enum { DOZE_MS = 30 * MINUTE, IDLE_MS = 10 * MINUTE };
/* Empty batches are ten times rarer, and a returning client needs a checkpoint of the last week. */
#define USUAL_CHECKPOINTS "attest_every=400"

enum { NIGHTLY, WEEKLY, SLEEPERS };

static struct sleeper {
    struct daemon *node;
    uint32_t every_days;
    uint32_t nights, days_kept_out, first_kept_out;
} sleepers[SLEEPERS];

static bool is_active(const struct daemon *d)
{
    const struct dsdn_state *s = nights_state();
    return dsdn_node_at(s, dsdn_node_find(s, d->key.public_key))->status == DSDN_NODE_ACTIVE;
}

/* ---- time ---- */

static void set_doze(uint64_t ms)
{
    for (uint32_t i = 0; i < network.node_cnt; i++) machine_set_doze(network.nodes[i]->machine, ms);
}

static bool is_repairing(void)
{
    const struct dsdn_state *s = nights_state();
    const struct dsdn_table *chunks = &s->tables[dsdn_TABLE_chunk];
    for (uint32_t row = 0; row < chunks->row_end; row++)
        if (dsdn_table_live(chunks, row) &&
            dsdn_chunk_at(s, row)->live_cnt < dsdn_chunk_at(s, row)->holders_cnt)
            return true;
    return false;
}

static bool is_changing(void)
{
    for (const struct sleeper *s = sleepers; s < sleepers + SLEEPERS; s++)
        if (daemon_running(s->node) ? !daemon_live(s->node) : is_active(s->node)) return true;
    return is_repairing();
}

/* The coordinator acts only on recent probes, so its timers are punctual at the start of each hour, and until
 * a quarantine, a start or a repair is complete. */
static void pass_hour(void)
{
    const uint64_t end_ms = sim.now_ms - sim.now_ms % HOUR + HOUR;
    sim_set_idle(2 * SECOND);
    do {
        set_doze(is_repairing() ? 0 : DOZE_MS);
        sim_run(15 * SECOND);
    } while (is_changing() && sim.now_ms + MINUTE < end_ms);
    set_doze(DOZE_MS);
    sim_set_idle(IDLE_MS);
    sim_run(end_ms - sim.now_ms);
}

/* ---- nights ---- */

static void at_dusk(struct sleeper *s, uint32_t day)
{
    if (!is_active(s->node) && !s->days_kept_out++) s->first_kept_out = s->nights;
    if (day % s->every_days) return;
    s->nights++;
    machine_lose_power(s->node->machine);
}

static void at_dawn(const struct sleeper *s)
{
    if (daemon_running(s->node)) return;
    SIM_CHECK(!is_active(s->node), "the night of %s went unnoticed", s->node->machine->name);
    daemon_start(s->node);
}

static void pass_day(uint32_t day)
{
    while (sim.now_ms < day * DAY) {
        const uint64_t hour = sim.now_ms % DAY / HOUR;
        for (struct sleeper *s = sleepers; s < sleepers + SLEEPERS; s++) {
            if (hour == DUSK) at_dusk(s, day);
            if (hour == DAWN) at_dawn(s);
        }
        pass_hour();
        absent_owners_step();
    }
}

static uint64_t earned_by(const struct daemon *d)
{
    uint32_t row = dsdn_earning_find(nights_state(), d->key.public_key);
    return row == DSDN_NO_ROW ? 0 : dsdn_earning_at(nights_state(), row)->units;
}

static uint64_t staked(void)
{
    return dsdn_supply_at(nights_state(), dsdn_supply_find(nights_state(), "\0"))->staked;
}

static void check_nodes(void)
{
    const struct sleeper *nightly = &sleepers[NIGHTLY], *weekly = &sleepers[WEEKLY];
    for (const struct sleeper *s = sleepers; s < sleepers + SLEEPERS; s++)
        printf("%s: off for %u nights, kept out on %u days, earned %.3f tokens\n", s->node->machine->name,
               s->nights, s->days_kept_out, in_tokens(earned_by(s->node)));
    SIM_CHECK(staked() == NIGHTS_NODES * NODE_STAKE, "a node was slashed");
    SIM_CHECK(!weekly->days_kept_out, "a night a week kept a node out of service");
    /* Ten quarantines of just under eight hours exceed 72 hours. */
    SIM_CHECK(nightly->first_kept_out >= 10 && nightly->first_kept_out <= 12,
              "the node was first kept out after %u nights", nightly->first_kept_out);
    SIM_CHECK(earned_by(nightly->node) < earned_by(weekly->node), "being off every night cost no rent");
}

static void live(uint64_t seed, uint32_t days)
{
    network_create(seed, (struct network_plan){.profile = "mainnet",
                                               .parameters = USUAL_CHECKPOINTS,
                                               .nodes = NIGHTS_NODES,
                                               .users = NIGHTS_USERS});
    network_start();
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->track_writes = false;
    income_begin();
    absent_owners_upload(days * DAY);
    sleepers[NIGHTLY] = (struct sleeper){.node = absent_owners_holder(0), .every_days = 1};
    sleepers[WEEKLY] = (struct sleeper){.node = absent_owners_holder(1), .every_days = 7};
    for (uint32_t day = 1; day <= days; day++) pass_day(day);
    set_doze(0);
    sim_set_idle(SECOND);
    income_end();
    check_nodes();
    absent_owners_end();
    SIM_CHECK(dsdn_head(nights_state())->outage_ms < days * 10 * MINUTE,
              "late timers delayed the deadlines by %llu ms",
              (unsigned long long)dsdn_head(nights_state())->outage_ms);
    network_end();
}

SCENARIO(nights, 1)
{
    live(seed, 60);
}

SCENARIO(nights_year, 0)
{
    live(seed, 365);
}
