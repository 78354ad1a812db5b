#include "log/ed25519/cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>

enum { CAPACITY_MAX = 1 << 20, HUGE_PAGE = 1 << 21 };

/* A key gets wide combs at its WIDE_USES-th signature.  That number doubles with every WIDE_STEP keys that have them, so that there is
 * room for the busiest keys however late they come. */
enum { WIDE_USES = 256, WIDE_STEP = 32, WIDE_MAX = 512 };

/* The keys lie in order of arrival, the newest in place of the oldest; chains lead from a hash to them.
 * Memory that no key has reached was never touched. */
struct dsdn_key_cache {
    uint32_t capacity, cnt;
    uint32_t oldest; /* once the cache is full */
    uint32_t wide_cnt;
    uint64_t call;   /* number of the current call: what it uses must stay */
    uint32_t *heads; /* capacity of them; 1 + a place, 0: none */
    struct place {
        uint64_t call; /* that used it last */
        uint32_t next; /* as heads */
        uint32_t uses; /* UINT32_MAX: its wide combs were asked for */
        bool valid;
        bool pending; /* in a pool: a thread is still checking the key */
    } * places;
    struct dsdn_ed25519_key *keys;
    void *mapped; /* they are in it, on a huge page's boundary */
    struct dsdn_key_pool *pool;
};

/* A cache that replaces no key.  The table of a key that is not pending never changes, so it is read without the mutex. */
struct dsdn_key_pool {
    struct dsdn_key_cache *store;
    pthread_mutex_t mutex;
    pthread_cond_t checked;
};

static size_t mapped_len(const struct dsdn_key_cache *cache)
{
    return cache->capacity * sizeof *cache->keys + HUGE_PAGE;
}

