/* containers.h: tells the mounts of containers, which come and go, from disks and shares.
 *
 * That a mount point has vanished proves nothing, since udisks and autofs remove those of disks and shares
 * too. A volume that a container uses may be either, so only the container's own file system counts. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_CONTAINERS_H
#define DSDN_STORAGE_CLIENT_BACKUP_CONTAINERS_H

#include <stdbool.h>

/* Whether Docker, Podman or containerd mounts a container's root there.  It need not exist. */
bool backup_is_container_path(const char *path);
/* Whether an overlay is mounted there now.  Other runtimes use those, and remove the folder with the
 * container.
 */
bool backup_is_overlay(const char *path);
bool backup_is_in_fstab(const char *path);

#endif
