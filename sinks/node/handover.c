/* handover.c: the node's half of moving a replica to a newer node (roles/duties/handover.h). */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/duties/handover.h"
#include "roles/gas/queries.h"
#include "roles/receipts/queries.h"
#include "roles/rent/rent.h"
#include "statemachine/clock.h"

/* The log treats the report as a loss, which voids every receipt of that owner whose proof is not drawn yet. */
static bool collecting(const struct dsdn_node *n, const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    if (!dsdn_rent_known(s)) return false;
    dsdn_receipts_by_node(&walk, s, n->options.key->public_key);
    uint32_t first = dsdn_walk_next(&walk);
    return n->pay.owner_cnt || (first != DSDN_NO_ROW && dsdn_receipt_at(s, first)->state < DSDN_RECEIPT_READY);
}

static const uint8_t *owner_of(const struct dsdn_state *s, uint32_t chunk)
{
    return dsdn_object_at(s, dsdn_chunk_at(s, chunk)->object)->owner;
}

/* Rent that is too small for a receipt is not worth waiting for: the owner of a small file may take years to owe enough. */
static bool forfeits_rent(const struct dsdn_state *s, const uint8_t node[32], const uint8_t owner[32])
{
    uint64_t time_ms = dsdn_head(s)->time_ms;
    uint32_t row = dsdn_rent_known(s) ? dsdn_holding_row(s, owner, node) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW || time_ms <= dsdn_holding_at(s, row)->paid_ms + FORFEIT_MS) return false;
    uint64_t earned = dsdn_rent_earned(s, owner, node, time_ms);
    return earned && earned >= (uint64_t)DSDN_SETTING(s, receipt_min);
}

/* The chunk whose rent the node has just collected, if it should still move, or else the next one. */
static uint32_t candidate(struct handover *h, const struct dsdn_state *s, uint32_t me)
{
    uint64_t time_ms = dsdn_head(s)->time_ms;
    if (!h->asked_ms) return dsdn_handover_next(s, time_ms, me, h->cursor);
    uint32_t chunk = dsdn_chunk_find(s, h->cursor);
    return chunk != DSDN_NO_ROW && dsdn_handover_target(s, time_ms, chunk, me) != DSDN_NO_ROW ? chunk : DSDN_NO_ROW;
}

/* Moves use no part of the quota that the node would need to report half of its replicas lost. */
bool dsdn_node_may_release(const struct dsdn_state *s, uint32_t me)
{
    const struct dsdn_row_node *node = dsdn_node_at(s, me);
    return dsdn_quota_left(s, node, dsdn_head(s)->time_ms) > node->replica_cnt / 2 && dsdn_gas_to_spare(s, node->id);
}

void node_handover_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    struct handover *h = &n->handover;
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    h->due = false;
    if (n->options.direct) return; /* each report would cost it a fee */
    if (me == DSDN_NO_ROW || n->bundle || time_ms < h->next_ms) return;
    h->releases = dsdn_state_v3(s);
    if (h->releases ? !dsdn_handover_timely(s, me) || !dsdn_node_may_release(s, me) : collecting(n, s)) return;
    h->next_ms = time_ms + dsdn_handover_period(s);
    if (h->releases) {
        h->asked_ms = 0;
        h->due = dsdn_handover_next(s, time_ms, me, h->cursor) != DSDN_NO_ROW && !node_task(n, h->cursor);
        return;
    }
    uint32_t chunk = candidate(h, s, me);
    bool may_collect = !h->asked_ms && n->options.collect_ms != DSDN_NODE_ASKED;
    h->asked_ms = 0;
    if (chunk == DSDN_NO_ROW || node_task(n, h->cursor)) return;
    h->due = !forfeits_rent(s, n->options.key->public_key, owner_of(s, chunk));
    if (h->due || !may_collect) return;
    memcpy(h->owner, owner_of(s, chunk), 32);
    h->asked_ms = time_ms;
}

bool dsdn_node_release(struct dsdn_node *n, const uint8_t chunk[32])
{
    struct handover *h = &n->handover;
    if (h->requested_cnt == DSDN_NODE_RELEASES) return false;
    memcpy(h->requested[h->requested_cnt++], chunk, 32);
    n->news = true;
    return true;
}

bool dsdn_node_releasing(const struct dsdn_node *n)
{
    return n->handover.requested_cnt || n->bundle;
}

uint32_t node_handover_put(struct dsdn_node *n, struct saying *s)
{
    struct handover *h = &n->handover;
    const uint8_t *me = n->options.key->public_key;
    uint32_t requested = h->requested_cnt;
    for (uint32_t i = 0; i < requested; i++) node_put(s, dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){h->requested[i], me});
    h->requested_cnt = 0;
    if (!h->due) return requested;
    h->due = false;
    if (h->releases)
        node_put(s, dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){h->cursor, me});
    else
        node_put(s, dsdn_EVENT_replica_missing_reported, &(struct dsdn_ev_replica_missing_reported){h->cursor, me, DSDN_HANDOVER_MARK});
    return requested + 1;
}
