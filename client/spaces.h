/* spaces.h: finds the spaces of another master key than the client's. */
#ifndef DSDN_CLIENT_SPACES_H
#define DSDN_CLIENT_SPACES_H

#include "client/space.h"

/* As client_spaces_each. */
void client_spaces_of(const struct dsdn *a, const struct dsdn_sign_key *master,
                      void (*each)(void *self, uint32_t number, const uint8_t key[32]), void *self);

#endif
