/* gas_price.h: the value of --gas-price, for dsdn-coordinator and dsdn-host. */
#ifndef DSDN_APPS_COORDINATOR_GAS_PRICE_H
#define DSDN_APPS_COORDINATOR_GAS_PRICE_H

#include <stdbool.h>
#include <stdint.h>

/* Reads a decimal number of utia, above 0 and below 1,000, into units of 10^-9 utia. */
static inline bool gas_price_parse(const char *text, uint64_t *nano)
{
    uint64_t whole = 0, part = 0, digits = 0;
    const char *p = text;
    for (; *p >= '0' && *p <= '9' && whole < 1000; p++) whole = whole * 10 + (uint64_t)(*p - '0');
    if (p == text) return false;
    if (*p == '.')
        for (p++; *p >= '0' && *p <= '9' && digits < 9; p++, digits++)
            part = part * 10 + (uint64_t)(*p - '0');
    for (; digits < 9; digits++) part *= 10;
    *nano = whole * 1000000000 + part;
    return !*p && whole < 1000 && *nano;
}

#endif
