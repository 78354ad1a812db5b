#include "products/phantom/node/outcomes.h"

#include "log/hash_table.h"
#include "products/phantom/crypto/blake3.h"

#include <stdlib.h>

/* A ring of entries, and a table with room for all of them. */
struct phantom_outcomes {
    uint32_t mask;
    uint64_t added;
    struct dsdn_hash_table by_id;
    struct phantom_outcome entries[];
};

void phantom_event_id(uint16_t type, struct dsdn_view payload, uint8_t id[32])
{
    struct phantom_blake3 h;
    phantom_blake3_init(&h);
    phantom_blake3_update(&h, &type, sizeof type);
    if (payload.len) phantom_blake3_update(&h, payload.bytes, payload.len);
    phantom_blake3_final(&h, id);
}

struct phantom_outcomes *phantom_outcomes_new(uint32_t capacity)
{
    struct phantom_outcomes *o = calloc(1, sizeof *o + capacity * sizeof *o->entries);
    if (!o || !dsdn_hash_table_reserve(&o->by_id, capacity)) return free(o), NULL;
    o->mask = capacity - 1;
    return o;
}

void phantom_outcomes_free(struct phantom_outcomes *o)
{
    if (o) dsdn_hash_table_free(&o->by_id);
    free(o);
}

struct phantom_outcome *phantom_outcomes_find(struct phantom_outcomes *o, const uint8_t id[32])
{
    DSDN_HASH_TABLE_FIND(found, &o->by_id, id, 32) {
        struct phantom_outcome *entry = found.item;
        if (dsdn_equal32(entry->id, id)) return entry;
    }
    return NULL;
}

struct phantom_outcome *phantom_outcomes_add(struct phantom_outcomes *o, const uint8_t id[32])
{
    struct phantom_outcome *entry = &o->entries[o->added & o->mask];
    if (o->added++ > o->mask) dsdn_hash_table_remove(&o->by_id, entry->id, 32, (uintptr_t)entry);
    *entry = (struct phantom_outcome){0};
    memcpy(entry->id, id, 32);
    dsdn_hash_table_add(&o->by_id, id, 32, (uintptr_t)entry);
    return entry;
}
