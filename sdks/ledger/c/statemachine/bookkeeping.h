/* bookkeeping.h: the engine's header of this name, for WebAssembly rules. */
#ifndef DSDN_GUEST_BOOKKEEPING_H
#define DSDN_GUEST_BOOKKEEPING_H

#include "statemachine/catalogue.h"

struct dsdn_balance {
    const char *table, *column;
};
#define DSDN_BALANCE(table, column) {#table, #column}

struct dsdn_bookkeeping {
    const char *unit;
    uint8_t decimals;
    const struct dsdn_balance *balances;
    uint64_t since;
};

#define DSDN_OUTSIDE UINT32_MAX

static inline void dsdn_moved(struct dsdn_context *c, uint32_t from, const void *from_key, uint32_t to,
                              const void *to_key, uint64_t amount)
{
    (void)c;
    dsdn_host_moved(from, from_key, to, to_key, amount);
}

#endif
