/* sqlite.h: copies one state of an SQLite database while other programs use it.  `fd` is the open database.
 */
#ifndef DSDN_CLIENT_BACKUP_SQLITE_H
#define DSDN_CLIENT_BACKUP_SQLITE_H

#include "client/folders/folders.h"

/* `target` is replaced by a private file, and does not exist after a failure. */
int backup_sqlite_copy_to(int fd, const char *target, struct dsdn_error *error);
/* For folder_options.copy_database.  The copy is on the home's disk. */
int backup_sqlite_copy(const struct folders *f, int fd, int *copy, struct dsdn_error *error);

#endif
