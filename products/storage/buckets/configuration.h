/* configuration.h: what the S3 gateway needs to cache and interpret the BUCKET_CONFIGURATION entries. */
#ifndef DSDN_STORAGE_BUCKETS_CONFIGURATION_H
#define DSDN_STORAGE_BUCKETS_CONFIGURATION_H

#include "products/storage/buckets/space.h"

/* The stamp changes whenever one of those entries may have changed, but not with this process's writes of
 * objects.  No two buckets of a space have the same one. */
uint64_t bucket_configuration_stamp(const struct bucket *bucket);

/* It, or a deleted bucket of its name, was created with format 1, whatever it has now. */
bool bucket_began_in_format_1(const struct bucket *bucket);

#endif
