/* upload_checks.h: finds uploads of single files that the user probably did not mean. */
#ifndef DSDN_CLIENT_UPLOAD_CHECKS_H
#define DSDN_CLIENT_UPLOAD_CHECKS_H

#include "client/agent.h"

#include <sys/stat.h>

/* client_upload_check_secret refuses to publish a key.  fd: the open file, or -1 for put->read. */
int client_upload_check_secret(const struct dsdn_put_options *put, int fd, struct dsdn_error *error);

/* client_upload_warn_if_hiding warns if an empty file takes the name of one that has content. */
void client_upload_warn_if_hiding(struct dsdn *client, const struct dsdn_put_options *put);

/* client_upload_warn_if_changed compares the file with its status from before it was read. */
void client_upload_warn_if_changed(const struct dsdn *client, const char *path, int fd,
                                   const struct stat *before);

#endif
