/* cache.h: keys that were seen, each with its verdict and its comb.  What is in a cache changes how long a
 * verification takes, never its result. */
#ifndef DSDN_LOG_ED25519_CACHE_H
#define DSDN_LOG_ED25519_CACHE_H

#include "log/ed25519/ed25519.h"
#include "log/key_pool.h"

typedef void dsdn_key_maker(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid);

/* dsdn_key_cache_capacity is the number of keys that it holds, at least 1. */
uint32_t dsdn_key_cache_capacity(const struct dsdn_key_cache *cache);

/* dsdn_key_cache_find points keys[i] at the key of items[i], NULL where it is not valid, n being at most the
 * capacity.  The keys stay until the next call.  make_keys checks those that are new, all at once.  In a cache with a pool, keys
 * that are asked for often get wide combs. */
void dsdn_key_cache_find(struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n,
                         dsdn_key_maker *make_keys, const struct dsdn_ed25519_key **keys);

/* dsdn_key_pool_fill is dsdn_key_pool_add with the function that checks keys. */
void dsdn_key_pool_fill(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n, dsdn_key_maker *make_keys);

#endif
