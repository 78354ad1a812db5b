/* space_guest.h: commits to a bucket whose writer may be an S3 gateway, and leaves that the writer.
 *
 * The gateway first publishes what it has acknowledged, so that our commit follows it.  Afterwards it is
 * shown our commit, so that its clients can read what the command has reported.  A gateway that cannot be
 * reached only causes a warning: it reads the commit from the log.
 *
 * The space is open for writing.  `gateway` is where the bucket's writer answers; "": nowhere. */
#ifndef DSDN_CLIENT_SPACE_GUEST_H
#define DSDN_CLIENT_SPACE_GUEST_H

#include "products/storage/client/buckets/space.h"

/* Flushes the space and all known gateways.  The bucket need not exist.  `variable` reads the environment. */
int client_guest_begin(struct client_space *s, const char *name, char *(*variable)(const char *name),
                       char gateway[AGENT_PATH_LEN], struct dsdn_error *error);

/* Is client_space_flush, and fails as that does. */
int client_guest_publish(struct client_space *s, struct bucket *bucket, const char *gateway,
                         struct dsdn_error *error);

#endif
