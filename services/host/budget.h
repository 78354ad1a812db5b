/* budget.h: limits what a program spends on forced inclusion in any 24 hours, and keeps part of it for transactions that protect
 * stake (docs/reference/node.md, "Censorship").  A unit is 16 KiB of a blob, rounded up, as in the protocol's free allowance.
 *
 *     up to 1/2 of the budget    any transaction            both only while the author stays within its share
 *     up to 3/4                  one that protects stake
 *     up to all of it            one that protects stake, if its author has had nothing posted for 90 minutes per unit
 *
 * The last line ignores the share, so that a sequencer cannot silence a node by making it spend its share on other duties. */
#ifndef DSDN_SERVICES_HOST_BUDGET_H
#define DSDN_SERVICES_HOST_BUDGET_H

#include "log/batch.h"
#include "log/source.h"
#include "statemachine/catalogue.h"

struct expense {
    uint8_t author[32];
    uint32_t units;
    bool protects; /* it has a heartbeat, a validator's report, a move in a dispute, or the proof of a last replica */
};

/* The owner sets the first two members and leaves the rest zero. */
struct budget {
    uint64_t daily, share;     /* units for all authors together, and for one */
    struct dsdn_buffer ledger; /* what was spent in the last day, oldest first */
};

/* expense_of describes the forced inclusion of a well-formed bundle. */
struct expense expense_of(const struct dsdn_state *s, const struct dsdn_bundle *bundle);

bool budget_allows(const struct budget *b, const struct expense *e, uint64_t now_ms);
/* budget_spend records the expense if the budget allows it.  False: it does not, or there is no memory. */
bool budget_spend(struct budget *b, const struct expense *e, uint64_t now_ms);
/* budget_used is the number of units that were spent in the last 24 hours. */
uint64_t budget_used(const struct budget *b, uint64_t now_ms);
void budget_free(struct budget *b);

#endif
