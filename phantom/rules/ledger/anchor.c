/* anchor.c: the events that are derived from the DAG. */
#include "phantom/rules/profile.h"

dsdn_outcome phantom_reduce_vertex_ordered(struct dsdn_context *c, const struct phantom_ev_vertex_ordered *e)
{
    (void)c;
    (void)e;
    return DSDN_OUTCOME_OK;
}

dsdn_outcome phantom_reduce_anchor_finalized(struct dsdn_context *c, const struct phantom_ev_anchor_finalized *e)
{
    if (e->distances.len != (size_t)__builtin_popcountll(e->vote_mask)) return PHANTOM_REFUSE(BAD_FORM);
    struct phantom_row_ledger *ledger = phantom_ledger_edit(c->state, 0);
    ledger->anchors++;
    if (phantom_is_hub(c->state)) ledger->index = c->time_ms + 1;
    return DSDN_OUTCOME_OK;
}
