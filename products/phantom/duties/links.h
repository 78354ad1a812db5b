/* links.h: the duties that connect shards, as a state machine without I/O (docs/formats/phantom-shards.md).
 *
 * A seat signs the links of its committees.  Any node, with or without a seat, relays links between the hub and the shards that it
 * follows, and exported outputs between any two shards that it follows.  Only recent links are kept in memory; after a restart the
 * next link replaces them.  Use it from one thread. */
#ifndef PHANTOM_DUTIES_LINKS_H
#define PHANTOM_DUTIES_LINKS_H

#include "products/phantom/rules/catalogue.h"
#include "products/phantom/seat/statement.h"
#include "statemachine/engine.h"

struct phantom_links_host {
    void *self;
    /* The state of a shard between two batches, or NULL if the caller does not follow it. */
    const struct dsdn_state *(*state)(void *self, uint32_t shard);
    /* Submits an event (version 1).  It may be lost.  It must not apply a batch before it returns. */
    void (*submit)(void *self, uint32_t shard, uint16_t type, const uint8_t *payload, uint32_t len);
    const struct phantom_seat_signer *signer; /* NULL: the key signs */
};

struct phantom_links;

/* `key` is the seat key, which is copied, or NULL to relay only.  An event is submitted again after `retry_ms`; 0 selects 2000. */
int phantom_links_new(const struct phantom_links_host *host, const struct dsdn_sign_key *key, uint32_t retry_ms,
                      struct phantom_links **links, struct dsdn_error *error);
void phantom_links_free(struct phantom_links *links);

/* Call it after every batch of every followed shard, before the next is applied.  If the batch ends a link, it computes the
 * state root and keeps the link.  It calls only `state`.  NO_MEMORY loses that link and nothing else. */
int phantom_links_applied(struct phantom_links *links, struct dsdn_engine *engine, struct dsdn_error *error);

/* Call it every 10 to 100 ms with a monotonic time. */
void phantom_links_tick(struct phantom_links *links, uint64_t now_ms);

#endif
