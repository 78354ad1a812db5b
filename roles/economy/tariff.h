/* tariff.h: the arithmetic of the tariff's steps, for forecasts. */
#ifndef DSDN_ROLES_ECONOMY_TARIFF_H
#define DSDN_ROLES_ECONOMY_TARIFF_H

#include "roles/tables.h"

/* dsdn_tariff_storage_target is the storage price that a value of usd_storage leads to, at the last reported
 * token price and costs. 0: there is no token price. */
uint64_t dsdn_tariff_storage_target(const struct dsdn_state *s, int64_t usd_storage);

enum { DSDN_TARIFF_PRICES = 3 };

struct dsdn_tariff_target {
    uint32_t fixed; /* the parameter of the fixed price */
    uint64_t price;
};

/* dsdn_tariff_targets gives the prices that the values of all parameters lead to, at the token price and costs
 * reported in `s`, which may be NULL.  False: there is no token price. */
bool dsdn_tariff_targets(const struct dsdn_state *s, const int64_t *values,
                         struct dsdn_tariff_target targets[DSDN_TARIFF_PRICES]);

/* dsdn_tariff_toward is a price after one step. */
uint64_t dsdn_tariff_toward(uint64_t from, uint64_t target);

#endif
