/* decimals.h: notices that the amounts of one export cannot be added up, because their decimals differ. */
#ifndef DSDN_AUDIT_BOOKS_DECIMALS_H
#define DSDN_AUDIT_BOOKS_DECIMALS_H

#include "products/audit/derive/source.h"
#include "views/denomination.h"

struct decimals {
    uint32_t seen; /* bit N: an amount had N decimals */
};

static inline void decimals_note(struct decimals *d, struct denomination denomination, uint64_t units)
{
    if (units) d->seen |= 1u << denomination.decimals;
}

static inline void decimals_warn(const struct decimals *d, struct input *input)
{
    if (__builtin_popcount(d->seen) > 1)
        input_warn(
            input,
            "an upgrade in this period changed the ledger's decimals, and each amount has those of its batch; to add across the upgrade, use the column units");
}

#endif
