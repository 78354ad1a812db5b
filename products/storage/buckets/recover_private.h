/* recover_private.h: joins the entries and maps of seals into one bucket in memory. */
#ifndef DSDN_STORAGE_BUCKETS_RECOVER_PRIVATE_H
#define DSDN_STORAGE_BUCKETS_RECOVER_PRIVATE_H

#include "products/storage/buckets/recover.h"
#include "products/storage/buckets/seal_private.h"

/* NULL: no memory. */
struct joined *joined_new(bool all_versions);
void joined_free(struct joined *j);

/* Seals are added oldest first.  An entry that is `past` is no part of the state. */
int joined_add_entry(struct joined *j, struct dsdn_view key, struct dsdn_view value, bool past,
                     struct dsdn_error *error);
/* Of several places of a pack, that with the lowest rank is used. */
int joined_add_place(struct joined *j, const struct map_entry *entry, uint64_t rank,
                     struct dsdn_error *error);
/* Unless the seal `counts`, all that it has added is dropped. */
void joined_end_seal(struct joined *j, bool counts);

/* joined_open sets r->state, which is valid until joined_free, and the counts. */
int joined_open(struct joined *j, const struct bucket_settings *settings, struct recovery *r,
                struct dsdn_error *error);

#endif
