/* cache.h: the index of a node's layer cache: which entry serves a request, and which one is evicted next.
 * The caller fills and removes the files (products/compute/node/layers.c).
 *
 *     HASH.SIZE.RANDOM    a public layer or a machine; its modification time is its last use
 *     tmp.RANDOM/layer    a private layer
 *     tmp.RANDOM/tree     the extracted copy of either, or the files of a listing
 *     tmp.RANDOM/image    the files of a listing, for a virtual machine
 *
 * Nothing is synced.  Instead only public files survive a restart, and are hashed again before their next
 * use. */
#ifndef DSDN_COMPUTE_IMAGES_CACHE_H
#define DSDN_COMPUTE_IMAGES_CACHE_H

#include "products/compute/images/layer.h"

#define DSDN_CACHE_ENTRIES_MAX 1024u
#define DSDN_CACHE_PATH_CAP    1024u
#define DSDN_CACHE_FALSE_MS    3600000u /* for how long a false layer is remembered */

enum dsdn_cached_state {
    DSDN_CACHED_WANTED, /* it is not complete */
    DSDN_CACHED_FOUND,  /* it is from before the start */
    DSDN_CACHED_VERIFIED,
    DSDN_CACHED_FALSE,   /* its object has other bytes than its manifest says */
    DSDN_CACHED_OBSOLETE /* it serves no further request */
};

struct dsdn_cached {
    struct dsdn_cached *next;
    struct dsdn_layer layer;
    enum dsdn_cached_state state;
    uint32_t pins;
    uint64_t used_ms;                /* since 1970 */
    uint64_t file_bytes, tree_bytes; /* on disk, or reserved for it */
    char file[DSDN_CACHE_PATH_CAP], scratch[DSDN_CACHE_PATH_CAP], tree[DSDN_CACHE_PATH_CAP];
    uint8_t contract[32]; /* whose slot keeps it; zeros: none */
    void *user;
};

struct dsdn_layer_cache {
    char dir[DSDN_CACHE_PATH_CAP];
    struct dsdn_cached *entries;
};

/* Creates the directory, or lists it.  Whatever is not a complete public file becomes an obsolete entry. */
int dsdn_layer_cache_open(struct dsdn_layer_cache *cache, const char *dir, struct dsdn_error *error);

/* Pins the entry for a layer, which is added if there is none.  NULL without memory. */
struct dsdn_cached *dsdn_layer_cache_pin(struct dsdn_layer_cache *cache, const struct dsdn_layer *layer);
/* An incomplete layer becomes obsolete with its last pin, and so does a private one that no slot keeps. */
void dsdn_layer_cache_unpin(struct dsdn_cached *entry, uint64_t time_ms);
/* The contract that has kept it has ended. */
void dsdn_layer_cache_end_contract(struct dsdn_cached *entry);

uint64_t dsdn_layer_cache_bytes(const struct dsdn_layer_cache *cache);

/* Makes unpinned entries obsolete, the least recently used first, until the others take at most `limit`
 * bytes.  If the pinned ones take more, it does nothing and returns false. */
bool dsdn_layer_cache_shrink(struct dsdn_layer_cache *cache, uint64_t limit);
/* The same, but it gets as close as it can, and also forgets false layers and enforces
 * DSDN_CACHE_ENTRIES_MAX. */
void dsdn_layer_cache_tidy(struct dsdn_layer_cache *cache, uint64_t limit, uint64_t time_ms);

/* Removes an entry's files.  It may be slow, and may run on any thread. */
int dsdn_cached_erase(const struct dsdn_cached *entry, struct dsdn_error *error);
/* Frees an entry, and leaves its files. */
void dsdn_layer_cache_forget(struct dsdn_layer_cache *cache, struct dsdn_cached *entry);

#endif
