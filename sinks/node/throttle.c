#include "sinks/node/throttle.h"

#include <string.h>
#include <sys/param.h>

enum { PEER_MAX = 24 }; /* less than a server admits of one key, so that its other requests still pass */

/* Nobody gets more places than remain for all others. */
bool dsdn_throttle_add(struct dsdn_throttle *t, struct dsdn_throttled read)
{
    uint32_t of_peer = 0, of_network = 0, vacant = DSDN_THROTTLE_QUEUE - t->cnt;
    for (uint32_t i = 0; i < t->cnt; i++) {
        of_peer += t->queue[i].peer == read.peer;
        of_network += t->queue[i].network == read.network;
    }
    if (of_peer >= PEER_MAX || of_network + 2 * of_peer >= vacant) return false;
    t->queue[t->cnt++] = read;
    return true;
}

void *dsdn_throttle_remove(struct dsdn_throttle *t, uint32_t at)
{
    void *request = t->queue[at].request;
    t->cnt--;
    memmove(&t->queue[at], &t->queue[at + 1], (t->cnt - at) * sizeof *t->queue);
    return request;
}

static bool comes_before(const struct dsdn_throttle *t, const struct dsdn_throttled *a,
                         const struct dsdn_throttled *b)
{
    if (a->network != b->network)
        return t->network_turn[a->network % DSDN_THROTTLE_TURNS] <
               t->network_turn[b->network % DSDN_THROTTLE_TURNS];
    return t->peer_turn[a->peer % DSDN_THROTTLE_TURNS] < t->peer_turn[b->peer % DSDN_THROTTLE_TURNS];
}

void *dsdn_throttle_next(struct dsdn_throttle *t, uint64_t now_ms)
{
    uint32_t first = 0;
    if (!t->cnt || t->used_us >= (now_ms + DSDN_THROTTLE_BURST_MS) * 1000) return NULL;
    for (uint32_t i = 1; i < t->cnt; i++)
        if (comes_before(t, &t->queue[i], &t->queue[first])) first = i;
    const struct dsdn_throttled *read = &t->queue[first];
    t->network_turn[read->network % DSDN_THROTTLE_TURNS] = t->peer_turn[read->peer % DSDN_THROTTLE_TURNS] =
        ++t->turn;
    t->used_us = MAX(t->used_us, now_ms * 1000) + (uint64_t)read->bytes * 8 / t->mbit;
    return dsdn_throttle_remove(t, first);
}
