/* queries.h: the governance mode and proposals (docs/formats/v4-governance.md). */
#ifndef DSDN_ROLES_GOVERNANCE_QUERIES_H
#define DSDN_ROLES_GOVERNANCE_QUERIES_H

#include "roles/tables.h"

enum dsdn_governance_mode { DSDN_MODE_BOOTSTRAP = 1, DSDN_MODE_TRANSITION = 2, DSDN_MODE_FULL = 3 };
enum dsdn_vote { DSDN_VOTE_NONE, DSDN_VOTE_YES, DSDN_VOTE_NO, DSDN_VOTE_ABSTAIN, DSDN_VOTE_VETO };
enum dsdn_pause { DSDN_PAUSE_ISSUANCE = 1, DSDN_PAUSE_TARIFF = 2 };
enum dsdn_proposal_status {
    DSDN_PROPOSAL_VOTING,
    DSDN_PROPOSAL_PASSED,
    DSDN_PROPOSAL_EXECUTED,
    DSDN_PROPOSAL_REJECTED,
    DSDN_PROPOSAL_NO_QUORUM,
    DSDN_PROPOSAL_VETOED,
    DSDN_PROPOSAL_LAPSED,
};

enum dsdn_governance_mode dsdn_governance_mode(const struct dsdn_state *s);

/* dsdn_paused: an emergency action has paused this at now_ms. */
bool dsdn_paused(const struct dsdn_state *s, enum dsdn_pause what, uint64_t now_ms);

/* dsdn_proposal_of returns a proposal, or NULL if it never existed or its row was replaced. */
static inline const struct dsdn_row_proposal *dsdn_proposal_of(const struct dsdn_state *s, uint64_t number)
{
    uint8_t key[8];
    dsdn_store64_be(key, number);
    uint32_t row = dsdn_proposal_find(s, key);
    return row == DSDN_NO_ROW ? NULL : dsdn_proposal_at(s, row);
}

/* dsdn_proposal_executable: anybody can submit the proposal's event now, without the founders. */
bool dsdn_proposal_executable(const struct dsdn_state *s, const struct dsdn_row_proposal *proposal);

#endif
