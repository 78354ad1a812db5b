#include "adapters/p2p/bans.h"

#include <stdlib.h>

void bans_add(struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    const struct ban ban = {key, host, now_ms + BAN_MS};
    if (b->cnt == b->cap && b->cap < BANS_MAX && !b->oldest) {
        uint32_t cap = b->cap ? b->cap * 10 : 10;
        struct ban *ring = realloc(b->ring, cap * sizeof *ring);
        if (ring) b->ring = ring, b->cap = cap;
    }
    if (b->cnt < b->cap) {
        b->ring[b->cnt++] = ban;
    } else if (b->cnt) {
        b->ring[b->oldest] = ban;
        b->oldest = (b->oldest + 1) % b->cnt;
    }
}

bool bans_has(const struct bans *b, uint64_t key, uint64_t host, uint64_t now_ms)
{
    for (uint32_t i = 0; i < b->cnt; i++)
        if (((key && b->ring[i].key == key) || (host && b->ring[i].host == host)) && now_ms < b->ring[i].until_ms) return true;
    return false;
}

void bans_clear(struct bans *b)
{
    free(b->ring);
    *b = (struct bans){.ring = NULL};
}
