/* size.h: finds the limits of a deployed script or image by running it on this machine.
 *
 * It runs with the most time, and again with twice the memory for as long as it lacks some.  It has no
 * network and no files of this machine, so repeating it changes nothing. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SIZE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SIZE_H

#include "products/compute/client/catalog/run.h"
#include "products/compute/client/deploy/deploy.h"

/* *result is that of the last run.  *size stays zero if that has reached a limit, which no node would raise.
 * Limits that the options name are kept. */
int deploy_measure(const struct image_run *run, const struct dsdn_run_options *options,
                   struct deploy_size *size, struct dsdn_result **result, struct dsdn_error *error);

/* Has it ended for lack of time or memory? */
bool deploy_reached_limit(const struct dsdn_result *result);

#endif
