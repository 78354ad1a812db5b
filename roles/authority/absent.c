/* absent.c: the replicas of a node that is away stay live for leave_ms.  Where that leaves too few within
 * reach, they are challenged, so that they become suspect after answer_ms and are rebuilt
 * (docs/explanation/placement.md). */
#include "roles/authority/planner.h"

#include "roles/storage/copies.h"
#include "roles/storage/queries.h"
#include "roles/storage/stripe.h"

void absent_find(struct dsdn_authority *a, const struct dsdn_state *s)
{
    const struct dsdn_liveness *l = a->options.liveness;
    for (uint32_t i = 0; l && i < l->cnt; i++) {
        const struct dsdn_node_health *h = &l->nodes[i];
        bool fails = h->failing_ms >= l->grace_ms || h->isolation.confined;
        uint32_t node = h->watched && fails ? dsdn_node_find(s, h->id) : DSDN_NO_ROW;
        if (node == DSDN_NO_ROW || dsdn_node_at(s, node)->status == DSDN_NODE_ACTIVE) continue;
        a->loads[node].away = true;
        a->loads[node].asked_until = dsdn_node_at(s, node)->asked_until;
        a->away_cnt++;
    }
}

static const struct dsdn_row_replica *replica_at(const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    return dsdn_replica_at(s, dsdn_query_replica(s, chunk, node));
}

static uint32_t sending(const struct dsdn_authority *a, uint32_t node)
{
    return a->loads[node].out.small + a->loads[node].out.large;
}

uint32_t absent_reachable(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                          uint32_t *source)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    uint32_t cnt = 0, best = DSDN_NO_ROW;
    for (uint32_t i = 0; i < k->holders_cnt; i++) {
        uint32_t node = k->holders[i];
        if (a->loads[node].away) continue;
        if (k->live_cnt < k->holders_cnt && replica_at(s, chunk, node)->state != DSDN_REPLICA_LIVE) continue;
        if (!cnt++ || sending(a, node) < sending(a, best)) best = node;
    }
    if (source) *source = best;
    return cnt;
}

int absent_margin(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    struct dsdn_stripe stripe;
    if (!dsdn_stripe_of(s, chunk, &stripe)) return (int)absent_reachable(a, s, chunk, NULL) - 1;
    int pieces = 0;
    for (uint32_t i = 0; i < stripe.n; i++)
        pieces += stripe.piece[i] != DSDN_NO_ROW && absent_reachable(a, s, stripe.piece[i], NULL);
    return pieces - stripe.k;
}

bool absent_urgent(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    return absent_margin(a, s, chunk) <= (dsdn_chunk_is_piece(s, chunk) ? 1 : 0);
}

/* Only if that is quicker than leave_end, and once in an absence: a node that answers through the log has its
 * data. */
static bool worth_challenging(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk, uint32_t node)
{
    const struct dsdn_row_node *n = dsdn_node_at(s, node);
    if (!a->loads[node].away || n->absent_ms > n->status_ms) return false;
    if (DSDN_SETTING(s, leave_ms) <= DSDN_SETTING(s, answer_ms)) return false;
    const struct dsdn_row_replica *r = replica_at(s, chunk, node);
    if (r->state != DSDN_REPLICA_LIVE || r->deadline_ms || r->leaving == DSDN_LEAVING_LOST) return false;
    return r->since_ms < n->status_ms;
}

/* Without a source nothing can be rebuilt, and a challenge would only put the holders' stake at risk. */
bool absent_endangers(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk)
{
    const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
    if (!a->away_cnt || absent_reachable(a, s, chunk, NULL) == k->live_cnt) return false;
    if (!absent_urgent(a, s, chunk) || absent_margin(a, s, chunk) < 0) return false;
    for (uint32_t i = 0; i < k->holders_cnt; i++)
        if (worth_challenging(a, s, chunk, k->holders[i])) return true;
    return false;
}

static void challenge(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk,
                      uint32_t node)
{
    const struct dsdn_row_node so_far = {.asked_until = a->loads[node].asked_until};
    const struct dsdn_ev_replica_missing_reported e = {dsdn_chunk_at(s, chunk)->chunk,
                                                       dsdn_node_at(s, node)->id, time_ms};
    uint64_t until = dsdn_challenge_slot(s, &so_far, dsdn_clock_latest(s));
    if (until && planner_add(&a->closing, dsdn_EVENT_replica_missing_reported, &e))
        a->loads[node].asked_until = until;
}

void absent_challenge(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms)
{
    uint32_t cnt = backlog_slice(&a->backlog, s, LIST_ENDANGERED);
    for (uint32_t i = 0; i < cnt && a->closing.cnt < a->closing.limit; i++) {
        uint32_t chunk = a->backlog.slice[i];
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        struct dsdn_placement successor;
        if (dsdn_chunk_to_go(s, chunk) || !absent_endangers(a, s, chunk)) continue;
        if (!dsdn_placement_plan(s, time_ms, chunk, 1, &successor)) continue;
        for (uint32_t j = 0; j < k->holders_cnt; j++)
            if (worth_challenging(a, s, chunk, k->holders[j]))
                challenge(a, s, time_ms, chunk, k->holders[j]);
    }
}
