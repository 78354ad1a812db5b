#include "log/ed25519/cache.h"

#include <stdlib.h>
#include <sys/mman.h>

enum { CAPACITY_MAX = 1 << 20, HUGE_PAGE = 1 << 21 };

/* The keys lie in order of arrival, the newest in place of the oldest; chains lead from a hash to them.
 * Memory that no key has reached was never touched. */
struct dsdn_key_cache {
    uint32_t capacity, cnt;
    uint32_t oldest; /* once the cache is full */
    uint64_t call;   /* number of the current call: what it uses must stay */
    uint32_t *heads; /* capacity of them; 1 + a place, 0: none */
    struct place {
        uint64_t call; /* that used it last */
        uint32_t next; /* as heads */
        bool valid;
    } * places;
    struct dsdn_ed25519_key *keys;
    void *mapped; /* they are in it, on a huge page's boundary */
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
    return at;
}

void dsdn_key_cache_find(struct dsdn_key_cache *cache, const struct dsdn_signature *items, size_t n,
                         void (*make_keys)(struct dsdn_ed25519_key *const *keys, size_t n, bool *valid),
                         const struct dsdn_ed25519_key **keys)
{
    struct dsdn_ed25519_key *fresh[DSDN_ED25519_BATCH];
    bool valid[DSDN_ED25519_BATCH];
    size_t fresh_cnt = 0;
    cache->call++;
    for (size_t i = 0; i < n; i++) {
        uint32_t *chain = chain_of(cache, items[i].public_key), at = *chain;
        while (at && !dsdn_equal32(cache->keys[at - 1].bytes, items[i].public_key))
            at = cache->places[at - 1].next;
        if (!at) {
            at = take_place(cache) + 1;
            memcpy(cache->keys[at - 1].bytes, items[i].public_key, 32);
            cache->places[at - 1].next = *chain;
            *chain = at;
            fresh[fresh_cnt++] = &cache->keys[at - 1];
        }
        cache->places[at - 1].call = cache->call;
        keys[i] = &cache->keys[at - 1];
    }
    if (fresh_cnt) make_keys(fresh, fresh_cnt, valid);
    for (size_t i = 0; i < fresh_cnt; i++) cache->places[fresh[i] - cache->keys].valid = valid[i];
    for (size_t i = 0; i < n; i++)
        if (!cache->places[keys[i] - cache->keys].valid) keys[i] = NULL;
}
