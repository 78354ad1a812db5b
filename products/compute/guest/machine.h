/* machine.h: dsdn-guest as process 1 of a virtual machine, and what it agrees on with products/compute/runtimes/qemu/.
 *
 * Above the machine's memory lies a base address.  The window is at the base.  The layers lie side by side in
 * one of several regions of persistent memory, whose sizes are powers of two.  The kernel spends 1/64 of a
 * region on its page descriptors, so the guest attaches only the smallest that fits.
 *
 * A change here needs a new DSDN_MACHINE_VERSION. */
#ifndef DSDN_COMPUTE_GUEST_MACHINE_H
#define DSDN_COMPUTE_GUEST_MACHINE_H

#include "products/compute/guest/format.h"

#include <stdbool.h>

/* The arguments are one of the first two and the base address, or the third. */
#define DSDN_GUEST_BOOT     "boot"
#define DSDN_GUEST_SNAPSHOT "snapshot" /* stop for a snapshot before reading the job */
#define DSDN_GUEST_PROBE    "probe"

#define DSDN_GUEST_PROBE_SPEED "speed"   /* a further argument: time a fixed amount of work */
#define DSDN_GUEST_MODULES     "modules" /* in the initrd; its files 0, 1, ... are loaded in that order */
#define DSDN_GUEST_READY       "dsdn-guest: ready for the snapshot" /* on the console */

#define DSDN_GUEST_REGION_MIN  (UINT64_C(64) << 20)
#define DSDN_GUEST_REGION_MAX  (UINT64_C(16) << 30)
#define DSDN_GUEST_LAYER_ALIGN (UINT64_C(2) << 20)

/* The offset of a layer in its region. */
static inline uint64_t dsdn_guest_layer_offset(const struct dsdn_guest_job *job, uint32_t layer)
{
    uint64_t offset = 0;
    for (uint32_t i = 0; i < layer; i++)
        offset += (dsdn_guest_layer_bytes(job, i) + DSDN_GUEST_LAYER_ALIGN - 1) & ~(DSDN_GUEST_LAYER_ALIGN - 1);
    return offset;
}

static inline uint64_t dsdn_guest_region_bytes(const struct dsdn_guest_job *job)
{
    uint64_t bytes = DSDN_GUEST_REGION_MIN;
    while (bytes < dsdn_guest_layer_offset(job, job->layer_cnt)) bytes *= 2;
    return bytes;
}

/* There are gaps, because the kernel would merge adjacent regions. */
static inline uint64_t dsdn_guest_region_address(uint64_t base, uint64_t region_bytes)
{
    return base + 2 * region_bytes;
}

/* ---- within the guest; a function that returns false has set errno ---- */

/* guest_machine_main boots, does the job and stops the machine.  It returns only if the arguments are wrong.
 */
int guest_machine_main(int argc, char **argv);

bool guest_load_drivers(void);
bool guest_mount_layers(const struct dsdn_guest_job *job, uint64_t base);
bool guest_open_channel(int *channel);

/* guest_start_spinner starts a thread that keeps the processor from ever going idle. */
bool guest_start_spinner(void);

/* guest_hide_resume_flag makes a return from a signal handler take equally long on all versions of QEMU. */
bool guest_hide_resume_flag(void);

/* guest_probe_main is an ordinary command.  It prints what would differ between runs that are not exact. */
int guest_probe_main(int argc, char **argv);

#endif
