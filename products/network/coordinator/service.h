/* service.h: the network's coordinator: follows a storage network's log, accepts transactions, and publishes
 * them in batches, alone or as a member of a committee (docs/explanation/publishing.md). */
#ifndef DSDN_NETWORK_COORDINATOR_SERVICE_H
#define DSDN_NETWORK_COORDINATOR_SERVICE_H

#include "services/sequencer/options.h"

/* coordinator_run returns when the coordinator is stopped or fails. */
int coordinator_run(const struct coordinator_options *options, struct dsdn_error *error);

#endif
