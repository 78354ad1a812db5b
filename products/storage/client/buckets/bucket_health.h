/* bucket_health.h: the survey of `dsdn status` (chunk_list.h), for the commands that check a bucket.
 *
 * The log shows a dead node's copies as live for up to a day, so each of these asks the holders.  They only
 * differ in the chunks that they ask about. */
#ifndef DSDN_CLIENT_BUCKET_HEALTH_H
#define DSDN_CLIENT_BUCKET_HEALTH_H

#include "products/storage/client/buckets/chunk_list.h"

/* client_bucket_survey, in which a copy counts only if its holder responds. */
int client_bucket_verify(struct client_space *s, struct bucket *bucket, struct bucket_usage *usage,
                         struct dsdn_error *error);

/* These two warn if the weakest chunk lacks copies, and add its figures to `json`.  INCOMPLETE: it cannot be
 * read, or a holder has lost the one copy that it was asked for.  The first covers all entries of one state
 * of a bucket, and also fails for what the space has met (damage.h).  The second needs no key, and covers
 * what the log locks until that time or longer. */
int client_health_of_state(struct client_space *s, struct bucket *state, struct dsdn_text *json,
                           struct dsdn_error *error);
int client_health_of_lock(struct dsdn *a, const struct bucket_id *bucket, uint64_t until_ms,
                          struct dsdn_text *json, struct dsdn_error *error);

#endif
