/* pool_references.h: the pool and references (statemachine/references.h).
 *
 * A repetition has no effect and pays no fee, so the sequencer would publish it for nothing.  The pool
 * accepts it like any other bundle, because the first one may yet fail to count.  A fill then leaves it out
 * if the state has its reference, or if it has proposed another bundle with that. */
#ifndef DSDN_SINKS_PUBLISH_POOL_REFERENCES_H
#define DSDN_SINKS_PUBLISH_POOL_REFERENCES_H

#include "sinks/publish/pool.h"

/* It is valid until the pool changes. */
struct dsdn_pool_claimant {
    const uint8_t *id;
    struct dsdn_view bytes;
};

/* Finds the bundle that has used up the reference in a batch that is not settled, or is about to.  It may
 * also give one that will fail.  False proves nothing. */
bool dsdn_pool_claimant(const struct dsdn_pool *pool, const uint8_t author[32], const uint8_t hash[32],
                        struct dsdn_pool_claimant *claimant);

#endif
