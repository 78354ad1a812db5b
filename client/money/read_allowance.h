/* read_allowance.h: how much a long check may read within the read budget.
 *
 * A download goes on at the nodes' free rate when the budget is used up, because its user needs the data.  A
 * check of terabytes would take weeks at that rate, so it stops and is resumed later.  It counts what it is
 * about to read, and not what has been paid, since nodes serve on credit. */
#ifndef DSDN_CLIENT_READ_ALLOWANCE_H
#define DSDN_CLIENT_READ_ALLOWANCE_H

#include "client/agent.h"

/* Amounts are base units. */
struct read_allowance {
    uint64_t price; /* of a GiB, with a margin for fees; 0: the network's reads are free */
    bool is_limited;
    bool pays;     /* what is left covers a payment; otherwise nodes serve at their free rate */
    uint64_t left; /* of this month's budget, at the start */
    uint64_t payment;
    uint64_t taken_bytes;
};

/* The client's transfers are open. */
struct read_allowance client_read_allowance_of(const struct dsdn *a);
uint64_t client_read_allowance_price(const struct read_allowance *allowance, uint64_t bytes);
/* INCOMPLETE: the budget does not cover so many more bytes. */
int client_read_allowance_take(struct read_allowance *allowance, uint64_t bytes, struct dsdn_error *error);

#endif