struct dsdn_key_cache *dsdn_key_cache_new(uint32_t capacity)
{
    uint32_t rounded = 1;
    while (rounded < CAPACITY_MAX && rounded < capacity) rounded *= 2;
    struct dsdn_key_cache *cache = calloc(1, sizeof *cache);
    if (!cache) return NULL;
    cache->capacity = rounded;
    cache->heads = calloc(rounded, sizeof *cache->heads);
    cache->places = calloc(rounded, sizeof *cache->places);
    cache->mapped = mmap(NULL, mapped_len(cache), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (cache->heads && cache->places && cache->mapped != MAP_FAILED) {
        uintptr_t at = ((uintptr_t)cache->mapped + HUGE_PAGE - 1) & -(uintptr_t)HUGE_PAGE;
        cache->keys = (struct dsdn_ed25519_key *)at;
        /* Advice: a key on fresh small pages costs as much time for the page as for its comb.  Most caches
         * hold only a few keys, so the first ones stay on small pages. */
        size_t len = rounded * sizeof *cache->keys;
        if (len > HUGE_PAGE) madvise((uint8_t *)cache->keys + HUGE_PAGE, len - HUGE_PAGE, MADV_HUGEPAGE);
        return cache;
    }
    dsdn_key_cache_free(cache);
    return NULL;
}

void dsdn_key_cache_free(struct dsdn_key_cache *cache)
{
    if (!cache) return;
    for (uint32_t i = 0; cache->wide_cnt && i < cache->cnt; i++)
        if (cache->places[i].uses == UINT32_MAX) free(cache->keys[i].wide);
    free(cache->heads);
    free(cache->places);
    if (cache->mapped != MAP_FAILED) munmap(cache->mapped, mapped_len(cache));
    free(cache);
}

uint32_t dsdn_key_cache_capacity(const struct dsdn_key_cache *cache)
{
    return cache->capacity;
}

/* Where the chain of a key begins.  The cache's own address is in it, so that nobody can choose keys that
 * meet. */
static uint32_t *chain_of(const struct dsdn_key_cache *cache, const uint8_t key[32])
{
    uint64_t mixed = (dsdn_load64(key) ^ (uintptr_t)cache) * 0x9e3779b97f4a7c15u;
    return &cache->heads[(uint32_t)(mixed >> 32) & (cache->capacity - 1)];
}

/* A place for a new key: a fresh one, or that of the oldest key which the current call does not use. */
static uint32_t take_place(struct dsdn_key_cache *cache)
{
    if (cache->cnt < cache->capacity) return cache->cnt++;
    uint32_t at;
    do {
        at = cache->oldest;
        cache->oldest = (at + 1) & (cache->capacity - 1);
    } while (cache->places[at].call == cache->call);
    uint32_t *link = chain_of(cache, cache->keys[at].bytes);
    while (*link != at + 1) link = &cache->places[*link - 1].next;
    *link = cache->places[at].next;
    if (cache->places[at].uses == UINT32_MAX) {
        free(cache->keys[at].wide);
        cache->wide_cnt--;
    }
    cache->places[at].uses = 0;
    return at;
}

/* Returns 1 + the place of a key, or 0. */
static uint32_t look_up(const struct dsdn_key_cache *cache, const uint8_t key[32])
{
    uint32_t at = *chain_of(cache, key);
    while (at && !dsdn_equal32(cache->keys[at - 1].bytes, key)) at = cache->places[at - 1].next;
    return at;
}

/* Returns 1 + the place of a new key, which is not checked yet. */
static uint32_t insert(struct dsdn_key_cache *cache, const uint8_t key[32])
{
    uint32_t at = take_place(cache), *chain = chain_of(cache, key);
    memcpy(cache->keys[at].bytes, key, 32);
    cache->places[at].next = *chain;
    return *chain = at + 1;
}

/* Counts a signature of a valid key.  True, once: the caller is to give it wide combs. */
static bool becomes_busy(struct dsdn_key_cache *cache, struct place *place)
{
    if (place->uses == UINT32_MAX || cache->wide_cnt == WIDE_MAX || ++place->uses < (uint32_t)WIDE_USES << cache->wide_cnt / WIDE_STEP)
        return false;
    place->uses = UINT32_MAX;
    cache->wide_cnt++;
    return true;
}

/* Without memory the key stays as it is. */
static void widen(struct dsdn_ed25519_key *key)
{
    struct dsdn_ed25519_wide *combs = aligned_alloc(_Alignof(struct dsdn_ed25519_wide), sizeof *combs);
    if (combs) dsdn_ed25519_make_wide(key->bytes, combs);
    __atomic_store_n(&key->wide, combs, __ATOMIC_RELEASE);
}

/* ---- pools ---- */

struct dsdn_key_pool *dsdn_key_pool_new(uint32_t capacity)
{
    struct dsdn_key_pool *pool = malloc(sizeof *pool);
    if (!pool) return NULL;
    pool->store = dsdn_key_cache_new(capacity);
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->checked, NULL);
    if (pool->store) return pool;
    dsdn_key_pool_free(pool);
    return NULL;
}

void dsdn_key_pool_free(struct dsdn_key_pool *pool)
{
    if (!pool) return;
    pthread_cond_destroy(&pool->checked);
    pthread_mutex_destroy(&pool->mutex);
    dsdn_key_cache_free(pool->store);
    free(pool);
}

void dsdn_key_cache_share(struct dsdn_key_cache *cache, struct dsdn_key_pool *pool)
{
    cache->pool = pool;
}

/* Sets at[i] to 1 + the place of the key of items[i], or to 0 if there is no room for it, and checks the new keys.  Keys that other
 * threads added may still be pending.  The caller holds the mutex, which is released during the check. */
