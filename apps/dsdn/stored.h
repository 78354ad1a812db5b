/* stored.h: what the network stores for an address, as `status`, `verify` and `why` need it, and how durable
 * data is. */
#ifndef DSDN_APPS_DSDN_STORED_H
#define DSDN_APPS_DSDN_STORED_H

#include "apps/dsdn/places.h"
#include "products/storage/client/buckets/chunk_list.h"

struct stored {
    struct visit visit; /* only its session stays open */
    struct chunk_list chunks;
    uint64_t files, bytes;
    uint64_t unpublished; /* further files, which only a spool has */
};

/* stored_open also prints what the address covers.  stored_close is due after a failure too.  It returns rc,
 * or INCOMPLETE if files are unpublished. */
int stored_open(struct stored *s, const struct options *o, const char *address, struct dsdn_error *error);
int stored_close(struct stored *s, int rc, struct dsdn_error *error);

void print_durability(struct durability d);

#endif
