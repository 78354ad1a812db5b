/* identity.h: what all jobs of a command share, and what therefore decides whether an earlier job counts.
 *
 * That is the program, its arguments, variables, standard input and folders, and the number of nodes that
 * must agree.  The seed and the time are left out, since each run gets new ones.  So are the limits and the
 * choice of nodes: a job that has succeeded is no less finished because the others need more memory or
 * another node. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_IDENTITY_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_IDENTITY_H

#include "products/compute/client/catalog/run.h"
#include "products/compute/client/catalog/input.h"

/* `options` have only local folders, which are read now; `inputs` are those in buckets.  The hash is keyed
 * with the user's secret, so that a reader of the output cannot test guesses. */
int each_identity(const struct dsdn *a, const struct image_run *run, const struct dsdn_run_options *options,
                  const struct input_choice *inputs, size_t input_cnt, uint8_t hash[32],
                  struct dsdn_error *error);

#endif
