/* minted.h: the part of the invariant `minting` that compares two states.
 *
 * Governance can lower a pool below what it has minted, so one state cannot show that a pool was overdrawn.
 */
#ifndef DSDN_ROLES_INVARIANTS_MINTED_H
#define DSDN_ROLES_INVARIANTS_MINTED_H

#include "statemachine/state.h"

/* What the pools had minted before batch `next`, in base units. */
struct dsdn_minted {
    uint64_t next, rewards, subsidy;
};

struct dsdn_minted dsdn_minted_of(const struct dsdn_state *s);

/* Moves *minted on by the one batch that led to the state.  False, with a `detail`: the batch has minted
 * beyond a pool, or has lowered the count of what a pool has minted. */
bool dsdn_minted_advance(struct dsdn_minted *minted, const struct dsdn_state *s, char *detail, size_t cap);

#endif
