#include "products/phantom/seat/map.h"

struct phantom_map_item *phantom_map_find(const struct dsdn_hash_table *map, const uint8_t key[32])
{
    DSDN_HASH_TABLE_FIND(found, map, key, 32) {
        struct phantom_map_item *item = found.item;
        if (dsdn_equal32(item->key, key)) return item;
    }
    return NULL;
}

void phantom_map_add(struct dsdn_hash_table *map, struct phantom_map_item *item)
{
    item->older = phantom_map_find(map, item->key);
    if (item->older) dsdn_hash_table_remove(map, item->key, 32, (uintptr_t)item->older);
    dsdn_hash_table_add(map, item->key, 32, (uintptr_t)item);
}

void phantom_map_remove(struct dsdn_hash_table *map, struct phantom_map_item *item)
{
    struct phantom_map_item *newer = phantom_map_find(map, item->key);
    if (newer == item) {
        dsdn_hash_table_remove(map, item->key, 32, (uintptr_t)item);
        if (item->older) dsdn_hash_table_add(map, item->key, 32, (uintptr_t)item->older);
        return;
    }
    while (newer->older != item) newer = newer->older;
    newer->older = item->older;
}
