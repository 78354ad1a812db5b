/* bucket_spending.h: ways for a command's remote to spend less (bucket_rent.c). */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_SPENDING_H
#define DSDN_STORAGE_REMOTE_BUCKET_SPENDING_H

#include "products/storage/remote/bucket_remote.h"

/* Unless its options name days, it keeps only one day of rent paid.  The lease must have a payer. */
void remote_prepay_briefly(struct remote *remote);

/* For an enrolled server, which has no account behind it.  As a gateway does, it keeps a reserve for gas, and
 * leaves the rent to its payer. */
void remote_act_as_server(struct remote *remote, const char *name);
/* Fails with INCOMPLETE, and says why that server cannot spend so much.  Its key may be stolen, so it never
 * asks for tokens for itself. */
int remote_fail_as_server(const struct remote *remote, uint64_t needed, struct dsdn_error *error);

#endif
