#include "products/compute/client/work/draw.h"

#include "client/agent.h"
#include "products/compute/client/work/work_records.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "roles/work/queries.h"
#include "statemachine/ring.h"

#include <stdlib.h>

#define FOLDER "draws"
enum { RECENT_MS = 7 * 86400000 }; /* a worker that is silent for longer is probed */

/* ---- the order ---- */

struct entry {
    uint64_t ticket;
    const struct dsdn_row_node *node;
    bool drawable, silent, excused;
};

static int by_ticket(const void *one, const void *other)
{
    const struct entry *a = one, *b = other;
    if (a->ticket != b->ticket) return a->ticket < b->ticket ? -1 : 1;
    return memcmp(a->node->id, b->node->id, 32);
}

/* A node without room declares no slots but keeps its limits.  One whose operator has switched compute off declares neither. */
static bool offers(const struct dsdn_row_worker *worker, const struct dsdn_row_node *n, const struct dsdn_row_workload *w)
{
    struct dsdn_row_worker offer = *worker;
    offer.on_ring = worker->slots || worker->cpu;
    return dsdn_worker_fits(&offer, w) && w->disk_gb <= n->capacity_gb && !n->retiring && n->status != DSDN_NODE_CLOSED;
}

/* Censorship can get an honest node slashed.  The state does not say whether the operator has also withdrawn stake, so half of the
 * minimum must be left. */
static bool is_staked(const struct dsdn_state *s, const struct dsdn_row_node *n)
{
    if (!dsdn_gate_node_stake(s, n)) return true;
    return (n->cooldown_until || n->fault1_ms) && dsdn_stake_of(s, n->id, n->operator, n->role) >= dsdn_stake_minimum(s, n->role, n->node_class) / 2;
}

/* A new node waits for its salt.  Where no stake is required, anybody can register nodes, so they count only after that. */
static bool is_new(const struct dsdn_state *s, const struct dsdn_row_node *n, uint64_t time_ms)
{
    return n->unplaced && (!dsdn_stake_judged(s) || time_ms < n->registered_ms + 2 * (uint64_t)DSDN_SETTING(s, ring_wait_ms));
}

/* This ignores what others can cause: the status, a lack of room, and a certificate or binding whose renewal was censored. */
static bool counts(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_worker *worker,
                   const struct dsdn_row_node *n, uint64_t time_ms)
{
    return offers(worker, n, w) && is_staked(s, n) && !is_new(s, n, time_ms) && !dsdn_work_same_owner(s, n->operator, w->submitter);
}

static uint32_t list_entries(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, struct entry *entries)
{
    const struct dsdn_table *workers = &s->tables[dsdn_TABLE_worker];
    const uint64_t start = dsdn_work_draw_start(w);
    struct dsdn_ring_walk walk;
    uint32_t cnt = 0;
    dsdn_ring_begin(&walk, workers, start);
    for (uint32_t i = 0; i < DSDN_WORK_PLACES; i++) (void)dsdn_ring_next(&walk);
    for (uint32_t row = 0; row < workers->row_end; row++) {
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
        uint32_t node = dsdn_table_live(workers, row) ? dsdn_node_find(s, worker->node) : DSDN_NO_ROW;
        const struct dsdn_row_node *n = node == DSDN_NO_ROW ? NULL : dsdn_node_at(s, node);
        if (!n || !counts(s, w, worker, n, time_ms) || !dsdn_ring_covers(&walk, start, row)) continue;
        bool drawable = worker->on_ring && dsdn_work_eligible(s, w, n, time_ms);
        entries[cnt++] = (struct entry){.ticket = dsdn_work_ticket(w, n),
                                        .node = n,
                                        .drawable = drawable,
                                        .silent = !drawable && dsdn_node_heard(s, n) + RECENT_MS <= dsdn_clock_latest(s)};
    }
    qsort(entries, cnt, sizeof *entries, by_ticket);
    return cnt;
}

static uint32_t occurrences(const struct draw_order *order, const uint8_t operator[32])
{
    uint32_t times = 0;
    for (uint32_t i = 0; i < order->cnt; i++) times += dsdn_equal32(order->operators[i], operator);
    return times;
}

/* How many entries can affect a verdict, if all silent ones are excused: it is reached within two agreeing operators and
 * DRAW_PASSED_MAX others. */
static uint32_t decisive_entries(const struct entry *entries, uint32_t cnt)
{
    struct draw_order seen = {.cnt = 0};
    uint32_t i = 0;
    for (; i < cnt && seen.cnt < DRAW_PASSED_MAX + 2; i++) {
        const uint8_t *operator = entries[i].node->operator;
        if (!entries[i].silent && !occurrences(&seen, operator)) memcpy(seen.operators[seen.cnt++], operator, 32);
    }
    return i;
}

