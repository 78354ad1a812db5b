/* file.h: the file of a machine.  Integers are little-endian.
 *
 *      0 "DSDNMACH"                 16 known_result[32]
 *      8 u32 version                48 u32 length of each of the five parts
 *     12 u32 memory_mib             68 the parts, then the SHA-256 of all bytes before it */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_FILE_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_FILE_H

#include "products/compute/runtimes/qemu/machine.h"

enum dsdn_machine_part {
    DSDN_MACHINE_FIRMWARE,
    DSDN_MACHINE_KERNEL,
    DSDN_MACHINE_INITRD,
    DSDN_MACHINE_PROBE,    /* a layer with dsdn-guest as DSDN_MACHINE_PROBE_PATH */
    DSDN_MACHINE_SNAPSHOT, /* QEMU's migration stream, compressed with zstd */
    DSDN_MACHINE_PARTS
};

#define DSDN_MACHINE_PROBE_PATH "/dsdn-guest"

struct dsdn_machine {
    struct dsdn_machine_info info;
    struct dsdn_view parts[DSDN_MACHINE_PARTS];
    uint8_t *file;                 /* which the parts point into */
    _Atomic uint64_t checked_with; /* the QEMU that passed dsdn_machine_check, or 0 */
};

/* dsdn_machine_parse makes *out point into `file`.  It fails like dsdn_machine_open. */
int dsdn_machine_parse(struct dsdn_view file, struct dsdn_machine *out, struct dsdn_error *error);

/* dsdn_machine_write writes the file atomically, and sets the version, size and hash in machine->info. */
int dsdn_machine_write(struct dsdn_machine *machine, const char *path, struct dsdn_error *error);

/* dsdn_machine_copy_part copies a part into a new file in memory.  The caller closes *fd unless it is -1. */
int dsdn_machine_copy_part(const struct dsdn_machine *machine, enum dsdn_machine_part part, int *fd,
                           struct dsdn_error *error);

#endif
