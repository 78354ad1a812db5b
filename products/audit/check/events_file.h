/* events_file.h: the file of --events-out, which a continuous audit may write for months.
 *
 * Meanwhile others rotate, empty or delete it, and its disk may fill.  So each append goes to the end of the
 * file that has the name at that moment, begins on a new line, and leaves no part of a line behind if it
 * fails. Standard output, a device or a pipe is only written to. */
#ifndef DSDN_AUDIT_EVENTS_FILE_H
#define DSDN_AUDIT_EVENTS_FILE_H

#include "products/audit/options.h"
#include "log/base.h"

/* A file that exists is continued with --resume or --follow, and emptied with --force.  Otherwise: EXISTS. */
int events_file_open(const struct audit_options *options, int *fd, struct dsdn_error *error);

/* `lines` must end with a line break.  It replaces *fd if the name now belongs to another file. */
int events_file_append(const char *path, int *fd, struct dsdn_view lines, struct dsdn_error *error);

#endif
