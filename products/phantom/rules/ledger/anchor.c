/* anchor.c: the events that are derived from the DAG. */
#include "products/phantom/rules/seats/hooks.h"
#include "products/phantom/rules/shards/link.h"

static uint32_t seat_cnt(const struct dsdn_state *s)
{
    return phantom_committee(s, (uint32_t)phantom_profile(s)->shard, phantom_epoch(s))->size;
}

dsdn_outcome phantom_reduce_vertex_ordered(struct dsdn_context *c, const struct phantom_ev_vertex_ordered *e)
{
    if (e->seat >= seat_cnt(c->state)) return PHANTOM_REFUSE(BAD_FORM);
    phantom_seats_vertex(c, e->seat);
    return DSDN_OUTCOME_OK;
}

static bool judges_valid(const struct dsdn_state *s, const struct phantom_ev_anchor_finalized *e)
{
    if (e->vote_mask >> (seat_cnt(s) - 1) > 1 || e->distances.len != (size_t)__builtin_popcountll(e->vote_mask)) return false;
    for (size_t i = 0; i < e->distances.len; i++)
        if (e->distances.bytes[i] < 1 || e->distances.bytes[i] > 8) return false;
    return true;
}

dsdn_outcome phantom_reduce_anchor_finalized(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e)
{
    if (!judges_valid(c->state, e)) return PHANTOM_REFUSE(BAD_FORM);
    struct phantom_row_ledger *ledger = phantom_ledger_edit(c->state, 0);
    ledger->anchors++;
    if (phantom_is_hub(c->state)) ledger->index = c->time_ms + 1;
    phantom_link_anchor(c, phantom_seats_anchor(c, e));
    return DSDN_OUTCOME_OK;
}
