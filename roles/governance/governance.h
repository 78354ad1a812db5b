/* governance.h: what the files of this feature share. */
#ifndef DSDN_ROLES_GOVERNANCE_GOVERNANCE_H
#define DSDN_ROLES_GOVERNANCE_GOVERNANCE_H

#include "roles/amount.h"
#include "roles/governance/effects.h"
#include "roles/governance/queries.h"

/* dsdn_governance_row returns the row `governance` for editing, and creates it if it is missing. */
struct dsdn_row_governance *dsdn_governance_row(struct dsdn_state *s);

static inline uint32_t dsdn_proposal_row(const struct dsdn_state *s, uint64_t number)
{
    uint8_t key[8];
    dsdn_store64_be(key, number);
    return dsdn_proposal_find(s, key);
}

/* dsdn_proposal_with returns the proposal of the current mode that has this status and action, or DSDN_NO_ROW. */
uint32_t dsdn_proposal_with(const struct dsdn_state *s, uint8_t status, const uint8_t action_hash[32]);

/* dsdn_action_hash identifies an event by its payload up to the list of approvals, which is always the last field. */
void dsdn_action_hash(uint16_t type, uint8_t version, struct dsdn_view before_approvals, uint8_t hash[32]);

/* The checks of this feature's own governed events, apart from authorisation. */
dsdn_outcome dsdn_mode_refusal(const struct dsdn_state *s, const struct dsdn_ev_governance_mode_changed *e);
dsdn_outcome dsdn_pause_refusal(const struct dsdn_ev_emergency_action_taken *e);

/* dsdn_proposal_pass ends the vote.  An urgent proposal is unlocked at once.  Needs room for 2 deadlines. */
void dsdn_proposal_pass(struct dsdn_context *c, uint32_t row);

/* dsdn_proposal_close gives a proposal its final status.  Needs room for 1 deadline, unless it is unlocked. */
void dsdn_proposal_close(struct dsdn_context *c, uint32_t row, enum dsdn_proposal_status status);

/* dsdn_ballots_remove_later needs room for 1 deadline. */
void dsdn_ballots_remove_later(struct dsdn_context *c, const uint8_t number[8]);

#endif
