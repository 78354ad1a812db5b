/* draw.c: selects the nodes of a redundant workload (docs/rules/work.md).
 *
 * Every eligible worker gets a ticket, which is a hash of the workload's key and of the node's key and salt.  The lowest tickets
 * win.  Nothing in a ticket is the sequencer's choice, so a submitter knows the order before anybody else learns the key, and can
 * check the result against it (products/compute/client/work/draw.h).  What a node did with other workloads does not count: anybody can overload it. */
#include "log/hash.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "roles/work/work.h"
#include "statemachine/ring.h"

uint64_t dsdn_work_draw_start(const struct dsdn_row_workload *w)
{
    return dsdn_load64_be(w->workload);
}

/* The salt keeps an operator who has learned the workload's key from choosing a node key with a good ticket. */
uint64_t dsdn_work_ticket(const struct dsdn_row_workload *w, const struct dsdn_row_node *n)
{
    uint8_t message[96], ticket[32];
    memcpy(message, w->workload, 32);
    memcpy(message + 32, n->id, 32);
    memcpy(message + 64, n->salt, 32);
    dsdn_tagged("dsdn/work-ticket/3", message, sizeof message, ticket);
    return dsdn_load64_be(ticket);
}

/* Only a relation that both wallets have signed counts.  Anybody can create the others, and could exclude honest nodes so. */
bool dsdn_work_same_owner(const struct dsdn_state *s, const uint8_t a[32], const uint8_t b[32])
{
    return dsdn_chain_affinity(s, a, b) & DSDN_AFFINE_SAME_OWNER;
}

bool dsdn_work_eligible(const struct dsdn_state *s, const struct dsdn_row_workload *w, const struct dsdn_row_node *n, uint64_t time_ms)
{
    return !n->unplaced && !dsdn_gate_papers(n->tls_not_after, n->binding_expiry, time_ms) && w->disk_gb <= n->capacity_gb &&
           !dsdn_work_same_owner(s, n->operator, w->submitter);
}

/* The column has room for two attempts.  No draw follows the third. */
void dsdn_crew_demote(struct dsdn_row_workload *w, const uint8_t node[32])
{
    if (dsdn_zero32(node) || w->demoted_len + 32u > sizeof w->demoted) return;
    memcpy(w->demoted + w->demoted_len, node, 32);
    w->demoted_len += 32;
}

static uint32_t demotions(const struct dsdn_row_workload *w, const uint8_t node[32])
{
    uint32_t cnt = 0;
    for (uint32_t at = 0; at < w->demoted_len && at < sizeof w->demoted; at += 32) cnt += dsdn_equal32(w->demoted + at, node);
    return cnt;
}

struct candidate {
    uint64_t ticket;
    uint32_t worker, node; /* rows */
    uint32_t demotions;
};

/* A worker is listed once for each of its places. */
static uint32_t list_candidates(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms,
                                struct candidate out[DSDN_WORK_PLACES])
{
    struct dsdn_ring_walk walk;
    uint32_t cnt = 0;
    dsdn_ring_begin(&walk, &s->tables[dsdn_TABLE_worker], dsdn_work_draw_start(w));
    for (uint32_t i = 0, row; i < DSDN_WORK_PLACES && (row = dsdn_ring_next(&walk)) != DSDN_NO_ROW; i++) {
        const struct dsdn_row_worker *worker = dsdn_worker_at(s, row);
        if (worker->joined_ms > w->submitted_ms || !dsdn_worker_fits(worker, w)) continue;
        uint32_t node = dsdn_node_find(s, worker->node);
        const struct dsdn_row_node *n = node == DSDN_NO_ROW ? NULL : dsdn_node_at(s, node);
        if (!n || n->status_ms > w->submitted_ms || !dsdn_work_eligible(s, w, n, time_ms)) continue;
        out[cnt++] = (struct candidate){dsdn_work_ticket(w, n), row, node, demotions(w, n->id)};
    }
    return cnt;
}

static bool precedes(const struct dsdn_state *s, const struct candidate *a, const struct candidate *b)
{
    if (a->demotions != b->demotions) return a->demotions < b->demotions;
    if (a->ticket != b->ticket) return a->ticket < b->ticket;
    return memcmp(dsdn_node_at(s, a->node)->id, dsdn_node_at(s, b->node)->id, 32) < 0;
}

uint32_t dsdn_work_crew(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t time_ms, uint32_t workers[3])
{
    struct candidate candidates[DSDN_WORK_PLACES];
    const uint8_t *operators[DSDN_WORK_SEATS];
    uint32_t listed = list_candidates(s, w, time_ms, candidates), cnt = 0;
    for (; cnt < w->replicas && cnt < DSDN_WORK_SEATS; cnt++) {
        const struct candidate *best = NULL;
        for (const struct candidate *k = candidates; k < candidates + listed; k++) {
            bool wins = !best || precedes(s, k, best);
            for (uint32_t i = 0; wins && i < cnt; i++) wins = !dsdn_work_same_owner(s, dsdn_node_at(s, k->node)->operator, operators[i]);
            if (wins) best = k;
        }
        if (!best) break;
        workers[cnt] = best->worker;
        operators[cnt] = dsdn_node_at(s, best->node)->operator;
    }
    return cnt >= dsdn_work_needed(w) ? cnt : 0;
}
