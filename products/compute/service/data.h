/* data.h: turns a guest's changes of /data into entries of a bucket, and the entries back (products/compute/guest/streams.h).
 *
 * The bucket has the format of an uploaded folder.  Each call does a bounded amount of work.  AGAIN: repeat
 * it with the same arguments, at once if *busy is set, and otherwise as in products/storage/buckets/space.h. */
#ifndef DSDN_COMPUTE_SERVICE_DATA_H
#define DSDN_COMPUTE_SERVICE_DATA_H

#include "products/compute/guest/streams.h"
#include "products/compute/service/lease.h"
#include "products/storage/buckets/raw_path.h"

struct service_record {
    uint8_t type; /* enum dsdn_guest_record */
    struct dsdn_view bytes;
};

/* As bucket_cursor_next, for the entries that are files. */
int service_data_next(struct bucket_cursor *cursor, struct bucket_entry **entry, struct dsdn_error *error);
struct dsdn_guest_entry service_data_describe(const struct bucket_entry *entry);

/* Whether a record's path names something below /data. */
bool service_path_is_valid(struct dsdn_view path);

struct service_save;

/* `before` is what the bucket holds.  With `full`, the guest sends everything, and whatever else the bucket
 * has is deleted. NULL: no memory. */
struct service_save *service_save_new(struct bucket *bucket, struct service_usage before, uint64_t bytes_max,
                                      bool full);
void service_save_free(struct service_save *save);
/* MALFORMED, TOO_LARGE, and the errors of reading and writing a bucket. */
int service_save_take(struct service_save *save, struct service_record record, bool *busy,
                      struct dsdn_error *error);
/* After the record END, this sets the files and the usage.  The bucket is unchanged until they are written.
 */
void service_save_result(const struct service_save *save, struct service_lease_change *change);

struct service_restore;

struct service_restore *service_restore_new(struct bucket *bucket, struct service_usage expected);
void service_restore_free(struct service_restore *restore);
/* The record is valid until the next call.  END comes only after all that was expected. */
int service_restore_next(struct service_restore *restore, struct service_record *record,
                         struct dsdn_error *error);

#endif
