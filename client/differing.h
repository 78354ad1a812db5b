/* differing.h: tells the submitter of a fast run how the results of its nodes differ.
 *
 * The log has the hashes of the assigned node's result, and a seal of each other one.  Those others are
 * downloaded and checked against their seals, so a node cannot show anything but what it has claimed. */
#ifndef DSDN_CLIENT_DIFFERING_H
#define DSDN_CLIENT_DIFFERING_H

#include "client/agent.h"
#include "client/result.h"

/* Within a call.  `first` is the assigned node's result.  It warns once for each other node, and fails only
 * with INTERRUPTED. */
int client_differing_tell(struct dsdn *a, const uint8_t workload[32], const struct work_result *first,
                          struct dsdn_error *error);

#endif
