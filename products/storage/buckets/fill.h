/* fill.h: how the new packs of a bucket fill volumes (docs/explanation/buckets.md). */
#ifndef DSDN_STORAGE_BUCKETS_FILL_H
#define DSDN_STORAGE_BUCKETS_FILL_H

#include "products/storage/buckets/space.h"
#include "products/storage/buckets/volume.h"

/* The default size of a spool in `dir`, which need not exist: three full volumes, or less on a small disk.
 * `used` is what the spool and its cache hold now. */
uint64_t spool_default_max(const char *dir, uint64_t used);
/* The current limit of an open space's spool. */
uint64_t space_spool_max(const struct space *space);

/* The sizes and codes of new volumes.  `full` is the effective volume size. */
struct volume_policy fill_policy(const struct bucket_remote *remote, const struct bucket_settings *settings,
                                 uint64_t spool_max);
/* The same for an open bucket.  It is cached for some seconds. */
const struct volume_policy *bucket_volume_policy(struct bucket *bucket);

/* space_expect_lock says that a locked snapshot will follow the next writes.  Only volumes can be locked, so their packs go into one at
 * once, however few they are, instead of being sent loose and then again. */
void space_expect_lock(struct space *space);

/* What a command makes of so many stored bytes. */
struct fill_plan {
    uint64_t volumes;     /* with the code policy.large */
    uint64_t commits;     /* each with one loose pack */
    uint64_t loose_packs; /* besides those */
    uint64_t loose_bytes; /* that are in no volume */
};
struct fill_plan fill_plan_of(const struct volume_policy *policy, uint64_t bytes);

#endif
