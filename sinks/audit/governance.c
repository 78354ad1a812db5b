/* governance.c: records of the type governance: each step in the life of a proposal, and the events that need a decision. */
#include "sinks/audit/private.h"

#include "statemachine/clock.h"

static bool needs_decision(uint32_t event)
{
    switch (event) {
    case dsdn_EVENT_param_changed:
    case dsdn_EVENT_upgrade_scheduled:
    case dsdn_EVENT_upgrade_cancelled:
    case dsdn_EVENT_upgrade_adopted:
    case dsdn_EVENT_founder_changed:
    case dsdn_EVENT_dispute_resolved:
    case dsdn_EVENT_treasury_spent:
    case dsdn_EVENT_subsidy_extended:
    case dsdn_EVENT_governance_mode_changed:
    case dsdn_EVENT_emergency_action_taken:
    case dsdn_EVENT_proposal_vetoed: return true;
    default: return false;
    }
}

/* A transaction that was refused for its nonce or its fee paid nothing, and can be in the log many times. */
static bool was_considered(dsdn_outcome outcome)
{
    return outcome != DSDN_RESULT(DUPLICATE) && outcome != DSDN_RESULT(STALE) && outcome != DSDN_RESULT(EXPIRED) &&
           outcome != DSDN_UNMET(FEE_TOO_LOW) && outcome != DSDN_UNMET(OUT_OF_GAS);
}

/* NULL: the change is not a step in the life of the proposal. */
static const char *action_of(const struct audit_cause *c, const struct dsdn_row_proposal *before, const struct dsdn_row_proposal *after)
{
    static const char *const statuses[] = {"voting", "passed", "executed", "rejected", "no_quorum", "vetoed", "lapsed"};
    if (!before) return "submitted";
    if (before->status != after->status) return after->status < sizeof statuses / sizeof *statuses ? statuses[after->status] : "unknown";
    if (before->unlocked != after->unlocked) return "unlocked";
    return audit_cause_is_event(c, dsdn_EVENT_vote_cast) ? "voted" : NULL;
}

static int record_proposal(const struct audit_cause *c, const char *action, const struct dsdn_row_proposal *p)
{
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_GOVERNANCE, action);
    dsdn_text_member_decimal(t, "subject", dsdn_load64_be(p->number));
    audit_record_cause(c);
    audit_record_payload(c);
    dsdn_text_key(t, "title");
    dsdn_text_bytes(t, (const uint8_t *)p->title, p->title_len);
    dsdn_text_member_decimal(t, "clock", dsdn_clock_latest(c->records->watch.state));
    dsdn_text_member_decimal(t, "vote_end", p->vote_end);
    dsdn_text_member_decimal(t, "lock_end", p->lock_end);
    dsdn_text_key(t, "power");
    dsdn_text_open(t, '{');
    dsdn_text_member_decimal(t, "total", p->total);
    dsdn_text_member_decimal(t, "yes", p->yes);
    dsdn_text_member_decimal(t, "no", p->no);
    dsdn_text_member_decimal(t, "abstain", p->abstain);
    dsdn_text_member_decimal(t, "veto", p->veto);
    dsdn_text_close(t, '}');
    return audit_record_close(c->records, c->error);
}

int audit_record_governance(const struct audit_cause *c)
{
    bool recorded = false;
    for (size_t i = 0; i < c->change_cnt; i++) {
        if (c->changes[i].table != dsdn_TABLE_proposal || !c->changes[i].after) continue;
        const char *action = action_of(c, c->changes[i].before, c->changes[i].after);
        if (!action) continue;
        int rc = record_proposal(c, action, c->changes[i].after);
        if (rc) return rc;
        recorded = true;
    }
    if (recorded || !c->op || !needs_decision(c->op->event) || !was_considered(c->outcome)) return DSDN_OK;
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_GOVERNANCE, c->outcome ? "refused" : "decided");
    dsdn_text_key(t, "subject");
    dsdn_text_null(t);
    audit_record_cause(c);
    audit_record_payload(c);
    return audit_record_close(c->records, c->error);
}
