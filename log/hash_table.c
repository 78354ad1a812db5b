#include "log/hash_table.h"

#include "log/base.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/types.h>

/* A hash has this bit set, so that it is never 0.  The bits below it choose the slot. */
static constexpr uint32_t CAP_MAX = 1U << 31;
static constexpr uint32_t CAP_MIN = 16;

static uint32_t room_of(uint32_t cap)
{
    return cap / 4 * 3;
}

static uint32_t wrap(const struct dsdn_hash_table *t, uint32_t place)
{
    return place & (t->cap - 1);
}

static uint32_t hash_of(const struct dsdn_hash_table *t, const void *key, size_t len)
{
    static_assert(sizeof t->secret == crypto_shorthash_KEYBYTES);
    uint8_t hash[crypto_shorthash_BYTES];
    (void)crypto_shorthash(hash, key, len, (const uint8_t *)t->secret);
    return dsdn_load32(hash) | CAP_MAX;
}

static void put(struct dsdn_hash_table *t, struct dsdn_hash_slot entry)
{
    uint32_t place = wrap(t, entry.hash);
    while (t->slots[place].hash) place = wrap(t, place + 1);
    t->slots[place] = entry;
}

bool dsdn_hash_table_reserve(struct dsdn_hash_table *t, size_t cnt)
{
    if (cnt <= room_of(t->cap)) return true;
    if (cnt > room_of(CAP_MAX)) return false;
    struct dsdn_hash_table larger = *t;
    larger.cap = CAP_MIN;
    while (room_of(larger.cap) < cnt) larger.cap *= 2;
    const bool has_secret = t->cap || t->secret[1];
    if (!has_secret && getrandom(larger.secret, sizeof larger.secret, 0) != (ssize_t)sizeof larger.secret)
        return false;
    larger.slots = calloc(larger.cap, sizeof *larger.slots);
    if (!larger.slots) return false;
    uint32_t gap = 0; /* beginning at a free slot keeps the entries of a key in their order */
    while (gap < t->cap && t->slots[gap].hash) gap++;
    for (uint32_t i = 0; i < t->cap; i++) {
        const struct dsdn_hash_slot slot = t->slots[wrap(t, gap + i)];
        if (slot.hash) put(&larger, slot);
    }
    free(t->slots);
    *t = larger;
    return true;
}

void dsdn_hash_table_add(struct dsdn_hash_table *t, const void *key, size_t len, uintptr_t value)
{
    assert(t->cnt < room_of(t->cap));
    put(t, (struct dsdn_hash_slot){hash_of(t, key, len), value});
    t->cnt++;
}

/* No search may meet a free slot before its entry, so the entries that had to pass this slot move up. */
static void vacate(struct dsdn_hash_table *t, uint32_t gap)
{
    for (uint32_t place = wrap(t, gap + 1); t->slots[place].hash; place = wrap(t, place + 1)) {
        if (wrap(t, place - t->slots[place].hash) < wrap(t, place - gap)) continue;
        t->slots[gap] = t->slots[place];
        gap = place;
    }
    t->slots[gap].hash = 0;
    t->cnt--;
}

void dsdn_hash_table_remove(struct dsdn_hash_table *t, const void *key, size_t len, uintptr_t value)
{
    DSDN_HASH_TABLE_FIND(found, t, key, len) {
        if (found.value != value) continue;
        vacate(t, wrap(t, found.place - 1));
        return;
    }
}

void dsdn_hash_table_clear(struct dsdn_hash_table *t)
{
    if (t->cnt) memset(t->slots, 0, t->cap * sizeof *t->slots);
    t->cnt = 0;
}

void dsdn_hash_table_free(struct dsdn_hash_table *t)
{
    free(t->slots);
    *t = (struct dsdn_hash_table){0};
}

struct dsdn_hash_cursor dsdn_hash_table_search(const struct dsdn_hash_table *t, const void *key, size_t len)
{
    const uint32_t hash = t->cnt ? hash_of(t, key, len) : 0;
    return (struct dsdn_hash_cursor){.hash = hash, .place = hash};
}

bool dsdn_hash_table_candidate(const struct dsdn_hash_table *t, struct dsdn_hash_cursor *cursor)
{
    while (t->cnt) {
        const struct dsdn_hash_slot slot = t->slots[wrap(t, cursor->place++)];
        if (!slot.hash) break;
        if (slot.hash != cursor->hash) continue;
        cursor->value = slot.value;
        return true;
    }
    return false;
}

void dsdn_hash_table_set(struct dsdn_hash_table *t, const struct dsdn_hash_cursor *cursor, uintptr_t value)
{
    struct dsdn_hash_slot *slot = &t->slots[wrap(t, cursor->place - 1)];
    assert(slot->hash == cursor->hash && slot->value == cursor->value);
    slot->value = value;
}

bool dsdn_hash_table_walk(const struct dsdn_hash_table *t, struct dsdn_hash_cursor *cursor, uint32_t end)
{
    /* If the last entry was removed, another one may have moved up into its slot. */
    if (cursor->place) {
        assert(cursor->place <= t->cap);
        const struct dsdn_hash_slot last = t->slots[cursor->place - 1];
        cursor->place -= last.hash != cursor->hash || last.value != cursor->value;
    }
    while (cursor->place < t->cap && cursor->place < end) {
        const struct dsdn_hash_slot slot = t->slots[cursor->place++];
        if (!slot.hash) continue;
        cursor->hash = slot.hash;
        cursor->value = slot.value;
        return true;
    }
    return false;
}
