/* schedule.c: which node computes what.  Like placement it follows from the state, so nobody chooses who earns. */
#include "log/hash.h"
#include "roles/amount.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/book/queries.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "roles/work/failure.h"
#include "roles/work/queries.h"
#include "roles/work/score.h"
#include "statemachine/ring.h"

void dsdn_work_key(const uint8_t submitter[32], const uint8_t workload[32], uint8_t key[32])
{
    uint8_t message[64];
    memcpy(message, submitter, 32);
    memcpy(message + 32, workload, 32);
    dsdn_tagged("dsdn/workload/2", message, sizeof message, key);
}

enum {
    PLACES = DSDN_WORK_PLACES,
    QUEUE = DSDN_WORK_QUEUE,
    LIGHT_MB = 512,
    CANDIDATES_MAX = 8 /* of the parameter schedule_candidates */
};
#define LIGHT_NS 60000000000ull

bool dsdn_worker_fits(const struct dsdn_row_worker *worker, const struct dsdn_row_workload *w)
{
    return worker->on_ring && worker->programs >= dsdn_programs_needed(w->kind) && w->cpu <= worker->cpu &&
           w->memory_mb <= worker->memory_mb && w->gpu <= worker->gpu;
}

bool dsdn_work_heavy(const struct dsdn_row_workload *w)
{
    if (w->kind == DSDN_WORK_WASM) return w->steps_max > DSDN_WORK_LIGHT_STEPS;
    return w->gpu || w->memory_mb > LIGHT_MB || !w->steps_max || dsdn_capped_mul(w->steps_max, w->cpu) > LIGHT_NS;
}

/* Two results of one operator are one.  `other`: a node, or zeros. */
static bool apart(const struct dsdn_state *s, const struct dsdn_row_node *n, const uint8_t other[32])
{
    uint32_t row = dsdn_zero32(other) ? DSDN_NO_ROW : dsdn_node_find(s, other);
    return row == DSDN_NO_ROW || !dsdn_chain_affinity(s, n->operator, dsdn_node_at(s, row)->operator);
}

static bool suits(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_node *n, uint64_t time_ms)
{
    return !dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms) && !dsdn_equal32(n->id, w->node) &&
           w->disk_gb <= n->capacity_gb && !dsdn_chain_affinity(s, n->operator, w->submitter) && apart(s, n, w->second) &&
           apart(s, n, w->third);
}

static void ring_from(struct dsdn_ring_walk *walk, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint8_t number)
{
    uint8_t message[33], place[32];
    memcpy(message, w->workload, 32);
    message[32] = number;
    dsdn_tagged("dsdn/schedule/2", message, sizeof message, place);
    dsdn_ring_begin(walk, &s->tables[dsdn_TABLE_worker], dsdn_load64_be(place));
}

/* What speaks against a node, the worst in the highest bit. */
enum { SMALL = 1, FULL = 2, BEHIND = 4, NOBODY = 8 };

/* The first suitable workers of the best rank that a walk has met. */
struct candidates {
    struct {
        uint32_t worker, node; /* rows */
        uint32_t idle;         /* slots */
    } list[CANDIDATES_MAX];
    uint32_t cnt, most, rank;
};

static bool has_room_for(const struct candidates *k, uint32_t worker, uint32_t rank)
{
    for (uint32_t i = 0; i < k->cnt; i++)
        if (k->list[i].worker == worker) return false;
    return rank < k->rank || (rank == k->rank && k->cnt < k->most);
}

static void consider(struct candidates *k, const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, uint32_t row,
                     uint32_t given)
{
    const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
    struct dsdn_open_slots open = dsdn_book_open_slots(s, worker);
    uint32_t busy = open.busy + given, rank = (worker->behind_ms > time_ms ? BEHIND : 0u) | (busy >= open.slots ? FULL : 0u);
    if (!has_room_for(k, row, rank) || busy >= QUEUE * open.slots || !dsdn_worker_fits(worker, w)) return;
    uint32_t node = dsdn_node_find(s, worker->node);
    if (node == DSDN_NO_ROW) return; /* a checkpoint made the worker up */
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (dsdn_work_heavy(w) && !dsdn_work_datacenter(s, n, time_ms)) rank |= SMALL;
    if (!has_room_for(k, row, rank) || !suits(s, w, n, time_ms)) return;
    if (dsdn_work_needs_attestation(w->kind) && dsdn_attestation_refusal(s, n->id, time_ms)) return;
    if (rank < k->rank) k->cnt = 0;
    k->rank = rank;
    k->list[k->cnt].worker = row;
    k->list[k->cnt].node = node;
    k->list[k->cnt++].idle = busy < open.slots ? open.slots - busy : 0;
}

