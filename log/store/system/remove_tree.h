/* remove_tree.h: removal of a directory with everything in it. */
#ifndef DSDN_LOG_STORE_SYSTEM_REMOVE_TREE_H
#define DSDN_LOG_STORE_SYSTEM_REMOVE_TREE_H

#include "log/error.h"

/* Symbolic links are removed, not followed, and read-only directories are no obstacle.  It removes all that it
 * can, and reports the first failure.  A path that is empty or does not exist is no error. */
int dsdn_remove_tree(const char *path, struct dsdn_error *error);

#endif
