/* takeover.h: for writers that replace each other without a user's help.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_TAKEOVER_H
#define DSDN_STORAGE_BUCKETS_TAKEOVER_H

#include "products/storage/buckets/space.h"

/* As bucket_write, and the same transaction makes us the bucket's writer.  If a condition fails in the log,
 * neither happens. */
int bucket_take_over(struct bucket *bucket, const struct bucket_change *changes, uint32_t cnt,
                     struct dsdn_error *error);
/* Makes us the writer if another one is, so that uploads can begin. */
int bucket_replace_writer(struct bucket *bucket, struct dsdn_error *error);
/* As bucket_write, whoever the writer is. */
int bucket_write_as_guest(struct bucket *bucket, const struct bucket_change *change,
                          struct dsdn_error *error);

/* As bucket_get, without the spool. */
int bucket_get_published(struct bucket *bucket, struct dsdn_view key, struct bucket_entry **entry,
                         struct dsdn_error *error);

/* Whether a process with another spool has made a commit after that generation. */
bool bucket_has_foreign_commit(const struct bucket *bucket, uint64_t generation);
/* Whether this process has written the entry. */
bool bucket_is_own_write(const struct bucket *bucket, const struct bucket_entry *entry);

/* Call bucket_hurry after each step.  Writes are then committed at once, and the head waits only briefly for
 * a minority of the copies, which may be assigned to the machine that has just failed.  It returns what
 * space_reached does for BUCKET_LOG. */
int bucket_hurry(struct bucket *bucket, struct dsdn_error *error);

#endif
