/* players.c: the scenarios with self-interested players. */
#include "tests/simulator/players/players.h"

#include "roles/storage/queries.h"
#include "tests/simulator/players/disks.h"

#include <stdio.h>
#include <stdlib.h>

static uint64_t counted_ms;

void players_visit_replicas(uint64_t step_ms, replica_visitor *visit)
{
    const struct dsdn_state *s = players_state();
    const struct dsdn_table *replicas = &s->tables[dsdn_TABLE_replica];
    double byte_price = (double)DSDN_SETTING(s, storage_price) / (1 << 30) * (double)step_ms / (double)(30 * DAY);
    for (uint32_t row = 0; row < replicas->row_end; row++) {
        if (!dsdn_table_live(replicas, row)) continue;
        const struct dsdn_row_replica *r = dsdn_replica_at(s, row);
        uint32_t chunk = dsdn_chunk_find(s, r->chunk);
        if (r->state != DSDN_REPLICA_LIVE || dsdn_chunk_to_go(s, chunk)) continue;
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        visit(dsdn_object_at(s, k->object)->owner, dsdn_node_at(s, dsdn_node_find(s, r->node)), byte_price * (double)dsdn_rent_size(k->size, 1));
    }
}

uint64_t isolated_probes(const char *result)
{
    char name[64];
    (void)snprintf(name, sizeof name, "dsdn_isolation_probes_total{result=\"%s\"} ", result);
    const char *found = strstr(http_get(network.users[0]->machine, network.coordinator, "/metrics").body, name);
    SIM_CHECK(found, "the metric is missing");
    return strtoull(found + strlen(name), NULL, 10);
}

/* Idle timers are late, which makes the run fast, but not so late that the fair clock falls behind. */
static void set_lateness(bool busy)
{
    for (uint32_t i = 0; i < network.node_cnt; i++) machine_set_doze(network.nodes[i]->machine, busy ? 5 * MINUTE : 30 * MINUTE);
    sim_set_idle(busy ? 30 * SECOND : 9 * MINUTE);
}

static void run_until(uint64_t end_ms)
{
    while (sim.now_ms < end_ms) {
        set_lateness(operators_busy());
        sim_run(operators_busy() ? 2 * MINUTE : 10 * MINUTE);
        uint64_t step_ms = sim.now_ms - counted_ms;
        counted_ms = sim.now_ms;
        operators_step(step_ms);
        owners_step(step_ms);
    }
}

static void play(uint64_t seed, uint64_t span_ms, const char *parameters)
{
    network_create(seed, (struct network_plan){.users = OWNERS + OPERATORS, .parameters = parameters});
    for (uint32_t i = 0; i < sim.machine_cnt; i++) sim.machines[i]->track_writes = false;
    network_start();
    operators_begin(span_ms);
    owners_begin(span_ms);
    operators_cheat();
    counted_ms = sim.now_ms;
    run_until(span_ms / 2);
    uint64_t failures = isolated_probes("failed"); /* the nodes that drop data are gone */
    run_until(span_ms);
    SIM_CHECK(isolated_probes("failed") == failures, "honest nodes failed isolation probes");
    operators_lose_shared_disk();
    owners_read();
    run_until(span_ms + 2 * HOUR);
    owners_read();

    printf("seed %llu: %.1f days, of which the fair clock left out %llu minutes; amounts in base units\n", (unsigned long long)seed,
           (double)sim.now_ms / (double)DAY, (unsigned long long)(dsdn_head(players_state())->outage_ms / MINUTE));
    operators_report();
    owners_report();
    SIM_CHECK(dsdn_supply_sound(players_state()), "the supply does not add up");
    for (uint32_t i = 0; i < network.node_cnt; i++) machine_set_doze(network.nodes[i]->machine, 0);
    sim_set_idle(SECOND);
    network_end();
    disks_end();
}

/* What a cheat earns before it is caught varies with the seed, and reaches a quarter of an honest node's income in four days. */
SCENARIO(players, 1)
{
    play(seed, 6 * DAY, "collect_ms=86400000 rent_grace_ms=86400000 " EARLY_REPAIR);
}

SCENARIO(players_year, 0)
{
    play(seed, 365 * DAY, NULL);
}
