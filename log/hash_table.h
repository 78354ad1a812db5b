/* hash_table.h: the hash table of everything outside the engine.
 *
 * It finds things that live elsewhere.  An entry is one word, a pointer or a place in an array, and 32 bits
 * of the hash of its key.  The table keeps no keys, so a search gives candidates, and the caller compares:
 *
 *     if (!dsdn_hash_table_reserve(&s->stages, s->stages.cnt + 1)) return no_memory(error);
 *     dsdn_hash_table_add(&s->stages, stage->chunk, 32, (uintptr_t)stage);
 *     ...
 *     DSDN_HASH_TABLE_FIND(found, &s->stages, chunk, 32) {
 *         struct stage *stage = found.item;
 *         if (dsdn_equal32(stage->chunk, chunk)) return stage;
 *     }
 *
 * Strangers choose many keys, so the hash is SipHash under a secret that each table draws for itself.  The
 * order of entries is therefore random, and no output may depend on it.  A key may repeat, but only a few
 * times, because its entries lengthen the searches for their neighbours.
 *
 * The slots are probed in sequence, and at most three quarters are in use, so an entry costs 16 to 32 bytes.
 * This is not uthash because some tables hold millions of entries.  With a million items of 48 bytes and the
 * same hash, uthash took 120 bytes for each item against 73, twice the time to add, and three times to find.
 */
#ifndef DSDN_LOG_HASH_TABLE_H
#define DSDN_LOG_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct [[gnu::packed, gnu::aligned(4)]] dsdn_hash_slot {
    uint32_t hash; /* 0: the slot is free */
    uintptr_t value;
};

/* All zero is an empty table. */
struct dsdn_hash_table {
    struct dsdn_hash_slot *slots;
    uint32_t cnt, cap;  /* entries and slots; the latter is 0 or a power of two */
    uint64_t secret[2]; /* 0: it is drawn with the first room */
};

struct dsdn_hash_cursor {
    union { /* of the entry that it is at */
        uintptr_t value;
        void *item;
    };
    uint32_t hash, place; /* `place` is the slot at which it goes on */
};

/* An empty table for code that must not draw random bytes.  Strangers must not know the seed. */
static inline struct dsdn_hash_table dsdn_hash_table_seeded(uint64_t seed)
{
    return (struct dsdn_hash_table){.secret = {seed, 1}};
}

/* Makes room for `cnt` entries in all.  False: there is no memory, and nothing has changed. */
[[nodiscard]] bool dsdn_hash_table_reserve(struct dsdn_hash_table *t, size_t cnt);
/* There must be room.  The room of a table never shrinks. */
void dsdn_hash_table_add(struct dsdn_hash_table *t, const void *key, size_t len, uintptr_t value);
/* Removes one entry with this key and value, if there is any. */
void dsdn_hash_table_remove(struct dsdn_hash_table *t, const void *key, size_t len, uintptr_t value);
/* Removes all entries, and keeps the room. */
void dsdn_hash_table_clear(struct dsdn_hash_table *t);
void dsdn_hash_table_free(struct dsdn_hash_table *t);

/* A loop over the entries of a key, oldest first, and rarely some others.  Nothing may be added or removed
 * while it goes on. */
#define DSDN_HASH_TABLE_FIND(cursor, table, key, len)                                                        \
    for (struct dsdn_hash_cursor cursor = dsdn_hash_table_search(table, key, len);                           \
         dsdn_hash_table_candidate(table, &cursor);)

/* A loop over all entries.  It may remove the entry that it is at, and then meets some others twice. */
#define DSDN_HASH_TABLE_EACH(cursor, table)                                                                  \
    for (struct dsdn_hash_cursor cursor = {0}; dsdn_hash_table_walk(table, &cursor, UINT32_MAX);)

/* Moves a cursor that began as zero to the next entry in a slot below `end`, or returns false.  If entries
 * other than the cursor's are added or removed between the calls, the walk may miss or repeat some. */
bool dsdn_hash_table_walk(const struct dsdn_hash_table *t, struct dsdn_hash_cursor *cursor, uint32_t end);

/* Gives the entry that a cursor of DSDN_HASH_TABLE_FIND is at another value. */
void dsdn_hash_table_set(struct dsdn_hash_table *t, const struct dsdn_hash_cursor *cursor, uintptr_t value);

struct dsdn_hash_cursor dsdn_hash_table_search(const struct dsdn_hash_table *t, const void *key, size_t len);
bool dsdn_hash_table_candidate(const struct dsdn_hash_table *t, struct dsdn_hash_cursor *cursor);

#endif
