/* weight.h: stake weights in the placement of erasure-coded pieces (docs/rules/storage.md, "Stake
 * weights"). */
#ifndef DSDN_ROLES_STORAGE_WEIGHT_H
#define DSDN_ROLES_STORAGE_WEIGHT_H

#include "roles/amount.h"
#include "roles/tables.h"

#define DSDN_WEIGHT_ONE 256u /* the weight of the minimum stake */

/* A node as a candidate for one chunk. */
struct dsdn_weighed {
    uint64_t distance; /* on the ring, from the chunk's position to the node's first point */
    uint32_t weight;
};

static inline bool dsdn_weighed_nearer(struct dsdn_weighed a, struct dsdn_weighed b)
{
    return (dsdn_u128)a.distance * b.weight < (dsdn_u128)b.distance * a.weight;
}

/* dsdn_weight_cap returns the highest weight for a chunk whose stripe has this parity.  It is DSDN_WEIGHT_ONE
 * for a chunk that is not a piece, and while weights are off. */
uint32_t dsdn_weight_cap(const struct dsdn_state *s, uint32_t parity);

/* dsdn_weight_of returns DSDN_WEIGHT_ONE to `cap`.  It reads one row of `stake`, or none if these are
 * equal. */
uint32_t dsdn_weight_of(const struct dsdn_state *s, uint32_t node, uint32_t cap);

#endif
