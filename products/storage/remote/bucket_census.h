/* bucket_census.h: the nodes that existed before each recent pack or volume was declared
 * (sinks/transfer/exposure.h). */
#ifndef DSDN_STORAGE_REMOTE_BUCKET_CENSUS_H
#define DSDN_STORAGE_REMOTE_BUCKET_CENSUS_H

#include "products/storage/buckets/remote.h"
#include "sinks/transfer/exposure.h"

/* Starts zeroed.  It forgets the oldest ones when it has grown to some MiB. */
struct censuses {
    struct census_period *newest;
};

/* censuses_note is due before these changes are sent.  False: out of memory. */
bool censuses_note(struct censuses *all, const struct dsdn_state *s, const struct remote_change *changes,
                   uint32_t cnt);
/* The earliest for a pack's or volume's id, valid until the next censuses_note; or NULL. */
const struct dsdn_census *censuses_find(const struct censuses *all, uint64_t id);
void censuses_free(struct censuses *all);

#endif
