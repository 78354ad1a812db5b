/* mirror_place.c: whether a directory would survive the loss of the spool's disk. */
#include "sinks/buckets/mirror_dir.h"

#include <errno.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

/* False: the device is not a partition. */
static bool find_disk(dev_t device, char disk[PATH_MAX])
{
    char path[64];
    (void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/partition", major(device), minor(device));
    if (access(path, F_OK) != 0) return false;
    (void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/..", major(device), minor(device));
    return realpath(path, disk) != NULL;
}

static const char *find_weakness(const char *path, dev_t device, dev_t spool_device)
{
    char disk[PATH_MAX], spool_disk[PATH_MAX];
    struct statfs system;
    if (statfs(path, &system) == 0 && (system.f_type == TMPFS_MAGIC || system.f_type == RAMFS_MAGIC))
        return "is on a file system in memory, so it does not survive a reboot";
    if (find_disk(device, disk) && find_disk(spool_device, spool_disk) && !strcmp(disk, spool_disk))
        return "is on another partition of the spool's disk, so it does not survive that disk";
    return NULL;
}

/* Counts the folders from this one up to its mount point.  It changes `path`. */
static unsigned count_depth(char *path, dev_t device)
{
    struct stat folder;
    unsigned depth = 1;
    while (strcmp(path, "/") != 0 && stat(path = dirname(path), &folder) == 0 && folder.st_dev == device)
        depth++;
    return depth;
}

int mirror_place_prepare(struct mirror_dir *d, struct dsdn_error *error)
{
    char given[MIRROR_DIR_CAP], real[PATH_MAX];
    struct stat place, spool;
    memcpy(given, d->path, sizeof given);
    bool exists = realpath(given, real) != NULL;
    if ((!exists && (errno != ENOENT || !realpath(dirname(given), real))) || stat(real, &place) != 0)
        return dsdn_fail_errno(error, errno, "cannot open it");
    if (!S_ISDIR(place.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "it is not a directory");
    if (stat(d->spool, &spool) != 0) return dsdn_fail_errno(error, errno, "cannot open the spool");
    if (place.st_dev == spool.st_dev && !d->any_device)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "it is on the same device as the spool, and would be lost with it; mount another disk or a "
            "network file system there, or use --ack log instead of --mirror");
    d->weakness = find_weakness(real, place.st_dev, spool.st_dev);
    /* Writes under a bare mount point would be hidden by the next mount. */
    unsigned depth = count_depth(real, place.st_dev) + !exists;
    if (d->mount_depth && depth > d->mount_depth)
        return dsdn_fail(error, DSDN_E_IO, "its file system is no longer mounted");
    d->mount_depth = depth;
    if (exists) return DSDN_OK;
    if (d->io->mkdir(d->io->self, d->path, 0700) != 0)
        return dsdn_fail_errno(error, errno, "cannot create it");
    return dsdn_io_sync_parent(d->io, d->path, error);
}
