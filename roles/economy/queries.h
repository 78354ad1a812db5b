/* queries.h: the token price and the prices that are charged (docs/formats/v4-money.md). */
#ifndef DSDN_ROLES_ECONOMY_QUERIES_H
#define DSDN_ROLES_ECONOMY_QUERIES_H

#include "roles/tables.h"

enum dsdn_price_source {
    DSDN_PRICE_NONE,      /* never reported, or expired without an emergency price */
    DSDN_PRICE_FRESH,
    DSDN_PRICE_STALE,     /* older than price_stale_ms */
    DSDN_PRICE_EMERGENCY, /* older than twice that: the parameter price_emergency */
};

/* dsdn_token_price sets *nano_usd to the price of one token as of the latest batch, or to 0 if there is none. */
enum dsdn_price_source dsdn_token_price(const struct dsdn_state *s, uint64_t *nano_usd);

/* The prices that are charged: those of the tariff while it is live, and otherwise the parameters of these names. */
uint64_t dsdn_storage_price(const struct dsdn_state *s);
uint64_t dsdn_cycle_price(const struct dsdn_state *s);
uint64_t dsdn_network_price(const struct dsdn_state *s);

#endif
