/* vertices.h: what a node keeps beside the log of a shard, in LMDB under LOG/vertices.
 *
 *   vertices   the keys and values of products/phantom/seat/seat.h.  This is also the seat's journal
 *   epochs     epoch (big-endian u64) -> the number of batches at its end, until it is pruned
 *   pruned     one row: the first epoch of which nothing was deleted
 *   applied    sequence (big-endian u64) -> a bitmap of the batch's submitted events that were applied, if there are any
 *
 * Writes gather in one transaction until phantom_vertices_sync.  A reader sees the store as it was when it opened it.  A view is
 * valid until the next call. */
#ifndef PHANTOM_NODE_VERTICES_H
#define PHANTOM_NODE_VERTICES_H

#include "products/phantom/node/histogram.h"
#include "products/phantom/seat/seat.h"

enum { PHANTOM_HEADER_CACHE = 10000, PHANTOM_PAYLOAD_CACHE = 2000 };

struct phantom_reads {
    uint64_t hits, misses;
    struct phantom_histogram time;
};

struct phantom_vertices_stats {
    struct phantom_reads headers, payloads;
};

struct phantom_vertices_options {
    bool write;
    size_t room; /* address space for the writes between two syncs, in whole pages; 0: 64 GiB */
    uint32_t header_cache, payload_cache; /* capacities; 0: no cache */
    struct phantom_vertices_stats *stats;    /* may be shared between stores; NULL: nothing is counted */
};

struct phantom_vertices;

int phantom_vertices_open(const char *log_dir, const struct phantom_vertices_options *options, struct phantom_vertices **store,
                       struct dsdn_error *error);
/* Discards what was not synced.  NULL is fine. */
void phantom_vertices_close(struct phantom_vertices *s);
int phantom_vertices_sync(struct phantom_vertices *s, struct dsdn_error *error);

int phantom_vertices_put(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view value, struct dsdn_error *error);
/* NOT_FOUND for an absent key. */
int phantom_vertices_get(struct phantom_vertices *s, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value,
                      struct dsdn_error *error);
/* Appends the newest keys of one kind to `keys`, at most `most` of them. */
int phantom_vertices_list(struct phantom_vertices *s, enum phantom_store_kind kind, size_t most, struct dsdn_buffer *keys,
                       struct dsdn_error *error);

int phantom_vertices_end_epoch(struct phantom_vertices *s, uint64_t epoch, uint64_t batches, struct dsdn_error *error);
/* Deletes a bounded number of vertices of the epochs that ended with at most this many batches. */
int phantom_vertices_prune(struct phantom_vertices *s, uint64_t batches, struct dsdn_error *error);
/* Deletes all that is left of the pruned epochs from this one on.  A seat that fetches its log again passes
 * through them, and would take a partly deleted epoch for a damaged one. */
int phantom_vertices_finish_pruning(struct phantom_vertices *s, uint64_t epoch, struct dsdn_error *error);
/* The first epoch of which nothing was deleted.  In earlier ones the seat no longer knows what it has signed. */
int phantom_vertices_first_epoch(struct phantom_vertices *s, uint64_t *epoch, struct dsdn_error *error);

int phantom_vertices_put_applied(struct phantom_vertices *s, uint64_t sequence, struct dsdn_view bitmap, struct dsdn_error *error);
/* Finds the first bitmap at or after *sequence, and updates *sequence.  NOT_FOUND if there is none. */
int phantom_vertices_next_applied(struct phantom_vertices *s, uint64_t *sequence, struct dsdn_view *bitmap, struct dsdn_error *error);

/* Writes the metrics of the caches. */
void phantom_vertices_write_metrics(const struct phantom_vertices_stats *stats, struct dsdn_text *t);

#endif
