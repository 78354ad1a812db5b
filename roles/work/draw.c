/* draw.c: selects the nodes of a redundant workload (docs/formats/v3-compute.md).
 *
 * Every eligible worker gets a ticket, which is a hash of its key and of a seed that did not exist at the submission.  The lowest
 * tickets win.  Neither the workload's ID nor a node's key gives an advantage, and a worker that withdraws after it has seen the
 * seed does not change the order of the others.  What a node did with other workloads does not count: anybody can overload it. */
#include "log/hash.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "roles/work/work.h"
#include "statemachine/ring.h"

void dsdn_crew_await_seed(struct dsdn_context *c, struct dsdn_row_workload *w)
{
    w->submitted_ms = c->time_ms;
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, dsdn_time_after(dsdn_clock(c), 1), DSDN_DEADLINE_work_draw, w->workload, 32);
}

/* With a primary the seed must not depend on the batch's time, which the sequencer chooses. */
void dsdn_fire_work_draw(struct dsdn_context *c, const uint8_t subject[72])
{
    uint8_t message[72];
    uint32_t row = dsdn_workload_find(c->state, subject);
    if (row == DSDN_NO_ROW || !dsdn_zero32(dsdn_workload_at(c->state, row)->seed)) return;
    memcpy(message, subject, 32);
    memcpy(message + 32, c->origin.hash, 32);
    dsdn_store64(message + 64, c->has_primary ? 0 : c->time_ms);
    dsdn_tagged("dsdn/work-seed/3", message, sizeof message, dsdn_workload_edit(c->state, row)->seed);
}

struct candidate {
    uint64_t ticket;
    uint32_t worker, node; /* rows */
    bool declined;         /* it comes after all others */
};

/* Only a relation that both wallets have signed counts.  Anybody can create the others, and could exclude honest nodes so. */
static bool same_owner(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32])
{
    return dsdn_chain_affinity(s, a, b) & DSDN_AFFINE_SAME_OWNER;
}

static bool is_eligible(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_node *n,
                        uint64_t time_ms)
{
    return n->status_ms <= w->submitted_ms && !dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms) &&
           w->disk_gb <= n->capacity_gb && !same_owner(s, n->operator, w->submitter);
}

/* A worker is listed once for each of its places. */
static uint32_t list_candidates(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms,
                                struct candidate out[DSDN_WORK_PLACES])
{
    uint8_t attempt[33], message[64], ticket[32];
    struct dsdn_ring_walk walk;
    uint32_t cnt = 0;
    memcpy(attempt, w->seed, 32);
    attempt[32] = w->tries;
    dsdn_tagged("dsdn/work-try/3", attempt, sizeof attempt, message);
    dsdn_ring_begin(&walk, &s->tables[dsdn_TABLE_worker], dsdn_load64_be(message));
    for (uint32_t i = 0, row; i < DSDN_WORK_PLACES && (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; i++) {
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
        if (worker->joined_ms > w->submitted_ms || !dsdn_worker_fits(worker, w)) continue;
        uint32_t node = dsdn_node_find(s, worker->node);
        if (node == DSDN_NO_ROW || !is_eligible(s, w, dsdn_node_at(s, node), time_ms)) continue;
        memcpy(message + 32, worker->node, 32);
        dsdn_tagged("dsdn/work-ticket/3", message, sizeof message, ticket);
        out[cnt++] = (struct candidate){dsdn_load64_be(ticket), row, node, dsdn_equal32(worker->node, w->declined)};
    }
    return cnt;
}

static bool precedes(const struct dsdn_state *s, const struct candidate *a, const struct candidate *b)
{
    if (a->declined != b->declined) return b->declined;
    if (a->ticket != b->ticket) return a->ticket < b->ticket;
    return memcmp(dsdn_node_at(s, a->node)->id, dsdn_node_at(s, b->node)->id, 32) < 0;
}

uint32_t dsdn_work_crew(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, uint32_t workers[3])
{
    struct candidate candidates[DSDN_WORK_PLACES];
    const uint8_t *operators[DSDN_WORK_SEATS];
    if (dsdn_zero32(w->seed)) return 0;
    uint32_t listed = list_candidates(s, w, time_ms, candidates), cnt = 0;
    for (; cnt < w->replicas && cnt < DSDN_WORK_SEATS; cnt++) {
        const struct candidate *best = NULL;
        for (const struct candidate *k = candidates; k < candidates + listed; k++) {
            bool wins = !best || precedes(s, k, best);
            for (uint32_t i = 0; wins && i < cnt; i++) wins = !same_owner(s, dsdn_node_at(s, k->node)->operator, operators[i]);
            if (wins) best = k;
        }
        if (!best) break;
        workers[cnt] = best->worker;
        operators[cnt] = dsdn_node_at(s, best->node)->operator;
    }
    return cnt >= dsdn_work_needed(w) ? cnt : 0;
}