/* The sequencer can make a worker look dead in the log, so only the client's own probe excuses it. */
static int excuse_dead(struct entry *entries, uint32_t cnt, const struct draw_prober *prober, struct dsdn_error *error)
{
    struct probe *probes = calloc((size_t)cnt + 1, sizeof *probes);
    uint32_t asked = 0;
    if (!probes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for probing %u workers", cnt);
    for (uint32_t i = 0; i < cnt; i++)
        if (entries[i].silent) memcpy(probes[asked++].node, entries[i].node->id, 32);
    int rc = asked ? prober->probe(prober->self, probes, asked, error) : DSDN_OK;
    for (uint32_t i = 0, next = 0; i < cnt; i++)
        if (entries[i].silent) entries[i].excused = probes[next++].result == PROBE_UNREACHABLE;
    free(probes);
    return rc;
}

/* A worker without its full stake can be passed over, but gives its operator no place. */
static void append(const struct dsdn_state *s, struct draw_order *order, const struct dsdn_row_node *n)
{
    static const uint8_t nobody[32];
    const uint8_t *operator = dsdn_gate_node_stake(s, n) ? nobody : n->operator;
    if (occurrences(order, operator) <= DRAW_PASSED_MAX) memcpy(order->operators[order->cnt++], operator, 32);
}

/* The caller frees *entries, after a failure too. */
static int rank_workers(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const struct draw_prober *prober,
                        struct entry **entries, uint32_t *cnt, struct dsdn_error *error)
{
    const uint32_t worker_cnt = s->tables[dsdn_TABLE_worker].live_cnt;
    *cnt = 0;
    *entries = calloc((size_t)worker_cnt + 1, sizeof **entries);
    if (!*entries) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a list of %u workers", worker_cnt);
    *cnt = list_entries(s, w, time_ms, *entries);
    return excuse_dead(*entries, decisive_entries(*entries, *cnt), prober, error);
}

int client_draw_nodes(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const struct draw_prober *prober,
                      struct draw_nodes *nodes, struct dsdn_error *error)
{
    const uint8_t *operators[DRAW_NODES_MAX] = {NULL};
    struct entry *entries;
    uint32_t cnt;
    int rc = rank_workers(s, w, time_ms, prober, &entries, &cnt, error);
    *nodes = (struct draw_nodes){.cnt = 0};
    for (uint32_t i = 0; i < cnt && nodes->cnt < DRAW_NODES_MAX; i++) {
        const struct dsdn_row_node *n = entries[i].node;
        bool skipped = entries[i].excused || dsdn_gate_node_stake(s, n);
        for (uint32_t k = 0; k < nodes->cnt; k++) skipped |= dsdn_work_same_owner(s, n->operator, operators[k]);
        if (skipped) continue;
        operators[nodes->cnt] = n->operator;
        nodes->is_available[nodes->cnt] = entries[i].drawable;
        memcpy(nodes->ids[nodes->cnt++], n->id, 32);
    }
    free(entries);
    return rc;
}

int client_draw_order(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const struct draw_prober *prober,
                      struct draw_order *order, struct dsdn_error *error)
{
    struct entry *entries;
    uint32_t cnt;
    int rc = rank_workers(s, w, time_ms, prober, &entries, &cnt, error);
    order->cnt = 0;
    for (uint32_t i = 0; i < cnt && order->cnt < DRAW_ORDER_MAX; i++)
        if (!entries[i].excused) append(s, order, entries[i].node);
    free(entries);
    return rc;
}

/* ---- the verdict ---- */

/* The agreeing seats that belong to this operator, as bits. */
static uint32_t seats_of(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                         const uint8_t operator[32])
{
    uint32_t seats = 0;
    if (dsdn_zero32(operator)) return 0;
    for (uint32_t seat = 0; seat < DSDN_WORK_SEATS; seat++)
        if (dsdn_work_same_owner(s, operator, dsdn_work_seat_operator(w, x, seat))) seats |= 1u << seat;
    return seats & dsdn_work_liable(x);
}

/* Further workers of an agreeing operator were not passed over: the rules give an operator one seat. */
int client_draw_judge(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_execution *x,
                      const struct draw_order *order, struct dsdn_error *error)
{
    uint32_t passed = 0, found = 0, found_cnt = 0;
    for (uint32_t i = 0; i < order->cnt && found_cnt < 2; i++) {
        uint32_t seats = seats_of(s, w, x, order->operators[i]), fresh = seats & ~found;
        passed += !seats;
        found_cnt += fresh != 0;
        found |= fresh & -fresh;
    }
    if (passed > DRAW_PASSED_MAX)
        return dsdn_fail(error, DSDN_E_PROOF,
                         "the result is not confirmed: the sequencer passed over at least %u workers that the draw put before the "
                         "nodes that agreed.  They may have been down or full, or it may have chosen the nodes",
                         passed);
    if (found_cnt == 2) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_PROOF, "the result is not confirmed: a node that agreed was not in the draw when the workload was sent");
}

/* ---- records ---- */

int client_draw_record(const char *home, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms,
                       const struct draw_prober *prober, struct dsdn_error *error)
{
    const struct work_record record = {home, FOLDER, w->workload};
    struct draw_order order;
    if (!dsdn_work_drawn(s, w)) return DSDN_OK;
    if (client_work_record_exists(record)) return DSDN_OK; /* the sequencer may have seen the key since then */
    int rc = client_draw_order(s, w, time_ms, prober, &order, error);
    if (rc) return rc;
    const struct dsdn_view bytes = {(const uint8_t *)order.operators, order.cnt * sizeof *order.operators};
    return client_work_record_write(record, s, bytes, error);
}

int client_draw_confirm(const char *home, const struct dsdn_state *s, const uint8_t workload[32], struct dsdn_error *error)
{
    uint32_t row = dsdn_workload_find(s, workload), result = dsdn_execution_find(s, workload);
    struct draw_order order = {.cnt = 0};
    if (row == DSDN_NO_ROW || result == DSDN_NO_ROW) return DSDN_OK;
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    const struct dsdn_row_execution *x = dsdn_execution_at(s, result);
    if (w->state != DSDN_WORK_DONE || !x->agreeing) return DSDN_OK;
    size_t len = 0;
    int rc = client_work_record_read((struct work_record){home, FOLDER, workload}, order.operators, sizeof order.operators, &len, error);
    order.cnt = (uint32_t)(len / sizeof *order.operators);
    return rc ? rc : client_draw_judge(s, w, x, &order, error);
}
