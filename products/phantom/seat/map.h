/* map.h: items in a hash table by keys of 32 bytes, and an intrusive list.
 *
 * Peers can make a key repeat very often, so the table has only the newest item of each, which leads to the others. */
#ifndef PHANTOM_SEAT_MAP_H
#define PHANTOM_SEAT_MAP_H

#include "log/base.h"
#include "log/hash_table.h"

#define PHANTOM_OWNER(pointer, type, member) ((type *)(void *)((char *)(pointer)-offsetof(type, member)))

struct phantom_map_item {
    struct phantom_map_item *older;
    uint8_t key[32];
};

/* The table must have room for another entry. */
void phantom_map_add(struct dsdn_hash_table *map, struct phantom_map_item *item);
void phantom_map_remove(struct dsdn_hash_table *map, struct phantom_map_item *item);
/* The newest item with this key, or NULL. */
struct phantom_map_item *phantom_map_find(const struct dsdn_hash_table *map, const uint8_t key[32]);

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
