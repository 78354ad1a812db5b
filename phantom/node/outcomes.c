#include "phantom/node/outcomes.h"

#include "phantom/crypto/blake3.h"

#include <sodium.h>
#include <stdlib.h>

/* A ring of entries with a chained hash table.  A link is the number of an entry plus 1. */
struct phantom_outcomes {
    uint32_t mask;
    uint64_t added;
    uint8_t secret[crypto_shorthash_KEYBYTES];
    uint32_t *chains;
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
    struct phantom_outcomes *o = calloc(1, sizeof *o + capacity * (sizeof *o->entries + sizeof *o->chains));
    if (!o) return NULL;
    o->mask = capacity - 1;
    o->chains = (uint32_t *)(void *)(o->entries + capacity);
    randombytes_buf(o->secret, sizeof o->secret);
    return o;
}

void phantom_outcomes_free(struct phantom_outcomes *o)
{
    free(o);
}

static uint32_t *chain_of(struct phantom_outcomes *o, const uint8_t id[32])
{
    uint8_t hash[crypto_shorthash_BYTES];
    (void)crypto_shorthash(hash, id, 32, o->secret);
    return &o->chains[dsdn_load32(hash) & o->mask];
}

/* The link that leads to this id, or the zero that ends its chain. */
static uint32_t *link_to(struct phantom_outcomes *o, const uint8_t id[32])
{
    uint32_t *link = chain_of(o, id);
    while (*link && !dsdn_equal32(o->entries[*link - 1].id, id)) link = &o->entries[*link - 1].next;
    return link;
}

struct phantom_outcome *phantom_outcomes_find(struct phantom_outcomes *o, const uint8_t id[32])
{
    uint32_t link = *link_to(o, id);
    return link ? &o->entries[link - 1] : NULL;
}

struct phantom_outcome *phantom_outcomes_add(struct phantom_outcomes *o, const uint8_t id[32])
{
    uint32_t number = (uint32_t)o->added & o->mask, *chain = chain_of(o, id);
    struct phantom_outcome *entry = &o->entries[number];
    if (o->added++ > o->mask) *link_to(o, entry->id) = entry->next;
    *entry = (struct phantom_outcome){.next = *chain};
    memcpy(entry->id, id, 32);
    *chain = number + 1;
    return entry;
}
