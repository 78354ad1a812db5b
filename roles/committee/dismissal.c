/* dismissal.c: the quorum replaces a sequencer that still publishes but should have gone (docs/rules/committee.md).
 *
 * A failover batch cannot do that: it needs a final parent, and a live sequencer keeps extending the log.  This event arrives by
 * forced inclusion instead.  The sequencer must either include it, or fall silent and be replaced by a failover. */
#include "roles/committee/committee.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "statemachine/clock.h"

/* This uses batch time, because a sequencer can slow the fair clock down by publishing rarely. */
bool dsdn_sequencer_overdue(const struct dsdn_state *s, uint64_t time_ms)
{
    if (!dsdn_state_v3(s)) return false;
    uint64_t overdue_ms = dsdn_time_after(dsdn_committee_epoch_end(s), DSDN_SETTING(s, authority_timeout_ms));
    return (DSDN_SETTING(s, rotation) && time_ms >= overdue_ms) || dsdn_committee_resigned(s);
}

dsdn_outcome dsdn_reduce_sequencer_dismissed(struct dsdn_context *c, const struct dsdn_ev_sequencer_dismissed *e)
{
    const struct dsdn_state *s = c->state;
    dsdn_outcome agreed = dsdn_quorum_agrees(c, &e->approvals);
    if (agreed) return agreed;
    if (dsdn_zero32(e->publisher)) return DSDN_UNMET(AUTHORITY_SHAPE);
    if (dsdn_equal32(e->publisher, dsdn_head(s)->authority)) return DSDN_RESULT(NO_EFFECT);
    if (e->epoch != dsdn_head(s)->authority_epoch) return DSDN_UNMET(COMMITTEE_EPOCH);
    if (!dsdn_sequencer_overdue(s, c->time_ms)) return DSDN_UNMET(SEQUENCER_NOT_OVERDUE);

    dsdn_authority_replace(c, e->publisher);
    return DSDN_RESULT(OK);
}
