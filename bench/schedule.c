/* schedule.c: how long the selection of nodes for a workload takes, with and without the check against self-dealing.
 *
 * Each operator has ten nodes, and the submitter operates a tenth of all.  The check cannot be turned off in the product, so the
 * linker redirects dsdn_chain_affinity to this file.  Times are CPU time, the median of all rounds. */
#include "tests/support/rent_util.h"

#include "bench/workload.h"
#include "roles/work/queries.h"
#include "sinks/schedule/schedule.h"

#include <stdio.h>

enum { ROUNDS = 15, PER_OPERATOR = 10, OWN_EVERY = 10, OPERATOR_KEYS = 1 << 20, WORKLOAD_KEYS = 2 << 20 };

static struct chain chain;
static bool checking = true;

uint8_t __real_dsdn_chain_affinity(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32]);
uint8_t __wrap_dsdn_chain_affinity(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32]);
uint8_t __wrap_dsdn_chain_affinity(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32])
{
    return checking ? __real_dsdn_chain_affinity(s, a, b) : 0;
}

static void add_node(uint32_t number)
{
    struct dsdn_state *s = chain_state(&chain);
    uint8_t id[32], previous[32];
    made_key(number, id);
    uint32_t row = chain_node(&chain, id, DSDN_NODE_ROLE_STORAGE, 0, DSDN_NODE_ACTIVE), operator = number / PER_OPERATOR;
    struct dsdn_row_node *n = dsdn_node_edit_indexed(s, row);
    made_key(OPERATOR_KEYS + (operator % OWN_EVERY ? operator : 0), n->operator);
    dsdn_state_settle(s);
    dsdn_node_ring(s, row);
    dsdn_state_settle(s);
    struct dsdn_ev_worker_declared worker = rent_worker(&chain, NODE_0);
    worker.node_id = id;
    gives(OK, chain_made_event(&chain, id, dsdn_EVENT_worker_declared, &worker));
    if (number % PER_OPERATOR == 0) return;
    made_key(number - 1, previous); /* so that the check has a table to search */
    struct dsdn_ev_wallet_affinity_declared related = {.a = previous, .b = id, .kind = 1, .evidence = id};
    gives(OK, chain_event(&chain, AUTHORITY, dsdn_EVENT_wallet_affinity_declared, &related));
}

/* Each selector returns the row of a worker. */
static uint32_t select_one(const struct dsdn_row_workload *w)
{
    return dsdn_work_plan(chain_state(&chain), w, chain.time_ms, NULL);
}

static uint32_t select_three(const struct dsdn_row_workload *w)
{
    struct dsdn_row_workload redundant = *w;
    uint32_t workers[DSDN_WORK_SEATS];
    redundant.replicas = DSDN_WORK_SEATS;
    assert_int_equal(dsdn_work_crew(chain_state(&chain), &redundant, chain.time_ms, workers), DSDN_WORK_SEATS);
    return workers[0];
}

static void report_stats(void *self, const uint8_t node[32], double values[DSDN_STAT_CNT])
{
    (void)self;
    for (int i = 0; i < DSDN_STAT_CNT; i++) values[i] = 1 + node[i];
}

static uint32_t select_by_score(const struct dsdn_row_workload *w)
{
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_schedule request = {.state = s, .time_ms = chain.time_ms, .cpu = 1, .weights = {1, 1, 1, 1, 1}, .stats = report_stats};
    memcpy(request.workload, w->workload, 32);
    uint32_t node = dsdn_schedule_choose(&request).node;
    assert_true(node != DSDN_NO_ROW);
    return dsdn_worker_find(s, dsdn_node_at(s, node)->id);
}

static const struct selector {
    const char *name;
    uint32_t (*select)(const struct dsdn_row_workload *w);
    uint32_t calls; /* in a round */
    bool has_submitter;
} selectors[] = {{"one node", select_one, 2000, true}, {"three nodes", select_three, 20, true}, {"POST /schedule", select_by_score, 5, false}};

/* Returns microseconds per call, and adds the workloads that went to the submitter's own nodes to *own. */
static double run_round(const struct selector *selector, uint32_t round, uint32_t *own)
{
    static uint8_t keys[2000][32];
    static uint32_t chosen[2000];
    const struct dsdn_state *s = chain_state(&chain);
    struct dsdn_row_workload w = {.kind = DSDN_WORK_WASM, .steps_max = 1000, .cpu = 1, .memory_mb = 64, .submitted_ms = chain.time_ms};
    made_key(OPERATOR_KEYS, w.submitter);
    for (uint32_t i = 0; i < selector->calls; i++) made_key(WORKLOAD_KEYS + round * selector->calls + i, keys[i]);
    double begun = workload_used();
    for (uint32_t i = 0; i < selector->calls; i++) {
        memcpy(w.workload, keys[i], 32);
        chosen[i] = selector->select(&w);
    }
    double took = workload_used() - begun;
    for (uint32_t i = 0; i < selector->calls; i++) {
        assert_true(chosen[i] != DSDN_NO_ROW);
        *own += dsdn_equal32(dsdn_node_at(s, dsdn_node_find(s, dsdn_worker_at(s, chosen[i])->node))->operator, w.submitter);
    }
    return 1e6 * took / selector->calls;
}

static void measure(uint32_t nodes, const struct selector *selector)
{
    struct samples times[2] = {{.cnt = 0}, {.cnt = 0}};
    uint32_t own[2] = {0, 0};
    for (uint32_t round = 0; round < ROUNDS; round++)
        for (uint32_t k = round; k < round + 2; k++) { /* each is first in turn */
            checking = k % 2;
            samples_add(&times[checking], run_round(selector, round, &own[checking]));
        }
    checking = true;
    double with = samples_median(&times[1]), without = samples_median(&times[0]), calls = ROUNDS * selector->calls;
    printf("%6u  %-15s %9.2f us", nodes, selector->name, with);
    if (selector->has_submitter) {
        printf(" %9.2f us %+7.0f %% %9.1f %% %7.1f %%", without, 100 * (with / without - 1), 100 * own[1] / calls, 100 * own[0] / calls);
        assert_true(!own[1] && own[0]);
    }
    putchar('\n');
}

int main(void)
{
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1); /* or a failed assertion prints nothing */
    rent_open(&chain, (struct chain_options){.version = 3, .parameters = {{"row_fee", 0}}});
    dsdn_engine_observe(chain.log.engine, NULL, NULL);
    printf("%6s  %-15s %12s %12s %9s %11s %9s\n", "nodes", "selection", "with check", "without", "overhead", "own nodes", "without");
    for (uint32_t nodes = 100, added = 0; nodes <= 10000; nodes *= 10) {
        while (added < nodes) add_node(added++);
        for (size_t i = 0; i < sizeof selectors / sizeof *selectors; i++) measure(nodes, &selectors[i]);
    }
    chain_close(&chain);
    return 0;
}
