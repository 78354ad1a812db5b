/* Temporary: lets the tree link until this feature is written.  Its owner deletes this file. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#include "roles/reducers.h"
#include "roles/governance/effects.h"
#include "roles/governance/queries.h"
dsdn_outcome dsdn_reduce_proposal_submitted(struct dsdn_context *c, const struct dsdn_ev_proposal_submitted *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_vote_cast(struct dsdn_context *c, const struct dsdn_ev_vote_cast *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_community_vote_cast(struct dsdn_context *c, const struct dsdn_ev_community_vote_cast *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_proposal_vetoed(struct dsdn_context *c, const struct dsdn_ev_proposal_vetoed *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_governance_mode_changed(struct dsdn_context *c, const struct dsdn_ev_governance_mode_changed *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_emergency_action_taken(struct dsdn_context *c, const struct dsdn_ev_emergency_action_taken *e) { return DSDN_RESULT(DISABLED); }
void dsdn_fire_proposal_due(struct dsdn_context *c, const uint8_t subject[72]) {}
void dsdn_fire_ballots_removal(struct dsdn_context *c, const uint8_t subject[72]) {}
dsdn_outcome dsdn_governed(const struct dsdn_context *c, const struct dsdn_list *approvals, uint32_t *proposal) { return 1; }
dsdn_outcome dsdn_governed_end(struct dsdn_context *c, uint32_t proposal, dsdn_outcome outcome) { return 1; }
enum dsdn_governance_mode dsdn_governance_mode(const struct dsdn_state *s) { return 1; }
bool dsdn_proposal_executable(const struct dsdn_state *s, const struct dsdn_row_proposal *p) { return 0; }
bool dsdn_paused(const struct dsdn_state *s, enum dsdn_pause what, uint64_t now_ms) { return 1; }
