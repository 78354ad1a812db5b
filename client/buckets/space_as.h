/* space_as.h: spaces whose keys are not numbered ones of the master key, such as those of services. */
#ifndef DSDN_CLIENT_SPACE_AS_H
#define DSDN_CLIENT_SPACE_AS_H

#include "client/buckets/space.h"

/* As client_space_open.  The caller funds the space itself, and so does not call client_space_flush.  Its
 * spool is deleted before and after, so that no later command publishes a change that was left half made. */
int client_space_open_as(struct dsdn *a, const struct dsdn_sign_key *key, bool writes,
                         struct client_space **space, struct dsdn_error *error);

#endif
