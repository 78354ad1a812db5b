/* fuel.h: the fuel of a transaction (docs/formats/ledger-module.md).  Outcomes depend on these numbers. */
#ifndef DSDN_LEDGER_MODULE_FUEL_H
#define DSDN_LEDGER_MODULE_FUEL_H

#include <stdint.h>

enum { LEDGER_FUEL_SHORT = 2000000 }; /* the most that an event, a deadline or `admits` has */

/* What an event adds to the fuel that its transaction has left. */
static inline uint64_t ledger_fuel_refill(uint64_t payload_len)
{
    enum { PER_EVENT = 20000, PER_BYTE = 1000 };
    const uint64_t refill = PER_EVENT + PER_BYTE * payload_len;
    return refill < LEDGER_FUEL_SHORT ? refill : LEDGER_FUEL_SHORT;
}

#endif
