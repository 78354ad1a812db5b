/* tier.h: what a service tier changes in a bucket: its redundancy. */
#ifndef DSDN_STORAGE_BUCKETS_TIER_H
#define DSDN_STORAGE_BUCKETS_TIER_H

#include "roles/duties/tier.h"
#include "products/storage/buckets/space.h"

/* The nodes that a volume needs. */
uint32_t bucket_holders(const struct bucket_settings *settings);
/* USAGE: the settings have less redundancy than their tier. */
int bucket_tier_check(const struct bucket_settings *settings, struct dsdn_error *error);

/* bucket_tier_complete fills in the tier, copies and code that a change leaves as they are, and checks the
 * result.  A new tier sets the copies, unless the change does or the bucket has a code. */
int bucket_tier_complete(const struct bucket_settings *now, unsigned *which, struct bucket_settings *change,
                         struct dsdn_error *error);

#endif
