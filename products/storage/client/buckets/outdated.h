/* outdated.h: a download or a check may see older files: during an outage, it uses the log that the home has,
 * and the last writes of a lost S3 gateway reach the log only with a takeover.
 *
 * It is never refused for that.  But status 0 needs evidence that the owner has changed nothing since. */
#ifndef DSDN_CLIENT_OUTDATED_H
#define DSDN_CLIENT_OUTDATED_H

#include "products/storage/client/buckets/space.h"

/* client_outdated_check follows a download of the newest version of something that `owner` stores.
 * INCOMPLETE: a coordinator knows of later changes, or no source of the log could be asked. */
int client_outdated_check(struct dsdn *client, const uint8_t owner[32], struct dsdn_error *error);
/* The same for a bucket.  INCOMPLETE also if its tail may have later writes, and its gateway is silent.
 * `what` names the operation for the message, and `variable` reads the environment. */
int client_outdated_check_bucket(struct client_space *s, struct bucket *bucket, const uint8_t owner[32],
                                 const char *what, char *(*variable)(const char *name),
                                 struct dsdn_error *error);

#endif
