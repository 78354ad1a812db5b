#include "log/private_dir.h"

#include "log/io.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int dsdn_private_dir_make(const char *path, struct dsdn_error *error)
{
    char parent[PATH_MAX + 4];
    if (mkdir(path, 0700) != 0)
        return errno == EEXIST ? DSDN_OK
                               : dsdn_fail_errno(error, errno, "creating the directory %.250s", path);
    (void)snprintf(parent, sizeof parent, "%s/..", path);
    if (access(parent, R_OK) != 0) return DSDN_OK; /* a write-only directory cannot be synced */
    int rc = dsdn_io_sync_parent(&dsdn_io_system, path, error);
    if (rc) (void)rmdir(path); /* the next call would take it for durable */
    return rc;
}

int dsdn_private_dirs_make(const char *path, struct dsdn_error *error)
{
    char *parent = strdup(path);
    if (!parent) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a path");
    int rc = DSDN_OK;
    for (char *slash = parent; !rc && *slash && (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        rc = dsdn_private_dir_make(parent, error);
        *slash = '/';
    }
    free(parent);
    return rc ? rc : dsdn_private_dir_make(path, error);
}
