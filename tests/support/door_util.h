/* door_util.h: a door as a plain transfer store: each call is one request, judged and served on this thread. */
#ifndef DSDN_TESTS_SUPPORT_DOOR_UTIL_H
#define DSDN_TESTS_SUPPORT_DOOR_UTIL_H

#include "sinks/node/door.h"

struct porter {
    struct dsdn_transfer_store store;
    struct dsdn_door *door;
    const struct dsdn_state *state;
    struct dsdn_door_visit visit;
    struct dsdn_chunks *chunks;
    struct drops drops; /* unless the options name those of a node */
};

static inline struct dsdn_door_visit *porter_enter(struct porter *p, const uint8_t *peer, struct dsdn_ask ask)
{
    dsdn_door_enter(p->door, p->state, peer, &ask, &p->visit);
    return &p->visit;
}

static inline int porter_leave(struct porter *p, int rc)
{
    dsdn_door_leave(p->door, &p->visit);
    return rc;
}

static inline int porter_have(void *self, const uint8_t chunk[32], struct dsdn_have *have)
{
    struct dsdn_door_visit *v = porter_enter(self, NULL, (struct dsdn_ask){.kind = DSDN_ASK_HAVE, .chunk = chunk});
    return porter_leave(self, v->store.have(v, chunk, have));
}

static inline int porter_leaves(void *self, const uint8_t chunk[32], uint8_t (*hashes)[32], uint32_t *cnt)
{
    struct dsdn_door_visit *v = porter_enter(self, NULL, (struct dsdn_ask){.kind = DSDN_ASK_LEAVES, .chunk = chunk});
    return porter_leave(self, v->store.leaves(v, chunk, hashes, cnt));
}

static inline int porter_read(void *self, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, uint32_t *len, uint8_t hash[32])
{
    struct dsdn_door_visit *v = porter_enter(self, NULL, (struct dsdn_ask){.kind = DSDN_ASK_GET, .chunk = chunk});
    return porter_leave(self, v->store.read(v, chunk, leaf, bytes, len, hash));
}

static inline int porter_offer(void *self, const uint8_t peer[32], const uint8_t chunk[32], const struct dsdn_offer *offer,
                               const uint8_t root[32], struct dsdn_have *have)
{
    struct dsdn_door_visit *v = porter_enter(self, peer, (struct dsdn_ask){.kind = DSDN_ASK_OFFER, .chunk = chunk, .offer = *offer});
    return porter_leave(self, v->store.offer(v, peer, chunk, offer, root, have));
}

static inline int porter_put(void *self, const uint8_t peer[32], const uint8_t chunk[32], uint32_t leaf, const uint8_t *bytes,
                             uint32_t len)
{
    struct dsdn_door_visit *v = porter_enter(self, peer, (struct dsdn_ask){.kind = DSDN_ASK_PUT, .chunk = chunk, .bytes = {bytes, len}});
    return porter_leave(self, v->store.put(v, peer, chunk, leaf, bytes, len));
}

static inline int porter_commit(void *self, const uint8_t peer[32], const uint8_t chunk[32])
{
    struct dsdn_door_visit *v = porter_enter(self, peer, (struct dsdn_ask){.kind = DSDN_ASK_COMMIT, .chunk = chunk});
    return porter_leave(self, v->store.commit(v, peer, chunk));
}

static inline void porter_open(struct porter *p, const struct dsdn_door_options *options, const struct dsdn_state *state)
{
    *p = (struct porter){.store = {p, porter_have, porter_leaves, porter_read, porter_offer, porter_put,
                                   porter_commit, NULL, NULL, NULL},
                         .chunks = options->store,
                         .state = state};
    struct dsdn_door_options with_drops = *options;
    if (!options->drops) with_drops.drops = &p->drops;
    p->door = dsdn_door_new(&with_drops);
}

/* As a node's workers would. */
static inline void carry_out_drops(struct drops *d, struct dsdn_chunks *store)
{
    for (uint32_t i = 0; i < d->cnt; i++)
        (void)dsdn_chunks_drop(store, d->all[i].content, d->all[i].purges ? DSDN_DROP_PURGE : DSDN_DROP_TRASH, d->all[i].time_ms, NULL);
    drops_free(d);
}

static inline void porter_tidy(struct porter *p)
{
    dsdn_door_tidy(p->door, p->state);
    carry_out_drops(&p->drops, p->chunks);
}

#endif
