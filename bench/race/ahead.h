/* ahead.h: prefetching, which all peers share, as DSDN's engine has its own.
 *
 * An event passes three stages, each some events after the one before: its slots are prefetched, then its
 * rows, and then it is applied.  So the cache misses overlap with each other, and with the work of the store.
 * The bytes of an event must last until it is applied. */
#ifndef DSDN_BENCH_RACE_AHEAD_H
#define DSDN_BENCH_RACE_AHEAD_H

#include "bench/race/fold.h"

enum { AHEAD_STAGE = 7, AHEAD_CAP = 16 };
static_assert(2 * AHEAD_STAGE < AHEAD_CAP, "the ring has all events that wait, and the next one");

struct ahead {
    struct fold *fold;
    uint64_t added, applied; /* event i is at i % AHEAD_CAP */
    struct event ring[AHEAD_CAP];
};

/* gcc would drop the call of a function that only prefetches. */
#define ALWAYS_INLINE [[gnu::always_inline]] static inline

ALWAYS_INLINE const struct map *map_of(const struct fold *fold, const struct event *e)
{
    return is_about_node(e->type) ? &fold->nodes : &fold->chunks;
}

ALWAYS_INLINE void prefetch_slot(const struct map *map, uint32_t hash)
{
    __builtin_prefetch(&map->slots[hash & map->mask]);
}

/* For a key that is absent, this is the address before the first row. */
ALWAYS_INLINE const uint8_t *likely_row(const struct map *map, uint32_t hash)
{
    uint64_t at = hash & map->mask;
    while (map->slots[at] >> 32 != hash && map->slots[at]) at = (at + 1) & map->mask;
    uintptr_t number = (uint32_t)map->slots[at];
    return (const uint8_t *)((uintptr_t)map->rows + (number - 1) * map->row_len);
}

/* B-trees fill a page from its end. */
ALWAYS_INLINE void prefetch_page_downwards(const void *value)
{
    __builtin_prefetch((const void *)((uintptr_t)value - 1024));
    __builtin_prefetch((const void *)((uintptr_t)value - 1088));
}

ALWAYS_INLINE void ahead_add(struct ahead *a, struct event e)
{
    e.hash = id_hash(e.body);
    prefetch_slot(map_of(a->fold, &e), e.hash);
    if (e.type == REPLICA_ADDED || e.type == REPLICA_REMOVED) {
        e.holder_hash = id_hash(e.body + ID_LEN);
        prefetch_slot(&a->fold->nodes, e.holder_hash);
    }
    a->ring[a->added++ % AHEAD_CAP] = e;

    const struct event *earlier = &a->ring[(a->added - 1 - AHEAD_STAGE) % AHEAD_CAP];
    const uint8_t *row = likely_row(map_of(a->fold, earlier), earlier->hash);
    __builtin_prefetch(row, 1);
    __builtin_prefetch(row + 64, 1);
    if (earlier->holder_hash) __builtin_prefetch(likely_row(&a->fold->nodes, earlier->holder_hash));
}

ALWAYS_INLINE bool ahead_is_full(const struct ahead *a)
{
    return a->added - a->applied > 2 * AHEAD_STAGE;
}

/* The oldest event, which the caller must apply now. */
ALWAYS_INLINE const struct event *ahead_take(struct ahead *a)
{
    return &a->ring[a->applied++ % AHEAD_CAP];
}

/* ---- for the peers that read records, and check nothing but their form ---- */

static inline struct event decode_record(const uint8_t *event, size_t len)
{
    /* Of the body without its text.  The text's length is in the last two of these bytes. */
    static const uint8_t fixed_lens[] = {
        [NODE_REGISTERED] = 46,  [CHUNK_DECLARED] = 76,    [REPLICA_ADDED] = 100,
        [REPLICA_REMOVED] = 100, [DELETE_REQUESTED] = 100, [STAKE_UPDATED] = 72};
    require(len >= EVENT_HEADER_LEN && event[1] == 1 && event[0] - 1u < STAKE_UPDATED,
            "an event is too short, or has an unknown type or version");
    const uint8_t *body = event + EVENT_HEADER_LEN, type = event[0], fixed_len = fixed_lens[type];
    require(len >= EVENT_HEADER_LEN + (size_t)fixed_len, "an event has the wrong length");
    size_t text_len = load(body + fixed_len - 2, 2) * (type <= CHUNK_DECLARED);
    require(len == EVENT_HEADER_LEN + fixed_len + text_len && text_len <= ADDRESS_MAX,
            "an event has the wrong length");
    return (struct event){.body = body,
                          .address = body + fixed_len,
                          .sequence = load(event + 4, 8),
                          .type = type,
                          .address_len = (uint8_t)text_len};
}

ALWAYS_INLINE void ahead_add_record(struct ahead *a, const uint8_t *event, size_t len)
{
    ahead_add(a, decode_record(event, len));
    if (ahead_is_full(a)) fold_apply(a->fold, ahead_take(a));
}

static inline void ahead_finish(struct ahead *a)
{
    while (a->applied < a->added) fold_apply(a->fold, ahead_take(a));
}

#endif
