/* array.h: the growing array of everything outside the engine.
 *
 *     struct day *days;
 *     size_t cnt, cap;
 *     ...
 *     if (!ARRAY_ADD(s->days, s->cnt, s->cap, day)) return no_memory(error);
 *
 * An array is a pointer, a count and a capacity, which its owner declares.  All zero is the empty array, and
 * free() ends it.  The capacity is unsigned and has 32 or 64 bits; the array never outgrows that type.  An
 * array that malloc made can begin with a capacity of 0, unless it is to grow zeroed.
 *
 * Each macro returns false if there is no memory or the size would overflow, and has then changed nothing.
 * After true the items may have moved, and their old place is not wiped.  Only `value` is sure to be
 * evaluated at most once, so the other arguments must have no side effects.
 *
 * This is not uthash's utarray, whose items are untyped, whose sizes overflow unchecked, and which reports a
 * lack of memory by a jump, after it has raised the capacity.  It calls realloc and not reallocarray, because
 * the tests that make allocations fail and the simulator wrap only the former. */
#ifndef DSDN_LOG_ARRAY_H
#define DSDN_LOG_ARRAY_H

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Makes room for `wanted` items in all. */
#define ARRAY_RESERVE(items, cap, wanted) ARRAY_RESERVE_UP_TO(items, cap, wanted, SIZE_MAX)

/* The same, but the capacity does not pass `most`, and a larger `wanted` fails. */
#define ARRAY_RESERVE_UP_TO(items, cap, wanted, most)                                                        \
    ((wanted) <= (cap) || ARRAY_GROW(items, cap, wanted, most, false))

/* The same as ARRAY_RESERVE, and all of the new room is zero. */
#define ARRAY_RESERVE_ZEROED(items, cap, wanted)                                                             \
    ((wanted) <= (cap) || ARRAY_GROW(items, cap, wanted, SIZE_MAX, true))

/* Makes room for an item at items[cnt]. */
#define ARRAY_ROOM(items, cnt, cap)                                                                          \
    ((cnt) < (cap) || ARRAY_GROW(items, cap, (uint64_t)(cnt) + 1, SIZE_MAX, false))

/* ARRAY_ADD(items, cnt, cap, value) appends an item.  `value` is evaluated after the move, and sees the old
 * count. */
#define ARRAY_ADD(items, cnt, cap, ...)                                                                      \
    (ARRAY_ROOM(items, cnt, cap) && ((items)[cnt] = (__VA_ARGS__), (cnt)++, true))

/* ARRAY_INSERT(items, cnt, cap, at, value) inserts an item before items[at].  `value` must not read the
 * array. */
#define ARRAY_INSERT(items, cnt, cap, at, ...)                                                               \
    (ARRAY_ROOM(items, cnt, cap) &&                                                                          \
     (array_open((void *)((items) + (at)), (size_t)(cnt) - (at), sizeof(typeof(*(items)))),                  \
      (items)[at] = (__VA_ARGS__), (cnt)++, true))

/* ---- the implementation ---- */

#define ARRAY_GROW(items, cap, wanted, most, zeroes)                                                         \
    array_grow((void *)&(items), sizeof(typeof(*(items))), &(cap),                                           \
               _Generic(cap, unsigned: sizeof(cap), unsigned long: sizeof(cap), unsigned long long: 8),      \
               wanted, most, zeroes)

/* Growth by half keeps appending linear in time, and leaves at most a third of a large array unused. */
[[gnu::cold, nodiscard]] static inline bool array_grow(void *items_at, size_t item_size, void *cap_at,
                                                       size_t cap_size, uint64_t wanted, uint64_t most,
                                                       bool zeroes)
{
    const bool is_narrow = cap_size == sizeof(uint32_t);
    uint32_t narrow = 0;
    uint64_t had = 0;
    memcpy(is_narrow ? (void *)&narrow : (void *)&had, cap_at, cap_size);
    had += narrow;
    if (is_narrow && most > UINT32_MAX) most = UINT32_MAX;
    if (most > PTRDIFF_MAX / item_size) most = PTRDIFF_MAX / item_size;
    if (wanted > most) return false;

    uint64_t cap = had + (had / 2) + 4;
    if (cap < wanted) cap = wanted;
    if (cap > most) cap = most;
    uint8_t *items;
    memcpy((void *)&items, items_at, sizeof items);
    items = realloc(items, (size_t)cap * item_size);
    if (!items) return false;
    if (zeroes) memset(items + ((size_t)had * item_size), 0, (size_t)(cap - had) * item_size);
    memcpy(items_at, (void *)&items, sizeof items);
    narrow = (uint32_t)cap;
    memcpy(cap_at, is_narrow ? (void *)&narrow : (void *)&cap, cap_size);
    return true;
}

static inline void array_open(void *at, size_t cnt, size_t item_size)
{
    memmove((uint8_t *)at + item_size, at, cnt * item_size);
}

#endif
