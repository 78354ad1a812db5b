/* copies.h: the rows that a call has looked at.
 *
 * Rules in C keep row numbers and write through pointers, while the host knows only keys.  So each key gets
 * one copy of its row, and the edited copies are written back when the call ends.  The first half of the
 * copies stay until then.  A call that needs more than all of them reuses the second half in turn, and a
 * number whose copy is gone traps. */
#ifndef DSDN_GUEST_COPIES_H
#define DSDN_GUEST_COPIES_H

#include "dsdn_guest/tables.h"

struct dsdn_guest_copy {
    struct dsdn_guest_copy *next; /* in its bucket */
    uint32_t number;
    uint8_t table;
    bool exists, edited, pinned;
    bool unindexed; /* walks skip it, as they do in native rules */
    struct dsdn_guest_key key;
    union dsdn_guest_row row;
};

#define DSDN_GUEST_FIRST_COPY 0x80000000u /* row numbers below it are places in a scan */
enum { DSDN_GUEST_HALF = sizeof(struct dsdn_guest_copy) <= 512 ? 4096 : 512, DSDN_GUEST_BUCKET_BITS = 8 };

/* What every call writes is together, because the host restores whole pages of 4 KiB. */
static struct {
    _Alignas(4096) struct dsdn_state state;
    uint32_t made, pins;
    struct dsdn_guest_copy *spare; /* the place of the next copy */
    struct dsdn_guest_copy *last;  /* of the row that was found last */
    struct dsdn_guest_copy *buckets[1 << DSDN_GUEST_BUCKET_BITS];
    struct dsdn_guest_copy copies[2 * DSDN_GUEST_HALF];
} dsdn_guest;

static inline struct dsdn_guest_copy *dsdn_guest_place(uint32_t serial)
{
    return &dsdn_guest.copies[serial < DSDN_GUEST_HALF ? serial : DSDN_GUEST_HALF + serial % DSDN_GUEST_HALF];
}

static inline struct dsdn_guest_copy **dsdn_guest_bucket(const struct dsdn_guest_key *key)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < DSDN_GUEST_KEY_WORDS; i++) hash = (hash + key->words[i]) * 0x9E3779B97F4A7C15u;
    return &dsdn_guest.buckets[hash >> (64 - DSDN_GUEST_BUCKET_BITS)];
}

static inline bool dsdn_guest_same_key(const struct dsdn_guest_key *a, const struct dsdn_guest_key *b)
{
    for (uint32_t i = 0; i < DSDN_GUEST_KEY_WORDS; i++)
        if (a->words[i] != b->words[i]) return false;
    return true;
}

__attribute__((always_inline)) static inline void dsdn_guest_write_back(const struct dsdn_guest_copy *copy)
{
    const struct dsdn_guest_key now = dsdn_guest_key_of(copy->table, &copy->row);
    if (!dsdn_guest_same_key(&now, &copy->key)) dsdn_guest_abort("it changed the key of a row");
    dsdn_host_row_put(copy->table, &copy->row);
}

static void dsdn_guest_write_all_back(void)
{
    const struct dsdn_guest_copy *end =
        dsdn_guest.made < 2 * DSDN_GUEST_HALF ? dsdn_guest.spare : &dsdn_guest.copies[2 * DSDN_GUEST_HALF];
    for (const struct dsdn_guest_copy *copy = dsdn_guest.copies; copy != end; copy++)
        if (copy->edited) dsdn_guest_write_back(copy);
}

__attribute__((noinline)) static struct dsdn_guest_copy *dsdn_guest_evict(void)
{
    while (dsdn_guest_place(dsdn_guest.made)->pinned) dsdn_guest.made++;
    struct dsdn_guest_copy *copy = dsdn_guest_place(dsdn_guest.made);
    struct dsdn_guest_copy **link = dsdn_guest_bucket(&copy->key);
    while (*link != copy) link = &(*link)->next;
    *link = copy->next;
    if (copy->edited) dsdn_guest_write_back(copy);
    copy->edited = copy->unindexed = false;
    copy->number = 0;
    return copy;
}

/* Before a loop over a table, which is likely to use the last few rows throughout. */
static inline void dsdn_guest_pin_recent(void)
{
    enum { RECENT = 8 };
    if (dsdn_guest.made <= DSDN_GUEST_HALF || dsdn_guest.pins >= DSDN_GUEST_HALF / 2) return;
    for (uint32_t i = 1; i <= RECENT; i++) dsdn_guest_place(dsdn_guest.made - i)->pinned = true;
    dsdn_guest.last->pinned = true;
    dsdn_guest.pins += RECENT + 1;
}

/* Also a key without a row gets a copy.  `fetched`: the host has just put the key's row into the spare one.
 */
__attribute__((always_inline)) static inline struct dsdn_guest_copy *
dsdn_guest_look_up(uint32_t table, const void *key_bytes, bool fetched)
{
    const struct dsdn_guest_key key = dsdn_guest_key_of(table, key_bytes);
    struct dsdn_guest_copy **bucket = dsdn_guest_bucket(&key), *copy;
    for (copy = *bucket; copy; copy = copy->next)
        if (dsdn_guest_same_key(&copy->key, &key) && copy->table == table) return copy;
    copy = dsdn_guest.spare;
    copy->number = DSDN_GUEST_FIRST_COPY + dsdn_guest.made++;
    copy->table = (uint8_t)table;
    copy->key = key;
    if (!fetched) copy->row.key = key;
    copy->exists = fetched || dsdn_host_row_get(table, &copy->row);
    copy->next = *bucket;
    *bucket = copy;
    dsdn_guest.spare = dsdn_guest.made < 2 * DSDN_GUEST_HALF ? copy + 1 : dsdn_guest_evict();
    return copy;
}

/* Each table gets code of its own, without the words that its keys do not have. */
#define END_TABLE(name)                                                                                      \
    __attribute__((noinline)) static struct dsdn_guest_copy *dsdn_guest_look_up_##name(const void *key,      \
                                                                                       bool fetched)         \
    {                                                                                                        \
        return dsdn_guest_look_up(DSDN_OWN(_TABLE_, name), key, fetched);                                    \
    }
#include "statemachine/each_table.h"

static inline struct dsdn_guest_copy *dsdn_guest_copy_of(uint32_t table, const void *key, bool fetched)
{
#define END_TABLE(name)                                                                                      \
    if (table == DSDN_OWN(_TABLE_, name)) return dsdn_guest.last = dsdn_guest_look_up_##name(key, fetched);
#include "statemachine/each_table.h"
    __builtin_unreachable();
}

#endif
