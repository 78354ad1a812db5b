/* light_trips.h: how the owner of a light follower saves round trips.  These accept any follower. */
#ifndef DSDN_SERVICES_HOST_LIGHT_TRIPS_H
#define DSDN_SERVICES_HOST_LIGHT_TRIPS_H

#include "services/host/follower.h"

/* light_foresee has the account, lease and nonce of a key fetched with the next root. */
void light_foresee(const struct follower *f, const uint8_t key[32]);
/* light_known_at_start is light_known without the batches that came after the servers were first heard. */
uint64_t light_known_at_start(const struct follower *f);
/* While the owner is `unhurried` and expects no transaction, a root is kept for some dozen round trips,
 * because each change of it stops the owner for two. */
void light_set_unhurried(const struct follower *f, bool unhurried);

#endif
