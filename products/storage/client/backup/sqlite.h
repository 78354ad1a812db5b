/* sqlite.h: copies one state of an SQLite database while other programs use it.  `fd` is the open database.
 *
 * SQLite makes the copy if it gets a lock.  Some programs, such as browsers, never give theirs up.  The file
 * and its journals are then read twice without one.  If they have not changed meanwhile, they are what a
 * crash would have left, and SQLite recovers the copy as it would after that crash.  Only a database that
 * stays locked and keeps changing fails, after ten seconds.  Either way the result is one file. `error` is
 * never NULL. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_SQLITE_H
#define DSDN_STORAGE_CLIENT_BACKUP_SQLITE_H

#include "products/storage/client/folders/folders.h"

/* `target` is replaced by a private file, and does not exist after a failure. */
int backup_sqlite_copy_to(int fd, const char *target, struct dsdn_error *error);
/* For folder_options.copy_database.  The copy is on the home's disk. */
int backup_sqlite_copy(const struct folders *f, int fd, int *copy, struct dsdn_error *error);

#endif
