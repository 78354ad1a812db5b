#include "products/storage/client/backup/containers.h"

#include <fnmatch.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_CAP = 4 * PATH_MAX };

/* Their data directories can be moved, so these are the last names of the path. */
static const char *const ROOTS[] = {"overlay2/*/merged",
                                    "overlay/*/merged",
                                    "fuse-overlayfs/*/merged",
                                    "rootfs/overlayfs/*",
                                    "zfs/graph/*",
                                    "docker/btrfs/subvolumes/*",
                                    "storage/btrfs/subvolumes/*",
                                    "devicemapper/mnt/*",
                                    "aufs/mnt/*",
                                    "io.containerd.runtime.*/*/*/rootfs"};

bool backup_is_container_path(const char *path)
{
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/'))
        for (size_t i = 0; i < sizeof ROOTS / sizeof *ROOTS; i++)
            if (fnmatch(ROOTS[i], slash + 1, FNM_PATHNAME) == 0) return !backup_is_in_fstab(path);
    return false;
}

/* The fields are the ID, the parent, the device, the root, the mount point, and after " - " the type.  A bind
 * mount of a folder in an overlay has that type too, but another root.  The last mount on a point hides the
 * others.  A name with escapes never matches, and so counts as a disk's. */
bool backup_is_overlay(const char *path)
{
    char real[PATH_MAX], *line = NULL;
    size_t cap = 0;
    bool is_overlay = false;
    FILE *table = realpath(path, real) ? fopen("/proc/self/mountinfo", "re") : NULL;
    if (!table) return false;
    while (getline(&line, &cap, table) > 0) {
        char *rest = line, *fields[5];
        for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) fields[i] = strsep(&rest, " ");
        if (!rest || strcmp(fields[4], real) != 0) continue;
        is_overlay = strcmp(fields[3], "/") == 0 &&
                     (strstr(rest, " - overlay ") || strstr(rest, " - fuse.fuse-overlayfs "));
    }
    free(line);
    (void)fclose(table);
    return is_overlay;
}

bool backup_is_in_fstab(const char *path)
{
    char line[LINE_CAP];
    const size_t len = strlen(path);
    bool is_listed = false;
    FILE *table = setmntent("/etc/fstab", "r");
    if (!table) return false;
    for (struct mntent entry; !is_listed && getmntent_r(table, &entry, line, sizeof line);)
        is_listed =
            strncmp(entry.mnt_dir, path, len) == 0 && !entry.mnt_dir[len + strspn(entry.mnt_dir + len, "/")];
    endmntent(table);
    return is_listed;
}
