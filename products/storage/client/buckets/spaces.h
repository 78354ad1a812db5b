/* spaces.h: finds the spaces of another master key than the client's. */
#ifndef DSDN_CLIENT_SPACES_H
#define DSDN_CLIENT_SPACES_H

#include "products/storage/client/buckets/space.h"

/* One more than the highest number that the log knows. */
uint32_t client_spaces_end(const struct dsdn *a, const struct dsdn_sign_key *master);

/* As client_spaces_each, which leaves out the spaces of revoked servers so that nothing pays for them. */
void client_spaces_of(const struct dsdn *a, const struct dsdn_sign_key *master,
                      void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self);

#endif
