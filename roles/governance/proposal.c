/* proposal.c: the life of a proposal, from its submission to its final status.
 *
 * A proposal that is not closed has exactly one deadline proposal_due: the end of its vote, of its time lock, or of the 14 days in
 * which it can be executed.  Until it is unlocked or closed it also has its deposit and its ballots. */
#include "roles/governance/governance.h"

#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "statemachine/clock.h"

enum { VOTING_MAX = 32, VOTERS_MAX = 1024 };

static struct dsdn_proposed action_of(const struct dsdn_ev_proposal_submitted *e)
{
    return (struct dsdn_proposed){e->action_type, e->action_version, e->action};
}

/* The action has passed dsdn_action_refusal, so its last byte is the empty list of approvals. */
static void hash_action(struct dsdn_proposed action, uint8_t hash[32])
{
    dsdn_action_hash(action.type, action.version, (struct dsdn_view){action.payload.bytes, action.payload.len - 1}, hash);
}

static bool is_closed(const struct dsdn_row_proposal *p)
{
    return p->status > DSDN_PROPOSAL_PASSED;
}

static bool has_room(const struct dsdn_table *t, uint32_t rows)
{
    return t->live_cnt + rows <= t->desc->most;
}

static uint32_t oldest_closed(const struct dsdn_state *s)
{
    struct dsdn_walk w;
    uint32_t row;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_proposal], 0, NULL, 0);
    while ((row = dsdn_walk_next(&w)) != DSDN_NO_ROW && !is_closed(dsdn_proposal_at(s, row))) continue;
    return row;
}

static uint64_t next_number(const struct dsdn_state *s)
{
    uint32_t row = dsdn_governance_find(s, "\0");
    return (row == DSDN_NO_ROW ? 0 : dsdn_governance_at(s, row)->proposals) + 1;
}

static dsdn_outcome place_refusal(const struct dsdn_state *s, const uint8_t author[32])
{
    struct dsdn_walk w;
    uint32_t voting = 0;
    dsdn_proposals_walk(&w, s, DSDN_PROPOSAL_VOTING);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW; voting++)
        if (dsdn_equal32(dsdn_proposal_at(s, row)->proposer, author))
            return DSDN_UNMET_BY(s, PROPOSER_BUSY, dsdn_proposal_at(s, row)->proposer);
    bool room = voting < VOTING_MAX && has_room(&s->tables[dsdn_TABLE_ballot], VOTERS_MAX) && !dsdn_proposal_of(s, next_number(s)) &&
                (has_room(&s->tables[dsdn_TABLE_proposal], 1) || oldest_closed(s) != DSDN_NO_ROW);
    return room ? DSDN_RESULT(OK) : DSDN_RESULT(LIMIT);
}

static bool is_proposed(const struct dsdn_state *s, struct dsdn_proposed action)
{
    uint8_t hash[32];
    hash_action(action, hash);
    return dsdn_proposal_with(s, DSDN_PROPOSAL_VOTING, hash) != DSDN_NO_ROW ||
           dsdn_proposal_with(s, DSDN_PROPOSAL_PASSED, hash) != DSDN_NO_ROW;
}

dsdn_outcome dsdn_proposal_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_proposal_submitted *e,
                                   uint64_t time_ms, uint64_t height)
{
    if (!dsdn_validator_active(s, author)) return DSDN_UNMET(VALIDATOR_INACTIVE);
    const uint64_t *power = &dsdn_sys_validator_at(s, dsdn_sys_validator_find(s, author))->stake;
    uint64_t threshold = dsdn_whole(DSDN_SETTING(s, proposal_threshold)), deposit = dsdn_whole(DSDN_SETTING(s, proposal_deposit));
    if (*power < threshold)
        return dsdn_blame_amounts(s, DSDN_UNMET(PROPOSER_TOO_SMALL), power, "has a power of", *power, "but proposal_threshold is", threshold);
    dsdn_outcome outcome = place_refusal(s, author);
    if (!outcome) outcome = dsdn_action_refusal(s, action_of(e), height);
    if (outcome) return outcome;
    if (e->action_type && is_proposed(s, action_of(e))) return DSDN_RESULT(CONFLICT);
    if (dsdn_chain_spendable(s, author, time_ms) < deposit)
        return dsdn_short_of(s, DSDN_UNMET(BALANCE_TOO_LOW), author, time_ms, deposit);
    return DSDN_RESULT(OK);
}

