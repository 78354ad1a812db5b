/* queries.h: the token price, the prices that are charged, and the subsidy (docs/rules/economy.md). */
#ifndef DSDN_ROLES_ECONOMY_QUERIES_H
#define DSDN_ROLES_ECONOMY_QUERIES_H

#include "roles/amount.h"
#include "roles/tables.h"
#include "statemachine/catalogue.h"

/* dsdn_economy_of returns the row economy.  Without one it returns zeros, in month 1. */
const struct dsdn_row_economy *dsdn_economy_of(const struct dsdn_state *s);

/* dsdn_tariff_of returns the row tariff, or zeros. */
const struct dsdn_row_tariff *dsdn_tariff_of(const struct dsdn_state *s);

/* ---- prices ---- */

enum dsdn_price_source {
    DSDN_PRICE_NONE,      /* never reported, or expired without an emergency price */
    DSDN_PRICE_FRESH,
    DSDN_PRICE_STALE,     /* older than price_stale_ms */
    DSDN_PRICE_EMERGENCY, /* older than twice that: the parameter price_emergency */
};
enum dsdn_tariff_mode { DSDN_TARIFF_FIXED, DSDN_TARIFF_SHADOW, DSDN_TARIFF_LIVE };

/* dsdn_token_price sets *nano_usd to the price of one token as of the latest batch, or to 0 if there is none. */
enum dsdn_price_source dsdn_token_price(const struct dsdn_state *s, uint64_t *nano_usd);

static inline bool dsdn_tariff_live(const struct dsdn_state *s)
{
    return DSDN_SETTING(s, tariff_mode) == DSDN_TARIFF_LIVE;
}

/* dsdn_tariff_refusal returns STALE_PRICE if new objects and workloads are refused at time_ms, and otherwise OK. */
dsdn_outcome dsdn_tariff_refusal(const struct dsdn_state *s, uint64_t time_ms);

/* What is free by its parameter stays free, and the tariff starts from the parameter. */
static inline uint64_t dsdn_price_in_force(int64_t parameter, uint64_t live)
{
    return parameter > 0 && live ? live : dsdn_whole(parameter);
}

/* The prices that are charged: those of the tariff while it is live, and otherwise the parameters of these names. */
static inline uint64_t dsdn_storage_price(const struct dsdn_state *s)
{
    return dsdn_price_in_force(DSDN_SETTING(s, storage_price), dsdn_tariff_live(s) ? dsdn_tariff_of(s)->live_storage : 0);
}

static inline uint64_t dsdn_cycle_price(const struct dsdn_state *s)
{
    return dsdn_price_in_force(DSDN_SETTING(s, cycle_price), dsdn_tariff_live(s) ? dsdn_tariff_of(s)->live_compute : 0);
}

static inline uint64_t dsdn_network_price(const struct dsdn_state *s)
{
    return dsdn_price_in_force(DSDN_SETTING(s, network_price), dsdn_tariff_live(s) ? dsdn_tariff_of(s)->live_network : 0);
}

/* ---- treasury and subsidy ---- */

/* dsdn_grant_limit returns the most base units that a TreasurySpent can pay at time_ms. */
uint64_t dsdn_grant_limit(const struct dsdn_state *s, uint64_t time_ms);

/* What a node can claim for the month that ended last.  The first four members are the fields of SubsidyMetricsSubmitted. */
struct dsdn_subsidy_claim {
    uint32_t month, windows;
    uint64_t stored, earned;
    uint64_t target;
    uint64_t units; /* before it is scaled to the month's budget */
};

/* dsdn_subsidy_claim fills in *claim and returns the outcome that this claim would have at time_ms. */
dsdn_outcome dsdn_subsidy_claim(const struct dsdn_state *s, const uint8_t node[32], uint64_t time_ms, struct dsdn_subsidy_claim *claim);

#endif
