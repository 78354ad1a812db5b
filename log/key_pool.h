/* A pool of checked Ed25519 keys that the key caches of several threads share.
 *
 * Checking a key and computing its table costs as much as five signatures.  With a pool, only one thread does that for each key.
 * A pool keeps its keys until it is freed.  When it is full, further keys go to each thread's own cache.  Verdicts never depend
 * on a pool. */
#ifndef DSDN_LOG_KEY_POOL_H
#define DSDN_LOG_KEY_POOL_H

#include "log/sign.h"

struct dsdn_key_pool;

/* The capacity is in keys, as for dsdn_key_cache_new.  Returns NULL if there is no memory. */
struct dsdn_key_pool *dsdn_key_pool_new(uint32_t capacity);

/* Free a pool only after the last use of its caches. */
void dsdn_key_pool_free(struct dsdn_key_pool *pool);

/* Makes a cache look in the pool first. */
void dsdn_key_cache_share(struct dsdn_key_cache *cache, struct dsdn_key_pool *pool);

/* Adds the keys of n signatures, as far as there is room; only `public_key` is read.  New keys are checked side by side, so this
 * is faster than meeting them a few at a time. */
void dsdn_key_pool_add(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n);

#endif
