/* initrd.h: the initial file system of a machine. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_INITRD_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_INITRD_H

#include "log/error.h"

/* dsdn_machine_make_initrd writes a cpio archive with the program `guest` and the modules that it needs from
 * an unpacked kernel package.  The caller frees *bytes, even after a failure. */
int dsdn_machine_make_initrd(const char *package, const char *guest, uint8_t **bytes, size_t *len,
                             struct dsdn_error *error);

/* dsdn_machine_read_kernel reads the package's kernel, which the caller frees. */
int dsdn_machine_read_kernel(const char *package, uint8_t **bytes, size_t *len, struct dsdn_error *error);

#endif
