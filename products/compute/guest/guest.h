/* guest.h: the part of dsdn-guest that is the same in a virtual machine and in the sandbox. */
#ifndef DSDN_COMPUTE_GUEST_GUEST_H
#define DSDN_COMPUTE_GUEST_GUEST_H

#include "products/compute/guest/format.h"

#include <stdbool.h>

/* guest_run does the job in the window and writes the report.  `channel` is that of a service, or -1.
 *
 * The caller is process 1, with descriptors 0 to 2 open.  Its root is writable and has /proc, the usual
 * devices in /dev, and the layers in DSDN_GUEST_LAYERS.  The function changes the root, and signals every
 * other process; so whatever must go on running has to be a thread of process 1 that blocks all signals. */
void guest_run(struct dsdn_guest_window *window, int channel, bool own_kernel);

#endif
