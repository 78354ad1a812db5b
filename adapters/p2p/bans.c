#include "adapters/p2p/bans.h"

#include <stdlib.h>

enum { KEY, HOST };

static uint16_t *chain_of(const struct bans *b, int kind, uint64_t hash)
{
    return &b->ring[(hash >> 1) % BANS_MAX].first[kind];
}

static void enter(struct bans *b, uint32_t at, int kind, uint64_t hash)
{
    b->ring[at].hash[kind] = hash;
    if (!hash) return;
    b->ring[at].next[kind] = *chain_of(b, kind, hash);
    *chain_of(b, kind, hash) = (uint16_t)(at + 1);
}

static void leave(struct bans *b, uint32_t at, int kind)
{
    if (!b->ring[at].hash[kind]) return;
    uint16_t *link = chain_of(b, kind, b->ring[at].hash[kind]);
    while (*link != at + 1) link = &b->ring[*link - 1].next[kind];
    *link = b->ring[at].next[kind];
}

void bans_add(struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    if (!b->ring && !(b->ring = calloc(BANS_MAX, sizeof *b->ring))) return;
    uint32_t at = (uint32_t)(b->cnt++ % BANS_MAX);
    leave(b, at, KEY);
    leave(b, at, HOST);
    enter(b, at, KEY, key);
    enter(b, at, HOST, host);
    b->ring[at].until_ms = now_ms + BAN_MS;
}

static bool has(const struct bans *b, int kind, uint64_t hash, uint64_t now_ms)
{
    for (uint16_t n = hash ? *chain_of(b, kind, hash) : 0; n; n = b->ring[n - 1].next[kind])
        if (b->ring[n - 1].hash[kind] == hash && now_ms < b->ring[n - 1].until_ms) return true;
    return false;
}

bool bans_has(const struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    return b->ring && (has(b, KEY, key, now_ms) || has(b, HOST, host, now_ms));
}

void bans_clear(struct bans *b)
{
    free(b->ring);
    *b = (struct bans){.ring = NULL};
}
