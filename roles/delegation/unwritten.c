/* Temporary: lets the tree link until this feature is written.  Its owner deletes this file. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#include "roles/reducers.h"
#include "roles/delegation/effects.h"
#include "roles/delegation/queries.h"
dsdn_outcome dsdn_reduce_validator_metadata_updated(struct dsdn_context *c, const struct dsdn_ev_validator_metadata_updated *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_commission_changed(struct dsdn_context *c, const struct dsdn_ev_commission_changed *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_delegated(struct dsdn_context *c, const struct dsdn_ev_delegated *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_undelegated(struct dsdn_context *c, const struct dsdn_ev_undelegated *e) { return DSDN_RESULT(DISABLED); }
void dsdn_fire_delegation_join(struct dsdn_context *c, const uint8_t subject[72]) {}
void dsdn_fire_undelegation_end(struct dsdn_context *c, const uint8_t subject[72]) {}
void dsdn_fire_commission_rise(struct dsdn_context *c, const uint8_t subject[72]) {}
uint64_t dsdn_validator_reward(struct dsdn_context *c, uint64_t *promise, const uint8_t validator[32], uint64_t units) { return 0; }
uint64_t dsdn_delegators_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t bps) { return 1; }
uint64_t dsdn_delegation_value(const struct dsdn_state *s, const struct dsdn_row_delegation *delegation) { return 1; }
uint64_t dsdn_undelegation_value(const struct dsdn_state *s, const struct dsdn_row_undelegation *undelegation) { return 1; }
struct dsdn_view dsdn_validator_name(const struct dsdn_state *s, const uint8_t validator[32]) { return (struct dsdn_view){0}; }
