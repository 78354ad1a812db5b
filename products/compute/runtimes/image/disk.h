/* disk.h: the store behind a service's /data (products/compute/guest/disk/disk.h), within the folder `disk`
 * of its spec. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_DISK_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_DISK_H

#include "products/compute/runtimes/image/run.h"

#include <limits.h>

/* For the sandbox it is a folder.  dsdn_disk_folder creates that if necessary. */
int dsdn_disk_folder(const struct dsdn_run_spec *spec, char path[PATH_MAX], struct dsdn_error *error);

/* For a virtual machine it is a sparse file with ext4.  dsdn_disk_image creates or enlarges it, once no other
 * machine has it.  *lock keeps others out while any copy of it is open; close it after a failure too. */
int dsdn_disk_image(const struct dsdn_run_spec *spec, char path[PATH_MAX], int *lock, uint64_t *bytes,
                    struct dsdn_error *error);

#endif
