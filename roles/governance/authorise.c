/* authorise.c: who may submit a governed event in each mode. */
#include "roles/governance/governance.h"

#include "roles/blame.h"
#include "roles/committee/queries.h"

uint32_t dsdn_proposal_with(const struct dsdn_state *s, uint8_t status, const uint8_t action_hash[32])
{
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    struct dsdn_walk w;
    dsdn_proposals_walk(&w, s, status);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;)
        if (dsdn_proposal_at(s, row)->mode == mode && dsdn_equal32(dsdn_proposal_at(s, row)->action_hash, action_hash)) return row;
    return DSDN_NO_ROW;
}

bool dsdn_proposal_executable(const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    return p->status == DSDN_PROPOSAL_PASSED && p->unlocked && p->mode == mode &&
           (mode == DSDN_MODE_FULL || (mode == DSDN_MODE_TRANSITION && p->urgent));
}

/* Looks for an unlocked proposal for the current event.  OK, PROPOSAL_NEEDED or PROPOSAL_LOCKED. */
static dsdn_outcome find_proposal(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal)
{
    uint8_t hash[32];
    *proposal = DSDN_NO_ROW;
    if (!c->state->tables[dsdn_TABLE_proposal].live_cnt) return DSDN_UNMET(PROPOSAL_NEEDED);
    uint32_t list_len = (approvals->count < 128 ? 1 : 2) + approvals->len; /* the count is a varint */
    dsdn_action_hash(c->event->type, c->event_version, (struct dsdn_view){c->payload, c->payload_len - list_len}, hash);
    uint32_t row = dsdn_proposal_with(c->state, DSDN_PROPOSAL_PASSED, hash);
    if (row == DSDN_NO_ROW) return DSDN_UNMET(PROPOSAL_NEEDED);
    if (!dsdn_proposal_at(c->state, row)->unlocked)
        return DSDN_UNMET_BY(c->state, PROPOSAL_LOCKED, dsdn_proposal_at(c->state, row)->unlocked);
    *proposal = row;
    return DSDN_RESULT(OK);
}

static bool suffices(const struct dsdn_state *s, uint32_t proposal, const struct dsdn_list *approvals)
{
    return proposal != DSDN_NO_ROW && !approvals->count && dsdn_proposal_executable(s, dsdn_proposal_at(s, proposal));
}

dsdn_outcome dsdn_governed(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal)
{
    enum dsdn_governance_mode mode = dsdn_governance_mode(c->state);
    dsdn_outcome voted = find_proposal(c, approvals, proposal);
    if (suffices(c->state, *proposal, approvals)) return DSDN_RESULT(OK);
    if (mode == DSDN_MODE_FULL) return voted ? voted : DSDN_UNMET(APPROVALS_UNEXPECTED);

    dsdn_outcome agreed = dsdn_founders_agree(c, approvals);
    if (agreed || mode == DSDN_MODE_BOOTSTRAP) return agreed;
    struct dsdn_proposed action = {c->event->type, c->event_version, {c->payload, c->payload_len}};
    return dsdn_action_urgent(action) ? DSDN_RESULT(OK) : voted;
}

dsdn_outcome dsdn_governed_or_quorum(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal)
{
    const struct dsdn_state *s = c->state;
    if (dsdn_governance_mode(s) != DSDN_MODE_FULL && dsdn_sys_founder_find(s, c->author) != DSDN_NO_ROW)
        return dsdn_governed(c, approvals, proposal);
    find_proposal(c, approvals, proposal);
    return suffices(s, *proposal, approvals) ? DSDN_RESULT(OK) : dsdn_quorum_agrees(c, approvals);
}

dsdn_outcome dsdn_governed_end(struct dsdn_context *c, uint32_t proposal, dsdn_outcome outcome)
{
    if (!outcome && proposal != DSDN_NO_ROW) dsdn_proposal_close(c, proposal, DSDN_PROPOSAL_EXECUTED);
    return outcome;
}
