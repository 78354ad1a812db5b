/* upload_checks.h: finds uploads of single files that the user probably did not mean. */
#ifndef DSDN_CLIENT_UPLOAD_CHECKS_H
#define DSDN_CLIENT_UPLOAD_CHECKS_H

#include "client/agent.h"

#include <sys/stat.h>

/* client_upload_check_secrets refuses a public file that holds secrets.  It follows client_source_open. */
int client_upload_check_secrets(const struct dsdn_options *client, const struct dsdn_put_options *put,
                                struct dsdn_error *error);

/* client_upload_warn_if_hiding warns if an empty file takes the name of one that has content. */
void client_upload_warn_if_hiding(struct dsdn *client, const struct dsdn_put_options *put);

/* client_upload_check_unchanged compares the file with its status from before it was read.  INCOMPLETE: it was
 * rewritten.  A file that has grown gives only a warning, since its beginning is stored. */
int client_upload_check_unchanged(const struct dsdn *client, const char *path, int fd,
                                  const struct stat *before, struct dsdn_error *error);

#endif
