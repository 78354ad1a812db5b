/* list_file.h: a file of lines that the operator may change while the service runs. */
#ifndef DSDN_SERVICES_HOST_LIST_FILE_H
#define DSDN_SERVICES_HOST_LIST_FILE_H

#include "log/error.h"

#include <sys/stat.h>

/* list_file_read sets *text, for free(), unless the file is still the one of `known`; then *text is NULL.
 * *now describes the file. */
int list_file_read(const char *path, const struct stat *known, struct stat *now, char **text,
                   struct dsdn_error *error);

#endif
