/* store_private.h: what store.c, on the loop, hands to store_job.c, on a worker. */
#ifndef DSDN_SINKS_TAILS_STORE_PRIVATE_H
#define DSDN_SINKS_TAILS_STORE_PRIVATE_H

#include "sinks/tails/store.h"

#include <limits.h>

struct tail_job {
    struct tail_store *store;
    struct kept_tail *tail;
    const struct dsdn_io *io;
    const char *dir;
    char path[PATH_MAX];
    struct tail_request
        *requests; /* a list: one CREATE or DISCARD, or any number of others.  NULL: an expiry */
    uint64_t size_max;
    enum tail_result when_full;

    /* The results. */
    uint64_t size; /* of the file; 0: there is none */
    bool is_gone, is_damaged, has_synced;
    uint64_t appended_bytes;
    struct dsdn_error failure;
};

#endif
