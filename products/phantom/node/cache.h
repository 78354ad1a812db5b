/* cache.h: copies of stored headers or payloads.  The vertex id selects a set of four places, in which the least recently used
 * value is replaced. */
#ifndef PHANTOM_NODE_CACHE_H
#define PHANTOM_NODE_CACHE_H

#include "products/phantom/seat/seat.h"

#define PHANTOM_CACHE_BYTES_MAX ((size_t)32 << 20)

struct phantom_cache {
    struct phantom_cached **places;
    uint32_t set_cnt;
    size_t bytes;
};

/* A cache of capacity 0 holds nothing.  False: no memory. */
bool phantom_cache_init(struct phantom_cache *c, uint32_t capacity);
void phantom_cache_free(struct phantom_cache *c);

/* The view is valid until the next put or drop. */
bool phantom_cache_get(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value);
/* Keeps a copy of a value that is not in the cache, if there is room. */
void phantom_cache_put(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view value);
void phantom_cache_drop(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN]);

#endif