static void pool_enter(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n, dsdn_key_maker *make_keys,
                       uint32_t *at)
{
    struct dsdn_key_cache *store = pool->store;
    struct dsdn_ed25519_key *fresh[DSDN_ED25519_BATCH];
    bool valid[DSDN_ED25519_BATCH];
    size_t fresh_cnt = 0;
    for (size_t i = 0; i < n; i++) {
        at[i] = look_up(store, items[i].public_key);
        if (at[i] || store->cnt == store->capacity) continue;
        at[i] = insert(store, items[i].public_key);
        store->places[at[i] - 1].pending = true;
        fresh[fresh_cnt++] = &store->keys[at[i] - 1];
    }
    if (!fresh_cnt) return;
    pthread_mutex_unlock(&pool->mutex);
    make_keys(fresh, fresh_cnt, valid);
    pthread_mutex_lock(&pool->mutex);
    for (size_t i = 0; i < fresh_cnt; i++) {
        store->places[fresh[i] - store->keys].valid = valid[i];
        store->places[fresh[i] - store->keys].pending = false;
    }
    pthread_cond_broadcast(&pool->checked);
}

void dsdn_key_pool_fill(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n, dsdn_key_maker *make_keys)
{
    uint32_t at[DSDN_ED25519_BATCH];
    pthread_mutex_lock(&pool->mutex);
    for (size_t from = 0; from < n && pool->store->cnt < pool->store->capacity; from += DSDN_ED25519_BATCH)
        pool_enter(pool, items + from, n - from < DSDN_ED25519_BATCH ? n - from : DSDN_ED25519_BATCH, make_keys, at);
    pthread_mutex_unlock(&pool->mutex);
}

/* Sets keys[i] where at[i] is not 0.  A thread waits only after it has checked its own new keys, so there is no deadlock. */
static void pool_find(struct dsdn_key_pool *pool, const struct dsdn_signature *items, size_t n, dsdn_key_maker *make_keys,
                      uint32_t *at, const struct dsdn_ed25519_key **keys)
{
    struct dsdn_key_cache *store = pool->store;
    struct dsdn_ed25519_key *busy[DSDN_ED25519_BATCH];
    size_t busy_cnt = 0;
    pthread_mutex_lock(&pool->mutex);
    pool_enter(pool, items, n, make_keys, at);
    for (size_t i = 0; i < n; i++) {
        if (!at[i]) continue;
        while (store->places[at[i] - 1].pending) pthread_cond_wait(&pool->checked, &pool->mutex);
        keys[i] = store->places[at[i] - 1].valid ? &store->keys[at[i] - 1] : NULL;
        if (keys[i] && becomes_busy(store, &store->places[at[i] - 1])) busy[busy_cnt++] = &store->keys[at[i] - 1];
    }
    pthread_mutex_unlock(&pool->mutex);
    while (busy_cnt) widen(busy[--busy_cnt]);
}

/* ---- finding ---- */

void dsdn_key_cache_find(struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n, dsdn_key_maker *make_keys,
                         const struct dsdn_ed25519_key **keys)
{
    struct dsdn_ed25519_key *fresh[DSDN_ED25519_BATCH];
    bool valid[DSDN_ED25519_BATCH];
    uint32_t pooled[DSDN_ED25519_BATCH];
    size_t fresh_cnt = 0;
    if (cache->pool)
        pool_find(cache->pool, items, n, make_keys, pooled, keys);
    else
        memset(pooled, 0, n * sizeof *pooled);
    cache->call++;
    for (size_t i = 0; i < n; i++) {
        if (pooled[i]) continue;
        uint32_t at = look_up(cache, items[i].public_key);
        if (!at) {
            at = insert(cache, items[i].public_key);
            fresh[fresh_cnt++] = &cache->keys[at - 1];
        }
        cache->places[at - 1].call = cache->call;
        keys[i] = &cache->keys[at - 1];
    }
    if (fresh_cnt) make_keys(fresh, fresh_cnt, valid);
    for (size_t i = 0; i < fresh_cnt; i++) cache->places[fresh[i] - cache->keys].valid = valid[i];
    for (size_t i = 0; i < n; i++) {
        if (pooled[i]) continue;
        ptrdiff_t at = keys[i] - cache->keys;
        if (!cache->places[at].valid)
            keys[i] = NULL;
        else if (cache->pool && becomes_busy(cache, &cache->places[at]))
            widen(&cache->keys[at]);
    }
}
