/* service_files.h: what `service` says about the files that a program has written outside /data. */
#ifndef DSDN_APPS_DSDN_SERVICE_FILES_H
#define DSDN_APPS_DSDN_SERVICE_FILES_H

#include "apps/dsdn/deploy.h"
#include "products/compute/client/deploy/service/written.h"

/* For `service status`.  It only warns if they cannot be listed. */
void summarize_service_files(struct session *s, const struct deploy_options *options, bool has_active_node);
int list_service_files(struct session *s, const struct deploy_options *options, struct dsdn_error *error);
int discard_service_files(struct session *s, const struct deploy_options *options,
                          const struct service_discarding *what, struct dsdn_error *error);

#endif
