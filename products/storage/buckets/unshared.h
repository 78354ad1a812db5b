/* unshared.h: tells apart the reasons for which space_visit finds no bucket. */
#ifndef DSDN_STORAGE_BUCKETS_UNSHARED_H
#define DSDN_STORAGE_BUCKETS_UNSHARED_H

#include "products/storage/buckets/space.h"

/* After that NOT_FOUND: the head exists and is intact, but has no lock for the space's reader. */
bool space_finds_unshared(struct space *space, const struct bucket_id *id);

#endif
