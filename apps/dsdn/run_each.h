/* run_each.h: `run --each` (client/deploy/each/each.h), and the limit of any run's cost. */
#ifndef DSDN_APPS_DSDN_RUN_EACH_H
#define DSDN_APPS_DSDN_RUN_EACH_H

#include "apps/dsdn/session.h"

/* --each, --group and --max-cost. */
extern const struct cli_option each_options[];

/* Checks them, once the audience is settled. */
int check_each_options(const struct options *o, struct dsdn_error *error);
/* In base units; 0: it was not given. */
uint64_t max_cost_of(const struct options *o);

/* Builds the program, and runs its jobs. */
int run_each(struct session *s, const struct dsdn_run_options *run, struct dsdn_error *error);

#endif