static uint32_t best_of(const struct candidates *k, const struct dsdn_state *s, uint64_t time_ms)
{
    uint32_t best = k->cnt ? k->list[0].worker : DSDN_NO_ROW;
    int64_t highest = INT64_MIN;
    for (uint32_t i = 0; k->cnt > 1 && i < k->cnt; i++) {
        int64_t score = dsdn_work_score(s, dsdn_worker_at(s, k->list[i].worker), dsdn_node_at(s, k->list[i].node), k->list[i].idle, time_ms);
        if (score <= highest) continue;
        highest = score;
        best = k->list[i].worker;
    }
    return best;
}

/* Only a few workers are compared, so that no score, however high, attracts more than a few times a node's share of the ring. */
static uint32_t candidates_wanted(const struct dsdn_state *s)
{
    int64_t wanted = dsdn_state_v5(s) ? DSDN_SETTING(s, schedule_candidates) : 1;
    return wanted >= 1 && wanted <= CANDIDATES_MAX ? (uint32_t)wanted : 1;
}

uint32_t dsdn_work_plan(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, const uint16_t *given)
{
    struct candidates k = {.most = candidates_wanted(s), .rank = NOBODY};
    struct dsdn_ring_walk walk;
    uint32_t crew[DSDN_WORK_SEATS];
    if (w->pricing == DSDN_PRICING_AUCTION) return DSDN_NO_ROW;
    if (w->pricing == DSDN_PRICING_CONTRACT) return dsdn_contract_plan(s, w->contract, w, time_ms);
    if (dsdn_work_drawn(s, w)) return dsdn_work_crew(s, w, time_ms, crew) ? crew[0] : DSDN_NO_ROW;
    /* A node that has failed or refused is not asked first again. */
    ring_from(&walk, s, w, (uint8_t)(w->tries + (dsdn_work_pays_for_use(s, w) ? w->demoted_len / 32 : 0)));
    for (uint32_t i = 0, row; (k.rank || k.cnt < k.most) && i < PLACES && (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; i++)
        consider(&k, s, w, time_ms, row, given ? given[row] : 0u);
    return best_of(&k, s, time_ms);
}

uint32_t dsdn_work_planned(const struct dsdn_state *s, uint32_t workload, uint64_t time_ms)
{
    uint32_t row = dsdn_work_plan(s, dsdn_workload_at(s, workload), time_ms, NULL);
    return row == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_node_find(s, dsdn_worker_at(s, row)->node);
}

bool dsdn_work_could_further(const struct dsdn_state *s, uint32_t workload, uint32_t node, uint64_t time_ms)
{
    const struct dsdn_row_workload *w = dsdn_workload_at(s, workload);
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (dsdn_work_drawn(s, w)) return dsdn_work_awaits(w, n->id);
    uint32_t worker = dsdn_worker_find(s, n->id);
    return worker != DSDN_NO_ROW && dsdn_worker_fits(dsdn_worker_at(s, worker), w) && suits(s, w, n, time_ms) &&
           apart(s, n, w->node);
}

static uint32_t awaited_nodes(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint32_t nodes[2])
{
    const uint8_t *const awaited[] = {w->awaited1, w->awaited2};
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < 2; i++)
        if (!dsdn_zero32(awaited[i]) && (nodes[cnt] = dsdn_node_find(s, awaited[i])) != DSDN_NO_ROW) cnt++;
    return cnt;
}

/* They are not assigned, so they must stay the same while they compute: how busy they are does not count. */
uint32_t dsdn_work_further(const struct dsdn_state *s, uint32_t workload, uint64_t time_ms, uint32_t nodes[2])
{
    enum { FURTHER = 128 }; /* another place than that of the first node */
    const struct dsdn_row_workload *w = dsdn_workload_at(s, workload);
    uint32_t said = 1u + !dsdn_zero32(w->second) + !dsdn_zero32(w->third), missing = w->replicas > said ? w->replicas - said : 0;
    uint32_t cnt = 0;
    struct dsdn_ring_walk walk;
    if (dsdn_work_drawn(s, w)) return awaited_nodes(s, w, nodes);
    if (!missing || missing > 2) return 0;
    for (int behind = 0; behind < 2 && cnt < missing; behind++) {
        ring_from(&walk, s, w, (uint8_t)(FURTHER + w->tries));
        for (uint32_t i = 0, row; i < PLACES && cnt < missing && (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; i++) {
            const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
            if ((worker->behind_ms > w->assigned_ms) != behind || !dsdn_worker_fits(worker, w)) continue;
            uint32_t node = dsdn_node_find(s, worker->node);
            if (node != DSDN_NO_ROW && dsdn_work_could_further(s, workload, node, time_ms) &&
                (!cnt || apart(s, dsdn_node_at(s, node), dsdn_node_at(s, nodes[0])->id)))
                nodes[cnt++] = node;
        }
    }
    return cnt;
}

void dsdn_work_of_submitter(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t submitter[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_workload], 0, submitter, 32);
}

void dsdn_work_of_node(struct dsdn_walk *w, const struct dsdn_state *s, const uint8_t node[32])
{
    dsdn_walk_begin(w, &s->tables[dsdn_TABLE_workload], 1, node, 32);
}
