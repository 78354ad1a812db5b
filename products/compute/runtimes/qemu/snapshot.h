/* snapshot.h: takes and restores the snapshot of an exact machine.  It is never unpacked to a file. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_SNAPSHOT_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_SNAPSHOT_H

#include "products/compute/runtimes/qemu/process.h"

/* dsdn_qemu_take_snapshot boots a machine until its guest waits for a job.  The caller frees *bytes, even
 * after a failure. */
int dsdn_qemu_take_snapshot(const struct dsdn_machine *machine, uint8_t **bytes, size_t *len,
                            struct dsdn_error *error);

/* dsdn_qemu_restore loads a snapshot into a QEMU that was started for an exact run, and leaves it paused. */
int dsdn_qemu_restore(struct dsdn_qemu *qemu, struct dsdn_view snapshot, struct dsdn_error *error);

#endif
