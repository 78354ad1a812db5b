/* committee.h: a committee as a list of seat keys.
 *
 * A shard's own committee is the engine's quorum set (statemachine/quorum.h).  A member's position is the same in
 * certificates, vote masks and VertexOrdered. */
#ifndef PHANTOM_RULES_COMMITTEE_H
#define PHANTOM_RULES_COMMITTEE_H

#include "products/phantom/rules/catalogue.h"

struct phantom_members {
    uint32_t cnt;
    uint8_t keys[PHANTOM_SEATS_MAX][32];
};

/* The committee that orders the next batch of this shard. */
void phantom_members_current(const struct dsdn_state *s, struct phantom_members *out);
/* The position of a key, or -1. */
int phantom_members_find(const struct phantom_members *members, const uint8_t key[32]);
void phantom_members_sort(struct phantom_members *members);
/* A hash of the keys that does not depend on their order. */
void phantom_members_hash(const struct phantom_members *members, uint8_t out[32]);

#endif
