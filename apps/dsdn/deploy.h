/* deploy.h: deployments in `status` and `logs`.  Both work within a call of the session's client. */
#ifndef DSDN_APPS_DSDN_DEPLOY_H
#define DSDN_APPS_DSDN_DEPLOY_H

#include "apps/dsdn/session.h"
#include "products/compute/client/deploy/run.h"

struct deploy_options options_for_deploy(struct session *s, const char *name);

/* print_deployments only warns if they cannot be read, unless it is interrupted. */
int print_deployments(struct session *s, struct dsdn_error *error);

/* These are for a name that was not found as something else.  If it is no deployment either, the first leaves *error as it is. */
int print_deployment_named(struct session *s, const char *name, struct dsdn_error *error);
/* It closes the session. */
int print_deployment_log(struct session *s, const char *name, bool follow, struct dsdn_error *error);

/* The terms of the command line, without the privacy (run.c). */
struct work_terms terms_for_run(const struct options *o);

/* warn_of_unread_input warns if standard input is a pipe or a file that no option names (run.c).  `program` may be NULL. */
void warn_of_unread_input(const struct options *o, const char *program);

#endif
