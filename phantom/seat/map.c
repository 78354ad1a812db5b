#include "phantom/seat/map.h"

#include <stdlib.h>

enum { FIRST_BITS = 4 };

/* Keys are hashes that peers can choose, so the bucket depends on a secret. */
static struct phantom_map_item **bucket_of(const struct phantom_map *map, const uint8_t key[32])
{
    uint64_t hash = map->seed;
    for (size_t i = 0; i < 32; i += 8) hash = (hash ^ hash >> 32 ^ dsdn_load64(key + i)) * UINT64_C(0x9e3779b97f4a7c15);
    return &map->buckets[hash >> (64 - map->bits)];
}

bool phantom_map_init(struct phantom_map *map, uint64_t seed)
{
    *map = (struct phantom_map){calloc(1u << FIRST_BITS, sizeof(void *)), FIRST_BITS, 0, seed};
    return map->buckets != NULL;
}

void phantom_map_free(struct phantom_map *map)
{
    free(map->buckets);
}

static void link_item(struct phantom_map *map, struct phantom_map_item *item)
{
    struct phantom_map_item **bucket = bucket_of(map, item->key);
    item->next = *bucket;
    *bucket = item;
}

/* Without memory the table stays as it is, and only becomes slower. */
static void grow(struct phantom_map *map)
{
    struct phantom_map_item **old = map->buckets, **larger = calloc((size_t)2 << map->bits, sizeof(void *));
    if (!larger) return;
    size_t old_cnt = (size_t)1 << map->bits++;
    map->buckets = larger;
    for (size_t i = 0; i < old_cnt; i++) {
        for (struct phantom_map_item *item = old[i], *next; item; item = next) {
            next = item->next;
            link_item(map, item);
        }
    }
    free(old);
}

void phantom_map_add(struct phantom_map *map, struct phantom_map_item *item)
{
    if (++map->cnt >> map->bits) grow(map);
    link_item(map, item);
}

void phantom_map_remove(struct phantom_map *map, struct phantom_map_item *item)
{
    struct phantom_map_item **at = bucket_of(map, item->key);
    while (*at != item) at = &(*at)->next;
    *at = item->next;
    map->cnt--;
}

static struct phantom_map_item *search(struct phantom_map_item *item, const uint8_t key[32])
{
    while (item && !dsdn_equal32(item->key, key)) item = item->next;
    return item;
}

struct phantom_map_item *phantom_map_find(const struct phantom_map *map, const uint8_t key[32])
{
    return search(*bucket_of(map, key), key);
}

struct phantom_map_item *phantom_map_next(const struct phantom_map_item *item)
{
    return search(item->next, item->key);
}
