/* pending.h: the changes in a bucket's spool, in the order of their keys.  A skip list; it starts zeroed. */
#ifndef DSDN_STORAGE_BUCKETS_PENDING_H
#define DSDN_STORAGE_BUCKETS_PENDING_H

#include "products/storage/buckets/transaction.h"

enum { PENDING_LEVELS = 12 };

struct pending_key {
    struct change *latest; /* the others follow through `older` */
    struct pending_key *next[];
};

struct pending {
    struct pending_key *first[PENDING_LEVELS];
    uint64_t random;
};

/* The first key that is not less than this one, or NULL; the following ones are next[0]. */
struct pending_key *pending_from(struct pending *p, struct dsdn_view key);

/* False: no memory. */
bool pending_add(struct pending *p, struct change *change);
void pending_remove(struct pending *p, struct change *change);

#endif
