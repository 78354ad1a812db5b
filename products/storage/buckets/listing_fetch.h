/* listing_fetch.h: fetches the files of a listing from their holders, as a layer of an image.
 *
 * The caller's loop asks for a few ranges ahead, and a worker decrypts and writes them in order.  So the
 * memory is that of those ranges, however large the files are.  Nothing is synced: after a failure or a crash
 * the caller removes what is there. */
#ifndef DSDN_STORAGE_BUCKETS_LISTING_FETCH_H
#define DSDN_STORAGE_BUCKETS_LISTING_FETCH_H

#include "products/storage/buckets/listing.h"

#include <sys/types.h>

struct listing_fetch_options {
    const struct bucket_remote *remote; /* outlives the fetch */
    struct workers *jobs;               /* the caller runs workers_done */
    const char *path;                   /* does not exist yet; copied */
    bool is_tree;                       /* a folder, for the sandbox; otherwise an EROFS file */
    uid_t user;                         /* who gets the files of a tree */
};

struct listing_fetch;

/* It takes over the listing, and leaves it closed.  NOT_FOUND: the log no longer has some of its bytes. */
int listing_fetch_open(struct listing *listing, const struct listing_fetch_options *options,
                       struct listing_fetch **fetch, struct dsdn_error *error);
/* AGAIN until all files are complete; call it whenever a fetch or a job has ended.  CHECKSUM: a key is wrong.
 * The messages name no file. */
int listing_fetch_step(struct listing_fetch *fetch, struct dsdn_error *error);
/* The stored bytes that have been written. */
uint64_t listing_fetch_done(const struct listing_fetch *fetch);
/* Leaves the files, to which a worker may still write for a moment.  Accepts NULL. */
void listing_fetch_free(struct listing_fetch *fetch);

#endif
