/* configuration.h: lets a reader cache the BUCKET_CONFIGURATION entries of a bucket. */
#ifndef DSDN_SINKS_BUCKETS_CONFIGURATION_H
#define DSDN_SINKS_BUCKETS_CONFIGURATION_H

#include "sinks/buckets/space.h"

/* The stamp changes whenever one of those entries may have changed, but not with this process's writes of
 * objects.  No two buckets of a space have the same one. */
uint64_t bucket_configuration_stamp(const struct bucket *bucket);

#endif
