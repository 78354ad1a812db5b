#include "products/storage/gateway/limit.h"

#include "net/address.h"

#include <stdlib.h>

/* Where all places of a set are taken the one whose minute is the oldest goes: 65,536 addresses have one. */
enum { SETS = 1 << 14, PLACES = 4, MINUTE_MS = 60000 };

struct place {
    uint64_t network, since_ms; /* since_ms: plus 1; 0: free */
    uint32_t cnt;
};

struct dsdn_limit {
    uint32_t rate;
    uint64_t seed;
    struct place sets[SETS][PLACES];
};

struct dsdn_limit *dsdn_limit_new(uint32_t rate, uint64_t seed)
{
    struct dsdn_limit *l = calloc(1, sizeof *l);
    if (!l) return NULL;
    l->rate = rate;
    l->seed = seed;
    return l;
}

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    x = (x ^ x >> 32) * 0xd6e8feb86659fd93u;
    return x ^ x >> 32;
}

static struct place *find(struct dsdn_limit *l, uint64_t network, uint64_t now_ms)
{
    struct place *set = l->sets[mix(network ^ l->seed) % SETS], *oldest = set;
    for (int i = 0; i < PLACES; i++) {
        if (set[i].since_ms && set[i].network == network && now_ms + 1 - set[i].since_ms < MINUTE_MS)
            return &set[i];
        if (set[i].since_ms < oldest->since_ms) oldest = &set[i];
    }
    *oldest = (struct place){.network = network, .since_ms = now_ms + 1};
    return oldest;
}

bool dsdn_limit_take(struct dsdn_limit *l, const uint8_t address[16], uint64_t now_ms, uint32_t *wait_s)
{
    struct place *p = find(l, dsdn_address_network(address), now_ms);
    *wait_s = (uint32_t)((MINUTE_MS + 999 - (now_ms + 1 - p->since_ms)) / 1000);
    if (p->cnt >= l->rate) return false;
    p->cnt++;
    return true;
}
