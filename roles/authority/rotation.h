/* rotation.h: what the authority says so that one committee follows another (docs/rules/committee.md): one
 * event at a time, each as soon as reducers accept it.  Nothing is chosen here; who says nothing leaves it to
 * the next leader. */
#ifndef DSDN_ROLES_AUTHORITY_ROTATION_H
#define DSDN_ROLES_AUTHORITY_ROTATION_H

#include "statemachine/state.h"

#define DSDN_ROTATION_PAYLOAD 2176u /* the longest: a committee of 21 */

struct dsdn_rotation {
    uint16_t event; /* index in the catalogue; version 1 */
    uint32_t len;   /* 0: there is nothing to say */
    uint8_t payload[DSDN_ROTATION_PAYLOAD];
};

/* dsdn_rotation_plan finds what is to be said after state s in a batch of time_ms; false: nothing. */
bool dsdn_rotation_plan(const struct dsdn_state *s, uint64_t time_ms, struct dsdn_rotation *out);

/* dsdn_rotation_draws: is it DkgStarted?  Then the batch stands on the newest header that its author knows:
 * the draw is made of it, and two such batches have to be near each other. */
bool dsdn_rotation_draws(const struct dsdn_state *s, uint64_t time_ms);

#endif
