/* mode.c: the governance mode and emergency pauses. */
#include "roles/governance/governance.h"

#include "roles/chain/queries.h"
#include "statemachine/clock.h"

static const struct dsdn_row_governance *governance_of(const struct dsdn_state *s)
{
    static const struct dsdn_row_governance none;
    uint32_t row = dsdn_governance_find(s, "\0");
    return row == DSDN_NO_ROW ? &none : dsdn_governance_at(s, row);
}

struct dsdn_row_governance *dsdn_governance_row(struct dsdn_state *s)
{
    uint32_t row = dsdn_governance_find(s, "\0");
    return dsdn_governance_edit(s, row == DSDN_NO_ROW ? dsdn_governance_insert(s, "\0") : row);
}

enum dsdn_governance_mode dsdn_governance_mode(const struct dsdn_state *s)
{
    if (!dsdn_state_v4(s) || !dsdn_stake_judged(s)) return DSDN_MODE_BOOTSTRAP;
    if (!dsdn_head(s)->founder_m) return DSDN_MODE_FULL;
    int64_t mode = governance_of(s)->mode ? governance_of(s)->mode : DSDN_SETTING(s, governance_start);
    return mode >= DSDN_MODE_FULL ? DSDN_MODE_FULL : mode == DSDN_MODE_TRANSITION ? DSDN_MODE_TRANSITION : DSDN_MODE_BOOTSTRAP;
}

dsdn_outcome dsdn_mode_refusal(const struct dsdn_state *s, const struct dsdn_ev_governance_mode_changed *e)
{
    const struct dsdn_sys_row_validator *largest;
    enum dsdn_governance_mode mode = dsdn_governance_mode(s);
    if (e->mode == mode) return DSDN_RESULT(NO_EFFECT);
    if (e->mode != mode + 1) return DSDN_UNMET(GOVERNANCE_MODE);
    if (!dsdn_chain_validators(s, &largest, 1) || largest->stake < dsdn_whole(DSDN_SETTING(s, proposal_threshold)))
        return DSDN_UNMET(NO_PROPOSER);
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_governance_mode_changed(struct dsdn_context *c, const struct dsdn_ev_governance_mode_changed *e)
{
    uint32_t proposal;
    dsdn_outcome outcome = dsdn_governed(c, &e->approvals, &proposal);
    if (!outcome) outcome = dsdn_mode_refusal(c->state, e);
    if (!outcome) dsdn_governance_row(c->state)->mode = e->mode;
    return dsdn_governed_end(c, proposal, outcome);
}

static uint64_t paused_until(const struct dsdn_state *s, enum dsdn_pause what)
{
    return what == DSDN_PAUSE_ISSUANCE ? governance_of(s)->issuance_paused_ms : governance_of(s)->tariff_paused_ms;
}

bool dsdn_paused(const struct dsdn_state *s, enum dsdn_pause what, uint64_t now_ms)
{
    return now_ms < paused_until(s, what);
}

dsdn_outcome dsdn_pause_refusal(const struct dsdn_ev_emergency_action_taken *e)
{
    if (!e->pause) return DSDN_RESULT(NO_EFFECT);
    return e->length_ms > DSDN_PAUSE_MAX_MS ? DSDN_UNMET(PAUSE_TOO_LONG) : DSDN_RESULT(OK);
}

static dsdn_outcome set_pause(struct dsdn_context *c, const struct dsdn_ev_emergency_action_taken *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome refusal = dsdn_pause_refusal(e);
    if (refusal) return refusal;
    uint64_t until = dsdn_capped_add(c->time_ms, e->length_ms);
    if (e->length_ms ? until == paused_until(s, e->pause) : !dsdn_paused(s, e->pause, c->time_ms)) return DSDN_RESULT(NO_EFFECT);

    struct dsdn_row_governance *g = dsdn_governance_row(s);
    *(e->pause == DSDN_PAUSE_ISSUANCE ? &g->issuance_paused_ms : &g->tariff_paused_ms) = until;
    return DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_emergency_action_taken(struct dsdn_context *c, const struct dsdn_ev_emergency_action_taken *e)
{
    uint32_t proposal;
    dsdn_outcome allowed = dsdn_governed(c, &e->approvals, &proposal);
    return allowed ? allowed : dsdn_governed_end(c, proposal, set_pause(c, e));
}
