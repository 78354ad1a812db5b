/* run.h: a run is an immutable Merkle tree of compressed, encrypted blocks that holds entries in the order of their keys
 * (docs/formats/bucket.md).  A bucket's index is a list of runs, in which a newer one hides the keys of older ones.  No I/O.
 *
 * Whatever returns AGAIN is waiting for a block or for room, has changed nothing, and is called again later. */
#ifndef DSDN_STORAGE_BUCKETS_RUN_H
#define DSDN_STORAGE_BUCKETS_RUN_H

#include "products/storage/buckets/entry.h"

enum { BUCKET_RUNS_MAX = 32 };

struct bucket_run {
    struct bucket_span root; /* a block lies in one pack */
    uint8_t hash[32];        /* of the root block, as stored */
    uint8_t enc, key[32];    /* enum dsdn_file_enc; the key is random for each run */
    uint64_t entry_cnt;
    uint64_t bytes; /* of its keys and values */
};

/* ---- reading ---- */

/* Keeps decoded blocks by their hash and key, for any number of buckets.  However small bytes_max is, it may keep the blocks of one
 * lookup: 256 of 32 KiB, and one large entry.  A cursor holds as much again at most.  NULL: no memory. */
struct run_cache;
struct run_cache *run_cache_new(size_t bytes_max);
void run_cache_free(struct run_cache *cache);

struct run_source {
    struct run_cache *cache;
    /* `ahead`: blocks are read in order, so what follows in the pack will be wanted too. */
    int (*read)(void *self, struct bucket_span span, bool ahead, uint8_t *out, struct dsdn_error *error);
    void *self;
};

/* run_find looks a key up in runs, oldest first.  It also finds tombstones.  *value is valid until the cache is used again.
 * NOT_FOUND only for the key: a block that cannot be had is IO, and a wrong one CHECKSUM or MALFORMED. */
int run_find(const struct run_source *source, const struct bucket_run *runs, uint32_t cnt, struct dsdn_view key, struct dsdn_view *value,
             struct dsdn_error *error);

/* The newest value of each key in some runs, tombstones included, in order.  It copies its arguments, and starts before the first
 * key.  NULL: no memory. */
struct run_cursor;
struct run_cursor *run_cursor_new(const struct run_source *source, const struct bucket_run *runs, uint32_t cnt);
void run_cursor_free(struct run_cursor *cursor);
/* run_cursor_seek goes to the first key that is not less than this one, of any length.  It is cheap if that is nearby. */
void run_cursor_seek(struct run_cursor *cursor, struct dsdn_view key);
/* run_cursor_peek gives the current entry, valid until the cursor moves.  NOT_FOUND: the end.  Other errors as for run_find. */
int run_cursor_peek(struct run_cursor *cursor, struct dsdn_view *key, struct dsdn_view *value, struct dsdn_error *error);
/* run_cursor_skip passes the entry that was peeked. */
void run_cursor_skip(struct run_cursor *cursor);

/* run_blocks calls `each` with the place of every block of a run, and reads no leaf block but a root.  After AGAIN it starts again, and
 * repeats the calls; it finishes once the cache and the source together have all blocks above the leaves. */
int run_blocks(const struct run_source *source, const struct bucket_run *run, void (*each)(void *self, struct bucket_span span), void *self,
               struct dsdn_error *error);

/* ---- writing ---- */

struct run_sink {
    int (*append)(void *self, struct dsdn_view block, struct bucket_span *span, struct dsdn_error *error); /* never AGAIN */
    void *self;
};

/* It draws the run's key, and holds one block for each level in memory.  NULL: no memory. */
struct run_writer;
struct run_writer *run_writer_new(const struct run_sink *sink, uint8_t enc);
void run_writer_free(struct run_writer *writer);
/* Keys must rise: USAGE.  After any other error the writer can only be freed. */
int run_writer_add(struct run_writer *writer, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error);
/* With run->entry_cnt 0 there is no run, and nothing was appended. */
int run_writer_finish(struct run_writer *writer, struct bucket_run *run, struct dsdn_error *error);

#endif
