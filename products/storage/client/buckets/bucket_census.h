/* bucket_census.h: what the log stores for a bucket, without reading the bucket itself. */
#ifndef DSDN_CLIENT_BUCKET_CENSUS_H
#define DSDN_CLIENT_BUCKET_CENSUS_H

#include "products/storage/client/buckets/space.h"

struct bucket_census {
    uint64_t packs, volumes; /* the packs are loose ones */
    uint64_t chunks;
    uint64_t bytes;      /* of one copy, without parity */
    uint64_t paid_bytes; /* with copies, parity and the least size of a chunk */
    uint64_t rent_per_day;
    uint64_t short_cnt,
        empty_cnt; /* packs and volumes that lack copies or pieces, and of those the unreadable ones */
};

void client_bucket_census(struct client_space *s, const struct bucket_id *id, struct bucket_census *census);

/* The volumes whose locks end on one day. */
struct locked_day {
    uint64_t until_ms; /* of the last */
    uint64_t volumes, bytes;
};

/* *days is for free(), and begins with the earliest. */
int client_bucket_locked_days(struct client_space *s, const char *name, struct locked_day **days, size_t *cnt,
                              struct dsdn_error *error);

#endif
