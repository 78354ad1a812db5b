/* bucket_parts.h: tells from the log alone which bucket an object belongs to (bucket_remote.c). */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_PARTS_H
#define DSDN_STORAGE_REMOTE_BUCKET_PARTS_H

#include "roles/tables.h"
#include "products/storage/buckets/names.h"

/* For a container or a volume. */
bool remote_is_of_bucket(const struct dsdn_row_object *o, const struct bucket_id *bucket);

#endif
