/* economy.h: what the files of this feature share. */
#ifndef DSDN_ROLES_ECONOMY_ECONOMY_H
#define DSDN_ROLES_ECONOMY_ECONOMY_H

#include "roles/economy/effects.h"
#include "roles/economy/queries.h"
#include "statemachine/clock.h"

enum { DSDN_MONTH_DAYS = 30, DSDN_YEAR_DAYS = 365 };

/* dsdn_days_ms returns the length of so many days of this network. */
static inline uint64_t dsdn_days_ms(const struct dsdn_state *s, uint64_t days)
{
    int64_t day_ms = DSDN_SETTING(s, day_ms);
    return dsdn_capped_mul(day_ms > 0 ? (uint64_t)day_ms : 1, days);
}

static inline uint64_t dsdn_smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t dsdn_larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* dsdn_economy_row returns the row economy for writing.  It creates a missing one, which needs room for 1 economy. */
struct dsdn_row_economy *dsdn_economy_row(struct dsdn_state *s);

/* dsdn_supply_now returns the row supply, or zeros. */
struct dsdn_row_supply dsdn_supply_now(const struct dsdn_state *s);

/* The steps of dsdn_economy_window.  `events` and `volume` are those of one day. */
void dsdn_tariff_observe(const struct dsdn_context *c, struct dsdn_row_tariff *tariff, const struct dsdn_observed *observed);
void dsdn_tariff_step(const struct dsdn_context *c, struct dsdn_row_tariff *tariff, uint64_t events);
void dsdn_treasury_burn(struct dsdn_state *s, struct dsdn_row_economy *economy, uint64_t volume);
void dsdn_subsidy_month(const struct dsdn_context *c, struct dsdn_row_economy *economy);

/* dsdn_service_settle brings a row service, or a copy of one, up to the latest window. */
void dsdn_service_settle(const struct dsdn_state *s, struct dsdn_row_service *service);

/* For a settled row: the paid storage in MiB, averaged over the month that ended last, and the target that follows from it. */
uint64_t dsdn_service_stored(const struct dsdn_state *s, const struct dsdn_row_service *service);
uint64_t dsdn_service_target(const struct dsdn_state *s, const struct dsdn_row_service *service);

#endif