/* Gives each active validator a ballot, and returns their total power. */
static uint64_t issue_ballots(struct dsdn_state *s, const uint8_t number[8])
{
    const struct dsdn_sys_row_validator *voters[VOTERS_MAX];
    uint32_t cnt = dsdn_chain_validators(s, voters, VOTERS_MAX);
    uint64_t total = 0;
    uint8_t key[dsdn_KEY_LEN_ballot];
    memcpy(key, number, 8);
    for (uint32_t i = 0; i < cnt; i++) {
        memcpy(key + 8, voters[i]->id, 32);
        if (dsdn_ballot_find(s, key) != DSDN_NO_ROW) continue; /* only in a checkpoint that nobody verified */
        dsdn_ballot_edit(s, dsdn_ballot_insert(s, key))->power = voters[i]->stake;
        total = dsdn_capped_add(total, voters[i]->stake);
    }
    return total;
}

static uint64_t due_of(const struct dsdn_row_proposal *p)
{
    if (p->status == DSDN_PROPOSAL_VOTING) return p->vote_end;
    return p->unlocked ? dsdn_capped_add(p->lock_end, DSDN_PROPOSAL_LAPSE_MS) : p->lock_end;
}

static void due_set(struct dsdn_context *c, const struct dsdn_row_proposal *p)
{
    dsdn_deadline_set(c, DSDN_CLOCK_OBJECTION, due_of(p), DSDN_DEADLINE_proposal_due, p->number, sizeof p->number);
}

static void due_clear(struct dsdn_context *c, const struct dsdn_row_proposal *p)
{
    dsdn_deadline_clear(c, DSDN_CLOCK_OBJECTION, due_of(p), DSDN_DEADLINE_proposal_due, p->number, sizeof p->number);
}

dsdn_outcome dsdn_reduce_proposal_submitted(struct dsdn_context *c, const struct dsdn_ev_proposal_submitted *e)
{
    struct dsdn_state *s = c->state;
    uint64_t height = c->has_primary ? c->origin.height : dsdn_head(s)->sequence;
    dsdn_outcome refusal = dsdn_proposal_refusal(s, c->author, e, c->time_ms, height);
    if (refusal) return refusal;

    if (!has_room(&s->tables[dsdn_TABLE_proposal], 1)) dsdn_proposal_erase(s, oldest_closed(s));
    uint8_t number[8];
    dsdn_store64_be(number, ++dsdn_governance_row(s)->proposals);
    struct dsdn_row_proposal *p = dsdn_proposal_edit(s, dsdn_proposal_insert(s, number));
    memcpy(p->proposer, c->author, 32);
    if (e->action_type) hash_action(action_of(e), p->action_hash);
    p->action_type = e->action_type;
    p->action_version = e->action_version;
    memcpy(p->action, e->action.bytes, e->action.len);
    p->action_len = (uint8_t)e->action.len;
    memcpy(p->title, e->title.bytes, e->title.len);
    p->title_len = (uint8_t)e->title.len;
    p->urgent = dsdn_action_urgent(action_of(e));
    p->mode = (uint8_t)dsdn_governance_mode(s);
    p->ordinal = c->ordinal;
    p->created_ms = c->time_ms;
    p->vote_end = dsdn_time_after(dsdn_clock(c), DSDN_SETTING(s, vote_ms));
    p->total = issue_ballots(s, number);
    dsdn_units_hold(s, c->author, &p->deposit, dsdn_whole(DSDN_SETTING(s, proposal_deposit)), DSDN_MOVE_bond);
    due_set(c, p);
    return DSDN_RESULT(OK);
}

