/* writable.h: finds out at the start of a long command that its result could not be saved. */
#ifndef DSDN_APPS_CLI_WRITABLE_H
#define DSDN_APPS_CLI_WRITABLE_H

#include "log/error.h"

/* Creates and removes a file next to `path`.  The error names `option` and the path.  A device or a pipe passes. */
int cli_check_writable(const char *option, const char *path, struct dsdn_error *error);

#endif
