/* effects.h: what other features do to issuance, prices and the subsidy (docs/rules/economy.md). */
#ifndef DSDN_ROLES_ECONOMY_EFFECTS_H
#define DSDN_ROLES_ECONOMY_EFFECTS_H

#include "roles/reducers.h"

/* ---- reporting windows ---- */

/* The medians by power of a window's reports.  Each is 0 unless reports with that figure have two thirds of the power. */
struct dsdn_observed {
    uint64_t price; /* nano-USD */
    uint16_t electricity, storage, bandwidth;
};

/* dsdn_economy_open creates the rows economy and tariff if they are missing.  Needs room for one of each. */
void dsdn_economy_open(struct dsdn_context *c);

/* dsdn_issuance returns the most that validators with this total power can be minted for a window of this length. */
uint64_t dsdn_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms);

/* dsdn_miners_issuance returns the miners' part for the same window.  dsdn_miners_mint mints of it what reward_pool still allows. */
uint64_t dsdn_miners_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms);
void dsdn_miners_mint(struct dsdn_state *s, uint64_t *promise, uint64_t units);

/* dsdn_rewards_mint mints units of reward_pool into a promise.  They are within what dsdn_issuance allowed. */
void dsdn_rewards_mint(struct dsdn_context *c, uint64_t *promise, uint64_t units);

/* dsdn_economy_window ends a window that was not void: it takes the price and, on a new day, steps the tariff and burns. */
void dsdn_economy_window(struct dsdn_context *c, const struct dsdn_observed *observed);

/* ---- what nodes do; call these only from protocol 4.0.0 on ---- */

/* dsdn_service_heartbeat counts a node (a row) as alive for the next windows.  Needs room for 1 service. */
void dsdn_service_heartbeat(struct dsdn_state *s, uint32_t node);

/* dsdn_service_paid records a paid receipt: its whole reward, and the node's part of it. */
void dsdn_service_paid(struct dsdn_state *s, const uint8_t node[32], uint64_t reward, uint64_t earned);

/* dsdn_service_proven records that a node has proved a storage receipt without a miss. */
void dsdn_service_proven(struct dsdn_state *s, const uint8_t node[32]);

/* dsdn_service_fault records something that costs a node the subsidy of the current month. */
void dsdn_service_fault(struct dsdn_state *s, const uint8_t node[32]);

#endif
