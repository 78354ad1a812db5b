/* audience.h: the user's choice of who may read a run (products/compute/client/work/audience.h). */
#ifndef DSDN_APPS_DSDN_AUDIENCE_H
#define DSDN_APPS_DSDN_AUDIENCE_H

#include "apps/dsdn/options.h"
#include "products/compute/client/deploy/intent.h"

/* --public, --private, --on and --yes.  --local is one of workload_options. */
extern const struct cli_option audience_options[];

/* Leaves exactly one of o->is_public, o->is_private and o->local set.  The options come first, and then what
 * a project's file has `stated`, which is 0 without one: a private project stays on this machine.  Otherwise
 * it asks on the terminal.  USAGE: there is none, or the options contradict each other.  INTERRUPTED: the
 * answer is no choice. */
int audience_settle(struct options *o, enum intent_visibility stated, struct dsdn_error *error);
/* The same for a command that has only --public and --local. */
int audience_settle_without_private(struct options *o, struct dsdn_error *error);

#endif
