/* space_as.h: other ways to open a space. */
#ifndef DSDN_CLIENT_SPACE_AS_H
#define DSDN_CLIENT_SPACE_AS_H

#include "products/storage/client/buckets/space.h"
#include "products/storage/buckets/reader.h"

/* As client_space_open, for a key that is not a numbered one of the master key, such as that of a service.
 * The caller funds the space itself, and so does not call client_space_flush.  Its spool is deleted before
 * and after, so that no later command publishes a change that was left half made. */
int client_space_open_as(struct dsdn *a, const struct dsdn_sign_key *key, bool writes,
                         struct client_space **space, struct dsdn_error *error);

/* As client_space_open, for a client that makes many calls.  Only a space that reads uses `kept`, which may
 * be NULL. */
int client_space_open_kept(struct dsdn *a, const struct client_space_options *options,
                           struct kept_journal *kept, struct client_space **space, struct dsdn_error *error);

#endif
