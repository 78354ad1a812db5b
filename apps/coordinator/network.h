/* network.h: `init`, the genesis of a development network on a primary; `sample`, bundles to try it with; and
 * `estimate`, what blobs cost there. */
#ifndef DSDN_APPS_COORDINATOR_NETWORK_H
#define DSDN_APPS_COORDINATOR_NETWORK_H

#include "services/coordinator/options.h"

/* The chain id of a primary that is a mock: dsdn-devnet, or the one inside `serve --mock-da`. */
#define NETWORK_DEVNET_CHAIN "devnet-1"

int command_init(const struct options *o, struct dsdn_error *error);
int command_sample(const struct options *o, struct dsdn_error *error);
/* committee.h, roster.h: ceremony.c */
int command_ceremony(const struct options *o, struct dsdn_error *error);
int command_faults(const struct options *o, const char *const *journals, uint32_t cnt,
                   struct dsdn_error *error);
int command_estimate(const struct options *o, struct dsdn_error *error);

#endif
