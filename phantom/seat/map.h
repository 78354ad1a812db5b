/* map.h: an intrusive hash table for keys of 32 bytes, which may repeat, and an intrusive list. */
#ifndef PHANTOM_SEAT_MAP_H
#define PHANTOM_SEAT_MAP_H

#include "log/base.h"

#define PHANTOM_OWNER(pointer, type, member) ((type *)(void *)((char *)(pointer)-offsetof(type, member)))

struct phantom_map_item {
    struct phantom_map_item *next;
    uint8_t key[32];
};

struct phantom_map {
    struct phantom_map_item **buckets;
    uint32_t bits, cnt;
    uint64_t seed;
};

/* Returns false without memory. */
bool phantom_map_init(struct phantom_map *map, uint64_t seed);
void phantom_map_free(struct phantom_map *map);
void phantom_map_add(struct phantom_map *map, struct phantom_map_item *item);
void phantom_map_remove(struct phantom_map *map, struct phantom_map_item *item);
/* The first item with this key, and the next one with the key of `item`; NULL if there is none. */
struct phantom_map_item *phantom_map_find(const struct phantom_map *map, const uint8_t key[32]);
struct phantom_map_item *phantom_map_next(const struct phantom_map_item *item);

/* A circular list.  The list itself is an item, so it must not move. */
struct phantom_list {
    struct phantom_list *previous, *next;
};

static inline void phantom_list_init(struct phantom_list *list)
{
    list->previous = list->next = list;
}

static inline bool phantom_list_empty(const struct phantom_list *list)
{
    return list->next == list;
}

static inline void phantom_list_append(struct phantom_list *list, struct phantom_list *item)
{
    *item = (struct phantom_list){list->previous, list};
    list->previous->next = item;
    list->previous = item;
}

static inline void phantom_list_remove(struct phantom_list *item)
{
    item->previous->next = item->next;
    item->next->previous = item->previous;
    phantom_list_init(item);
}

#endif
