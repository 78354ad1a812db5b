#include "products/compute/node/own_cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define MOUNT "/sys/fs/cgroup"
#define CHILD "/main"

static bool find_own(char dir[PATH_MAX])
{
    char line[PATH_MAX - sizeof MOUNT];
    bool found = false;
    FILE *list = access(MOUNT "/cgroup.controllers", F_OK) == 0 ? fopen("/proc/self/cgroup", "re") : NULL;
    if (!list) return false;
    while (!found && fgets(line, sizeof line, list)) found = strncmp(line, "0::/", 4) == 0;
    (void)fclose(list);
    if (found) (void)snprintf(dir, PATH_MAX, MOUNT "%.*s", (int)strcspn(line + 3, "\n"), line + 3);
    return found;
}

int own_cgroup_vacate(char dir[PATH_MAX], struct dsdn_error *error)
{
    char path[PATH_MAX + sizeof CHILD "/cgroup.procs"];
    if (!find_own(dir)) return dsdn_fail(error, DSDN_E_IO, MOUNT " is not a cgroup file system of version 2");
    char *last = strrchr(dir, '/');
    if (strcmp(last, CHILD) == 0) *last = 0; /* it is there already */
    (void)snprintf(path, sizeof path, "%s" CHILD, dir);
    if (mkdir(path, 0755) != 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", path);
    (void)snprintf(path, sizeof path, "%s" CHILD "/cgroup.procs", dir);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    int rc =
        fd >= 0 && write(fd, "0", 1) == 1 ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot write %s", path);
    if (fd >= 0) close(fd);
    return rc;
}
