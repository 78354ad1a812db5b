/* read_budget.h: for a reader that plans by its budget (read_payer.c). */
#ifndef DSDN_STORAGE_REMOTE_READ_BUDGET_H
#define DSDN_STORAGE_REMOTE_READ_BUDGET_H

#include <stdint.h>

struct read_payer;

/* Sets *left to what this month's budget still allows, and *payment to the least that buys anything, in base
 * units.  False: the payer, which may be NULL, pays nothing in any month, because its budget is 0 or its
 * ledger cannot be read. */
bool read_payer_budget_left(const struct read_payer *p, uint64_t *left, uint64_t *payment);

#endif
