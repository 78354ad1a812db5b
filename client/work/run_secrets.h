/* run_secrets.h: puts what a run sends, apart from an image, through the check for secrets. */
#ifndef DSDN_CLIENT_WORK_RUN_SECRETS_H
#define DSDN_CLIENT_WORK_RUN_SECRETS_H

#include "client/outgoing/check.h"

/* It also learns the .env files around them.  Without `with_program`, the caller checks that as an image. */
int client_check_run_files(struct outgoing *o, const struct dsdn_run_options *options, bool with_program,
                           struct dsdn_error *error);

#endif