/* No vote can change the proposal any more. */
static void release(struct dsdn_context *c, struct dsdn_row_proposal *p, bool forfeit)
{
    if (forfeit) dsdn_units_forfeit(c->state, &p->deposit, p->deposit, DSDN_MOVE_forfeit);
    else dsdn_units_free(c->state, &p->deposit, p->proposer, p->deposit, DSDN_MOVE_refund);
    dsdn_ballots_remove_later(c, p->number);
}

void dsdn_proposal_close(struct dsdn_context *c, uint32_t row, enum dsdn_proposal_status status)
{
    struct dsdn_row_proposal *p = dsdn_proposal_edit_indexed(c->state, row);
    due_clear(c, p);
    if (!p->unlocked) release(c, p, status == DSDN_PROPOSAL_NO_QUORUM || status == DSDN_PROPOSAL_VETOED);
    p->status = (uint8_t)status;
    p->closed_ms = c->time_ms;
}

static void unlock(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_proposal *p = dsdn_proposal_edit(c->state, row);
    release(c, p, false);
    p->unlocked = 1;
    if (p->action_type) due_set(c, p);
    else dsdn_proposal_close(c, row, DSDN_PROPOSAL_EXECUTED);
}

void dsdn_proposal_pass(struct dsdn_context *c, uint32_t row)
{
    struct dsdn_row_proposal *p = dsdn_proposal_edit_indexed(c->state, row);
    due_clear(c, p);
    p->status = DSDN_PROPOSAL_PASSED;
    p->lock_end = dsdn_capped_add(dsdn_clock(c), dsdn_action_lock_ms(c->state, dsdn_proposal_action(p)));
    if (p->urgent) unlock(c, row);
    else due_set(c, p);
}

void dsdn_fire_proposal_due(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t row = dsdn_proposal_find(c->state, subject);
    if (row == DSDN_NO_ROW) return;
    const struct dsdn_row_proposal *p = dsdn_proposal_at(c->state, row);
    if (p->status == DSDN_PROPOSAL_VOTING) {
        enum dsdn_proposal_status result = dsdn_proposal_tally(c->state, p);
        if (result == DSDN_PROPOSAL_PASSED) dsdn_proposal_pass(c, row);
        else dsdn_proposal_close(c, row, result);
    } else if (p->status == DSDN_PROPOSAL_PASSED) {
        if (p->unlocked) dsdn_proposal_close(c, row, DSDN_PROPOSAL_LAPSED);
        else unlock(c, row);
    }
}

dsdn_outcome dsdn_veto_refusal(const struct dsdn_state *s, uint64_t proposal)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_of(s, proposal);
    if (!p) return DSDN_UNMET(PROPOSAL_UNKNOWN);
    if (p->status == DSDN_PROPOSAL_VETOED) return DSDN_RESULT_BY(s, NO_EFFECT, p->status);
    if (is_closed(p)) return DSDN_UNMET(VOTE_ENDED);
    bool locked = p->status == DSDN_PROPOSAL_PASSED && !p->unlocked;
    return locked || dsdn_governance_mode(s) == DSDN_MODE_BOOTSTRAP ? DSDN_RESULT(OK) : DSDN_UNMET(GOVERNANCE_MODE);
}

dsdn_outcome dsdn_reduce_proposal_vetoed(struct dsdn_context *c, const struct dsdn_ev_proposal_vetoed *e)
{
    if (dsdn_governance_mode(c->state) == DSDN_MODE_FULL) return DSDN_UNMET(GOVERNANCE_MODE);
    dsdn_outcome outcome = dsdn_founders_agree(c, &e->approvals);
    if (!outcome) outcome = dsdn_veto_refusal(c->state, e->proposal);
    if (!outcome) dsdn_proposal_close(c, dsdn_proposal_row(c->state, e->proposal), DSDN_PROPOSAL_VETOED);
    return outcome;
}
