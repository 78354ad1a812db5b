/* private_dir.h: creates the directories that hold keys and journals. */
#ifndef DSDN_LOG_PRIVATE_DIR_H
#define DSDN_LOG_PRIVATE_DIR_H

#include "log/error.h"

/* Creates a directory with mode 0700, unless the name exists.  It syncs the parent, because a power loss that
 * takes the new name also takes every synced file below it. */
int dsdn_private_dir_make(const char *path, struct dsdn_error *error);
/* The same, after its missing parents. */
int dsdn_private_dirs_make(const char *path, struct dsdn_error *error);

#endif
