/* differing.h: tells the submitter of a fast run how the results of its nodes differ.
 *
 * The log has the hashes of the assigned node's result, and a seal of each other one.  Those others are
 * downloaded and checked against their seals, so a node cannot show anything but what it has claimed. */
#ifndef DSDN_CLIENT_DIFFERING_H
#define DSDN_CLIENT_DIFFERING_H

#include "client/agent.h"
#include "products/compute/client/work/result.h"

/* Within a call.  *r has the assigned node's result, or no bytes if that could not be had.  It warns of the
 * differences, and replaces *r if the two other nodes agree.  It fails only with INTERRUPTED. */
int client_differing_settle(struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                            struct dsdn_error *error);

#endif
