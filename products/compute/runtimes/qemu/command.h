/* command.h: QEMU's command line.  Whatever the guest can see of it is covered by DSDN_MACHINE_VERSION. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_COMMAND_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_COMMAND_H

#include "products/compute/runtimes/qemu/board.h"
#include "products/compute/runtimes/qemu/machine.h"

/* QEMU's descriptors, counted from DSDN_QEMU_FIRST_FD. */
enum dsdn_qemu_descriptor {
    DSDN_QEMU_MONITOR,
    DSDN_QEMU_CONSOLE,
    DSDN_QEMU_FIRMWARE,
    DSDN_QEMU_KERNEL,
    DSDN_QEMU_INITRD,
    DSDN_QEMU_WINDOW,
    DSDN_QEMU_STREAM, /* the snapshot of an exact run, or the channel of a service */
    DSDN_QEMU_LAYER,  /* and the following ones, for layers that have no name */
    DSDN_QEMU_DISK_LOCK = DSDN_QEMU_LAYER + DSDN_GUEST_FIRST_LAYERS,
    DSDN_QEMU_DESCRIPTORS
};

#define DSDN_QEMU_DISK "/disk" /* as QEMU sees it */

enum { DSDN_QEMU_FIRST_FD = 3, DSDN_QEMU_PATH_CAP = 32 };

struct dsdn_qemu_hardware {
    enum dsdn_run_mode mode;
    uint64_t memory_bytes; /* without what the kernel needs */
    uint32_t processors;
    const struct dsdn_guest_job *job;                       /* NULL: boot an exact machine for its snapshot */
    char layers[DSDN_GUEST_LAYERS_MAX][DSDN_QEMU_PATH_CAP]; /* as QEMU sees them */
    char board[DSDN_BOARD_CAP];                             /* of an exact machine */
};

struct dsdn_qemu_command {
    const char *words[112]; /* ends with NULL */
    size_t word_cnt, text_len;
    char text[5120];
};

static inline bool dsdn_qemu_restores(const struct dsdn_qemu_hardware *hardware)
{
    return hardware->mode == DSDN_RUN_EXACT && hardware->job;
}

void dsdn_qemu_command(const char *program, const struct dsdn_qemu_hardware *hardware,
                       struct dsdn_qemu_command *out);

#endif
