#include "products/phantom/node/cache.h"

#include <stdlib.h>

enum { WAYS = 4 };

struct phantom_cached {
    uint8_t key[PHANTOM_STORE_KEY_LEN];
    size_t len;
    uint8_t bytes[];
};

bool phantom_cache_init(struct phantom_cache *c, uint32_t capacity)
{
    *c = (struct phantom_cache){.set_cnt = (capacity + WAYS - 1) / WAYS};
    if (!capacity) return true;
    c->places = calloc((size_t)c->set_cnt * WAYS, sizeof(struct phantom_cached *));
    return c->places != NULL;
}

void phantom_cache_free(struct phantom_cache *c)
{
    for (size_t i = 0; c->places && i < (size_t)c->set_cnt * WAYS; i++) free(c->places[i]);
    free(c->places);
    c->places = NULL;
}

static struct phantom_cached **set_of(const struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN])
{
    return c->places + dsdn_load64(key + PHANTOM_STORE_AT_KIND + 1) % c->set_cnt * WAYS;
}

static struct phantom_cached **find(const struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN])
{
    if (!c->places) return NULL;
    struct phantom_cached **set = set_of(c, key);
    for (size_t i = 0; i < WAYS; i++)
        if (set[i] && memcmp(set[i]->key, key, PHANTOM_STORE_KEY_LEN) == 0) return &set[i];
    return NULL;
}

static void move_to_front(struct phantom_cached **set, struct phantom_cached **place)
{
    struct phantom_cached *value = *place;
    for (; place > set; place--) place[0] = place[-1];
    *set = value;
}

static void clear(struct phantom_cache *c, struct phantom_cached **place)
{
    if (*place) c->bytes -= (*place)->len;
    free(*place);
    *place = NULL;
}

bool phantom_cache_get(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value)
{
    struct phantom_cached **place = find(c, key);
    if (!place) return false;
    *value = (struct dsdn_view){(*place)->bytes, (*place)->len};
    move_to_front(set_of(c, key), place);
    return true;
}

void phantom_cache_put(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view value)
{
    if (!c->places || !value.len) return;
    struct phantom_cached **set = set_of(c, key), **last = &set[WAYS - 1];
    clear(c, last);
    for (size_t i = WAYS - 1; i > 0 && c->bytes + value.len > PHANTOM_CACHE_BYTES_MAX; i--) clear(c, &set[i - 1]);
    if (c->bytes + value.len > PHANTOM_CACHE_BYTES_MAX) return;
    *last = malloc(sizeof **last + value.len);
    if (!*last) return;
    memcpy((*last)->key, key, PHANTOM_STORE_KEY_LEN);
    memcpy((*last)->bytes, value.bytes, value.len);
    (*last)->len = value.len;
    c->bytes += value.len;
    move_to_front(set, last);
}

void phantom_cache_drop(struct phantom_cache *c, const uint8_t key[PHANTOM_STORE_KEY_LEN])
{
    struct phantom_cached **place = find(c, key);
    if (place) clear(c, place);
}
