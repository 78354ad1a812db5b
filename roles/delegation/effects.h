/* effects.h: rewards and slashes that reach delegators.  Each takes constant time. */
#ifndef DSDN_ROLES_DELEGATION_EFFECTS_H
#define DSDN_ROLES_DELEGATION_EFFECTS_H

#include "roles/reducers.h"

/* dsdn_validator_reward pays units of a promise to a validator's account and its delegators.  Returns the delegators' part,
 * which adds to its power at the next validator epoch. */
uint64_t dsdn_validator_reward(struct dsdn_context *c, uint64_t *promise, const uint8_t validator[32], uint64_t units);

/* dsdn_delegators_slash moves a part of what is delegated to a validator to the treasury, and returns the base units. */
uint64_t dsdn_delegators_slash(struct dsdn_context *c, const uint8_t validator[32], uint64_t bps);

#endif
