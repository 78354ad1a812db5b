/* run_secrets.h: puts what a run sends, apart from an image, through the check for secrets. */
#ifndef DSDN_COMPUTE_CLIENT_WORK_RUN_SECRETS_H
#define DSDN_COMPUTE_CLIENT_WORK_RUN_SECRETS_H

#include "client/outgoing/check.h"

/* A pipe can be read only once, and the check needs it too.  If the input is one, its bytes replace it.  The
 * caller frees *bytes. */
int client_take_piped_input(const struct dsdn_options *client, struct dsdn_run_options *options,
                            uint8_t **bytes, struct dsdn_error *error);

/* It also learns the .env files around them.  Without `with_program`, the caller checks that as an image. */
int client_check_run_files(struct outgoing *o, const struct dsdn_run_options *options, bool with_program,
                           struct dsdn_error *error);

#endif
