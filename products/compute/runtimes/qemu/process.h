/* process.h: one QEMU in the sandbox.  Of the node's files it sees only its layers, read-only. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_PROCESS_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_PROCESS_H

#include "products/compute/runtimes/image/backend.h"
#include "products/compute/runtimes/qemu/monitor.h"

struct dsdn_qemu {
    struct dsdn_vm *sandbox;
    struct dsdn_qmp qmp;
    int console;  /* a file with what the guest printed; empty in an exact run */
    int incoming; /* the socket from which an exact run reads its snapshot */
};

/* dsdn_qemu_start starts QEMU with the machine paused.  A launch without a window boots for a snapshot.
 * Call dsdn_qemu_end even after a failure. */
int dsdn_qemu_start(struct dsdn_qemu *qemu, const struct dsdn_run_launch *launch, struct dsdn_error *error);

/* dsdn_qemu_console_line finds the first line on the console that contains `text`, and copies it from there.
 */
bool dsdn_qemu_console_line(const struct dsdn_qemu *qemu, const char *text, char *out, size_t cap);

/* dsdn_qemu_finish kills QEMU and sets the times in *used, which may be NULL.  If `rc` is a failure, it adds
 * what QEMU or the guest said to the message, and returns `rc`. */
int dsdn_qemu_finish(struct dsdn_qemu *qemu, int rc, struct dsdn_run_outcome *used, struct dsdn_error *error);

void dsdn_qemu_end(struct dsdn_qemu *qemu);

/* dsdn_qemu_identity returns a number that changes when QEMU is replaced.  It is never 0. */
int dsdn_qemu_identity(uint64_t *out, struct dsdn_error *error);

#endif
