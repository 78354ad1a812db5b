/* direct.h: a command posts one blob to the primary, and waits until it is included. */
#ifndef DSDN_SERVICES_HOST_DIRECT_H
#define DSDN_SERVICES_HOST_DIRECT_H

#include "services/host/follower.h"

int direct_post(const struct follower *f, struct dsdn_view blob, uint64_t *height, struct dsdn_error *error);

/* direct_post_bundle posts a signed transaction for forced inclusion. */
int direct_post_bundle(const struct follower *f, struct dsdn_view bundle, uint64_t *height,
                       struct dsdn_error *error);

#endif
