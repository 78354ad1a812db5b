/* denomination.h: how base units read as an amount.  A ledger's upgrade can change that, so whoever shows an
 * amount takes the denomination together with it, from the engine that has just applied its batch. */
#ifndef DSDN_VIEWS_DENOMINATION_H
#define DSDN_VIEWS_DENOMINATION_H

#include "statemachine/engine/books.h"
#include "statemachine/rules.h"

struct denomination {
    const char *unit; /* lives as long as the process */
    uint8_t decimals;
};

/* Rules from before a ledger had bookkeeping take that of the newest. */
static inline struct denomination denomination_of(const struct dsdn_engine *e)
{
    const struct dsdn_bookkeeping *books = dsdn_engine_rules(e)->bookkeeping;
    if (!books) books = dsdn_engine_books(e)->bookkeeping;
    return books ? (struct denomination){books->unit, books->decimals} : (struct denomination){"NUSA", 8};
}

#endif
