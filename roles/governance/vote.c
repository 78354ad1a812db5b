/* vote.c: ballots and their count.  A vote moves one ballot between the sums of its proposal, so a count reads one row. */
#include "roles/governance/governance.h"

#include "roles/blame.h"
#include "roles/chain/effects.h"
#include "roles/delegation/queries.h"

enum { REMOVED_MAX = 256, UNITS_PER_TOKEN = 100000000 };

static void ballot_key(uint8_t key[dsdn_KEY_LEN_ballot], uint64_t proposal, const uint8_t voter[32])
{
    dsdn_store64_be(key, proposal);
    memcpy(key + 8, voter, 32);
}

/* Moves `weight` from sums[from - 1] to sums[to - 1].  `from` may be DSDN_VOTE_NONE. */
static void move_weight(uint64_t *const *sums, uint8_t sum_cnt, uint8_t from, uint8_t to, uint64_t weight)
{
    if (from && from <= sum_cnt) *sums[from - 1] = dsdn_capped_sub(*sums[from - 1], weight);
    *sums[to - 1] = dsdn_capped_add(*sums[to - 1], weight);
}

/* Compares part / whole with numerator / denominator. */
static int compare_share(uint64_t part, uint64_t whole, uint64_t numerator, uint64_t denominator)
{
    dsdn_u128 left = (dsdn_u128)part * denominator, right = (dsdn_u128)whole * numerator;
    return (left > right) - (left < right);
}

static bool is_blocked(const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    return dsdn_governance_mode(s) == DSDN_MODE_FULL && compare_share(p->veto, p->total, 1, 3) > 0;
}

static bool is_approved(const struct dsdn_state *s, const struct dsdn_row_proposal *p, uint64_t against)
{
    if (p->urgent) return compare_share(p->yes, p->total, 2, 3) > 0;
    bool changes_mode = p->action_type == dsdn_event_table.events[dsdn_EVENT_governance_mode_changed].type;
    if (!p->yes || (changes_mode && compare_share(p->yes, p->total, 2, 3) < 0)) return false;
    return compare_share(p->yes, dsdn_capped_add(p->yes, against), dsdn_whole(DSDN_SETTING(s, vote_approval_bps)), 10000) >= 0;
}

enum dsdn_proposal_status dsdn_proposal_tally(const struct dsdn_state *s, const struct dsdn_row_proposal *p)
{
    uint64_t against = dsdn_capped_add(p->no, p->veto), cast = dsdn_capped_add(dsdn_capped_add(p->yes, against), p->abstain);
    if (compare_share(cast, p->total, dsdn_whole(DSDN_SETTING(s, vote_quorum_bps)), 10000) < 0) return DSDN_PROPOSAL_NO_QUORUM;
    if (!is_approved(s, p, against)) return DSDN_PROPOSAL_REJECTED;
    return is_blocked(s, p) ? DSDN_PROPOSAL_VETOED : DSDN_PROPOSAL_PASSED;
}

dsdn_outcome dsdn_vote_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_vote_cast *e)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_of(s, e->proposal);
    if (!p) return DSDN_UNMET(PROPOSAL_UNKNOWN);
    bool late_veto = e->vote == DSDN_VOTE_VETO && p->status == DSDN_PROPOSAL_PASSED && !p->unlocked;
    if (p->status != DSDN_PROPOSAL_VOTING && !late_veto) return DSDN_UNMET(VOTE_ENDED);
    if (late_veto && dsdn_governance_mode(s) != DSDN_MODE_FULL) return DSDN_UNMET(GOVERNANCE_MODE);
    uint8_t key[dsdn_KEY_LEN_ballot];
    ballot_key(key, e->proposal, author);
    uint32_t ballot = dsdn_ballot_find(s, key);
    if (ballot == DSDN_NO_ROW) return DSDN_UNMET(VOTER_UNKNOWN);
    return !e->vote || e->vote == dsdn_ballot_at(s, ballot)->vote ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(OK);
}

dsdn_outcome dsdn_reduce_vote_cast(struct dsdn_context *c, const struct dsdn_ev_vote_cast *e)
{
    struct dsdn_state *s = c->state;
    dsdn_outcome refusal = dsdn_vote_refusal(s, c->author, e);
    if (refusal) return refusal;

    uint8_t key[dsdn_KEY_LEN_ballot];
    ballot_key(key, e->proposal, c->author);
    uint32_t row = dsdn_proposal_row(s, e->proposal);
    struct dsdn_row_ballot *ballot = dsdn_ballot_edit(s, dsdn_ballot_find(s, key));
    struct dsdn_row_proposal *p = dsdn_proposal_edit(s, row);
    move_weight((uint64_t *[]){&p->yes, &p->no, &p->abstain, &p->veto}, 4, ballot->vote, e->vote, ballot->power);
    ballot->vote = e->vote;
    if (p->status == DSDN_PROPOSAL_PASSED) {
        if (is_blocked(s, p)) dsdn_proposal_close(c, row, DSDN_PROPOSAL_VETOED);
    } else if (p->urgent && is_approved(s, p, 0)) {
        dsdn_proposal_pass(c, row);
    }
    return DSDN_RESULT(OK);
}

