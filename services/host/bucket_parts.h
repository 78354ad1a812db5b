/* bucket_parts.h: tells from the log alone which bucket an object belongs to (bucket_remote.c). */
#ifndef DSDN_SERVICES_HOST_BUCKET_PARTS_H
#define DSDN_SERVICES_HOST_BUCKET_PARTS_H

#include "roles/tables.h"
#include "sinks/buckets/names.h"

/* For a container or a volume. */
bool remote_is_of_bucket(const struct dsdn_row_object *o, const struct bucket_id *bucket);

#endif
