/* run_each.h: --each of `run` and `exec` (products/compute/client/deploy/each/each.h), and the limit of any
 * run's cost. */
#ifndef DSDN_APPS_DSDN_RUN_EACH_H
#define DSDN_APPS_DSDN_RUN_EACH_H

#include "apps/dsdn/session.h"
#include "products/compute/client/deploy/program.h"

/* --each and --group; --max-cost. */
extern const struct cli_option each_options[], max_cost_option[];

/* Checks them, once the audience is settled. */
int check_each_options(const struct options *o, struct dsdn_error *error);
/* In base units; 0: it was not given. */
uint64_t max_cost_of(const struct options *o);

/* Runs the jobs of a program that is open for nodes. */
int run_jobs_of(struct session *s, struct program *program, struct dsdn_error *error);
/* Builds the program, and runs its jobs. */
int run_each(struct session *s, const struct dsdn_run_options *run, struct dsdn_error *error);

#endif
