/* bucket_remote_beside.h: remotes for spaces that a daemon keeps for others. */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_REMOTE_BESIDE_H
#define DSDN_STORAGE_REMOTE_BUCKET_REMOTE_BESIDE_H

#include "products/storage/remote/bucket_remote.h"

/* As remote_open_on_host, but a host may have many: the caller watches *fd until remote_close.  The operator
 * gets no advice about rent. `funding` is the command that errors name for adding tokens. */
int remote_open_beside(struct host *host, const struct remote_options *options, const char *funding,
                       struct remote **remote, int *fd, struct dsdn_error *error);

/* The same for a computing node that only reads, under its own key and on the credit of its customer. */
int remote_open_for_customer(struct host *host, const struct dsdn_sign_key *node, const uint8_t customer[32],
                             struct remote **remote, int *fd, struct dsdn_error *error);

/* If a head and its commit have both been deleted, this returns when that head was declared; otherwise 0. For
 * these remotes such a bucket does not exist, and can be created again. */
uint64_t remote_erased_head(const struct remote *remote, const struct bucket_id *bucket);

#endif
