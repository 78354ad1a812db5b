/* handover.c: the node's half of moving a replica to a newer node (roles/duties/handover.h). */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/duties/handover.h"
#include "roles/receipts/queries.h"

/* The log treats the report as a loss, which voids every receipt of that owner whose proof is not drawn yet. */
static bool collecting(const struct dsdn_node *n, const struct dsdn_state *s)
{
    struct dsdn_walk walk;
    if (!dsdn_rent_known(s)) return false;
    dsdn_receipts_by_node(&walk, s, n->options.key->public_key);
    uint32_t first = dsdn_walk_next(&walk);
    return n->pay.owner_cnt || (first != DSDN_NO_ROW && dsdn_receipt_at(s, first)->state < DSDN_RECEIPT_READY);
}

void node_handover_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    struct handover *h = &n->handover;
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    uint64_t time_ms = dsdn_head(s)->time_ms;
    h->due = false;
    if (me == DSDN_NO_ROW || n->bundle || time_ms < h->next_ms || collecting(n, s)) return;
    h->next_ms = time_ms + dsdn_handover_period(s);
    h->due = dsdn_handover_next(s, time_ms, me, h->cursor) != DSDN_NO_ROW && !node_task(n, h->cursor);
}

uint32_t node_handover_put(struct dsdn_node *n, struct saying *s)
{
    struct handover *h = &n->handover;
    if (!h->due) return 0;
    h->due = false;
    node_put(s, dsdn_EVENT_replica_missing_reported,
             &(struct dsdn_ev_replica_missing_reported){h->cursor, n->options.key->public_key, DSDN_HANDOVER_MARK});
    return 1;
}
