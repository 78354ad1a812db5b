/* light_trips.h: how the owner of a light follower saves round trips.  These accept any follower. */
#ifndef DSDN_SERVICES_HOST_LIGHT_TRIPS_H
#define DSDN_SERVICES_HOST_LIGHT_TRIPS_H

#include "services/host/follower.h"

/* light_foresee has the account, lease and nonce of a key fetched with the next root. */
void light_foresee(const struct follower *f, const uint8_t key[32]);
/* light_known_at_start is light_known without the batches that came after the servers were first heard. */
uint64_t light_known_at_start(const struct follower *f);

/* Each change of the root stops the owner for some round trips.  So an owner that expects no transaction
 * may keep its root. */
enum light_haste {
    LIGHT_HURRIED,
    LIGHT_UNHURRIED, /* for some dozen round trips */
    LIGHT_STREAMING  /* for a few hundred, because its line is full and would stand idle */
};
void light_set_haste(const struct follower *f, enum light_haste haste);

#endif
