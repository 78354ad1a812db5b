/* handover.c: the node's half of moving a replica to a newer node (roles/duties/handover.h). */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/duties/handover.h"
#include "roles/gas/queries.h"
#include "roles/protocol.h"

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
    if (dsdn_protocol_is_outdated(dsdn_head(s)->version)) return;
    if (me == DSDN_NO_ROW || n->bundle || time_ms < h->next_ms) return;
    if (!dsdn_handover_timely(s, me) || !dsdn_node_may_release(s, me)) return;
    h->next_ms = time_ms + dsdn_handover_period(s);
    h->due = dsdn_handover_next(s, time_ms, me, h->cursor) != DSDN_NO_ROW && !node_task(n, h->cursor);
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
    node_put(s, dsdn_EVENT_replica_released, &(struct dsdn_ev_replica_released){h->cursor, me});
    return requested + 1;
}
