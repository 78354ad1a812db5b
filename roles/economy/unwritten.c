/* Temporary: lets the tree link until this feature is written.  Its owner deletes this file. */
#pragma GCC diagnostic ignored "-Wunused-parameter"
#include "roles/reducers.h"
#include "roles/economy/effects.h"
#include "roles/economy/queries.h"
dsdn_outcome dsdn_reduce_faucet_dispensed(struct dsdn_context *c, const struct dsdn_ev_faucet_dispensed *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_faucet_opened(struct dsdn_context *c, const struct dsdn_ev_faucet_opened *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_subsidy_metrics_submitted(struct dsdn_context *c, const struct dsdn_ev_subsidy_metrics_submitted *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_subsidy_extended(struct dsdn_context *c, const struct dsdn_ev_subsidy_extended *e) { return DSDN_RESULT(DISABLED); }
dsdn_outcome dsdn_reduce_treasury_spent(struct dsdn_context *c, const struct dsdn_ev_treasury_spent *e) { return DSDN_RESULT(DISABLED); }
void dsdn_fire_subsidy_due(struct dsdn_context *c, const uint8_t subject[72]) {}
void dsdn_fire_faucet_cooldown_end(struct dsdn_context *c, const uint8_t subject[72]) {}
void dsdn_economy_open(struct dsdn_context *c) {}
uint64_t dsdn_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms) { return 1; }
void dsdn_rewards_mint(struct dsdn_context *c, uint64_t *promise, uint64_t units) {}
void dsdn_economy_window(struct dsdn_context *c, const struct dsdn_observed *observed) {}
enum dsdn_price_source dsdn_token_price(const struct dsdn_state *s, uint64_t *nano_usd) { return 1; }
uint64_t dsdn_storage_price(const struct dsdn_state *s) { return 1; }
uint64_t dsdn_cycle_price(const struct dsdn_state *s) { return 1; }
uint64_t dsdn_network_price(const struct dsdn_state *s) { return 1; }
