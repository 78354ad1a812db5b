/* verify.h: the command `bucket verify`. */
#ifndef DSDN_APPS_DSDN_VERIFY_H
#define DSDN_APPS_DSDN_VERIFY_H

#include "apps/dsdn/session.h"

/* `restarts`: it forgets what an unfinished check has found. */
int command_bucket_verify(const struct options *o, bool restarts, const struct cli_arguments *arguments,
                          struct dsdn_error *error);

#endif