static uint64_t square_root(uint64_t n)
{
    uint64_t root = 0;
    for (uint64_t bit = UINT64_C(1) << 31; bit; bit >>= 1)
        if ((root + bit) * (root + bit) <= n) root += bit;
    return root;
}

uint64_t dsdn_community_weight(const struct dsdn_state *s, const uint8_t voter[32], const struct dsdn_row_proposal *p)
{
    struct dsdn_walk w;
    uint64_t units = 0;
    dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_delegation], 0, voter, 32);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_delegation *d = dsdn_delegation_at(s, row);
        if (d->created_ms < p->created_ms) units = dsdn_capped_add(units, dsdn_delegation_value(s, d));
    }
    return square_root(units / UNITS_PER_TOKEN);
}

dsdn_outcome dsdn_community_vote_refusal(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_ev_community_vote_cast *e)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_of(s, e->proposal);
    if (!p) return DSDN_UNMET(PROPOSAL_UNKNOWN);
    if (p->status != DSDN_PROPOSAL_VOTING) return DSDN_UNMET_BY(s, VOTE_ENDED, p->status);
    uint8_t key[dsdn_KEY_LEN_community_vote];
    ballot_key(key, e->proposal, author);
    uint32_t row = dsdn_community_vote_find(s, key);
    if (!e->vote || (row != DSDN_NO_ROW && dsdn_community_vote_at(s, row)->vote == e->vote)) return DSDN_RESULT(NO_EFFECT);
    return row != DSDN_NO_ROW || dsdn_community_weight(s, author, p) ? DSDN_RESULT(OK) : DSDN_UNMET(VOTER_UNKNOWN);
}

dsdn_outcome dsdn_reduce_community_vote_cast(struct dsdn_context *c, const struct dsdn_ev_community_vote_cast *e)
{
    struct dsdn_state *s = c->state;
    uint8_t key[dsdn_KEY_LEN_community_vote];
    ballot_key(key, e->proposal, c->author);
    uint32_t proposal = dsdn_proposal_row(s, e->proposal), row = dsdn_community_vote_find(s, key);
    dsdn_outcome outcome = dsdn_community_vote_refusal(s, c->author, e);
    if (!outcome && row == DSDN_NO_ROW) outcome = dsdn_price(c, 1);
    if (outcome) return outcome;

    if (row == DSDN_NO_ROW) {
        row = dsdn_community_vote_insert(s, key);
        dsdn_community_vote_edit(s, row)->weight = dsdn_community_weight(s, c->author, dsdn_proposal_at(s, proposal));
    }
    struct dsdn_row_community_vote *v = dsdn_community_vote_edit(s, row);
    struct dsdn_row_proposal *p = dsdn_proposal_edit(s, proposal);
    move_weight((uint64_t *[]){&p->community_yes, &p->community_no, &p->community_abstain}, 3, v->vote, e->vote, v->weight);
    v->vote = e->vote;
    return DSDN_RESULT(OK);
}

/* Erases up to `most` rows of one proposal, in key order, and returns how many. */
static uint32_t erase_some(struct dsdn_table *t, const uint8_t number[8], uint32_t most)
{
    uint32_t rows[REMOVED_MAX], cnt = 0;
    struct dsdn_walk w;
    dsdn_walk_begin(&w, t, 0, number, 8);
    while (cnt < most && (rows[cnt] = dsdn_walk_next(&w)) != DSDN_NO_ROW) cnt++;
    for (uint32_t i = 0; i < cnt; i++) dsdn_table_erase(t, rows[i]);
    return cnt;
}

void dsdn_fire_ballots_removal(struct dsdn_context *c, const uint8_t subject[72])
{
    uint32_t cnt = erase_some(&c->state->tables[dsdn_TABLE_ballot], subject, REMOVED_MAX);
    cnt += erase_some(&c->state->tables[dsdn_TABLE_community_vote], subject, REMOVED_MAX - cnt);
    if (cnt == REMOVED_MAX) dsdn_ballots_remove_later(c, subject);
}

/* A deadline for now would make the state depend on how events of one time are divided into batches. */
void dsdn_ballots_remove_later(struct dsdn_context *c, const uint8_t number[8])
{
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, dsdn_capped_add(c->time_ms, 1), DSDN_DEADLINE_ballots_removal, number, 8);
}
