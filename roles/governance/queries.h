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

#endif
