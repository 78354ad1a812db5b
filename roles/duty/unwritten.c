/* Temporary: lets the tree link until this feature is written.  Its owner deletes this file. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#include "roles/reducers.h"
#include "roles/duty/queries.h"
dsdn_outcome dsdn_reduce_unjail_requested(struct dsdn_context *c, const struct dsdn_ev_unjail_requested *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_validator_reported(struct dsdn_context *c, const struct dsdn_ev_validator_reported *e) { return DSDN_RESULT(DISABLED); }
void dsdn_fire_window_end(struct dsdn_context *c, const uint8_t subject[72]) {}
bool dsdn_version_known(const struct dsdn_state *s, uint64_t version) { return 1; }
