/* renewal.h: makes the client's account the payer of its leases (docs/reference/rent.md).  Callers that
 * submit have the lock of writers.  Amounts are base units. */
#ifndef DSDN_CLIENT_RENEWAL_H
#define DSDN_CLIENT_RENEWAL_H

#include "client/agent.h"

/* A write, which also sets the payer of every lease that never had one. */
struct renewal_write {
    const struct dsdn_sign_key *owner; /* our key or that of a space; NULL: nothing is stored */
    uint32_t space;
    uint64_t bytes;             /* that the space's limit must allow, over all copies */
    uint64_t spare_bytes; /* that it must allow beyond those, as room for deletions */
    struct agent_event payment; /* goes first in the same transaction; fields NULL: none */
    uint64_t reserved; /* of the balance; the payers are left alone if the rest does not pay their fee */
};

/* client_renewal_is_due: a payer or a limit has to be set.  client_renewal_fee is the most that this costs.
 */
bool client_renewal_is_due(const struct dsdn *a, const struct renewal_write *write);
uint64_t client_renewal_fee(const struct dsdn *a, const struct renewal_write *write);

/* The same for an upload of files that pays `rent`, which may be 0. */
uint64_t client_renewal_fee_of_files(const struct dsdn *a, uint64_t rent);

/* client_renewal_send submits the payment and those changes, waits for the log, and tells the user. */
int client_renewal_send(struct dsdn *a, const struct renewal_write *write, struct dsdn_error *error);

/* client_renewal_set_limit also turns the renewal of that space on. */
int client_renewal_set_limit(struct dsdn *a, uint32_t space, uint64_t limit, struct dsdn_error *error);

#endif
