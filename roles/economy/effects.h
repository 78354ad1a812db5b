/* effects.h: what reporting windows do to issuance, prices and the calendar. */
#ifndef DSDN_ROLES_ECONOMY_EFFECTS_H
#define DSDN_ROLES_ECONOMY_EFFECTS_H

#include "roles/reducers.h"

/* The medians by power of a window's reports.  Each is 0 unless reports with that figure have two thirds of the power. */
struct dsdn_observed {
    uint64_t price; /* nano-USD */
    uint16_t electricity, storage, bandwidth;
};

/* dsdn_economy_open creates the rows economy and tariff if they are missing.  Needs room for one of each. */
void dsdn_economy_open(struct dsdn_context *c);

/* dsdn_issuance returns the most that validators with this total power can be minted for a window of this length. */
uint64_t dsdn_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms);

/* dsdn_rewards_mint mints units of reward_pool into a promise.  They are within what dsdn_issuance allowed. */
void dsdn_rewards_mint(struct dsdn_context *c, uint64_t *promise, uint64_t units);

/* dsdn_economy_window ends a window that was not void: it takes the price and, on a new day, steps the tariff and burns. */
void dsdn_economy_window(struct dsdn_context *c, const struct dsdn_observed *observed);

#endif
