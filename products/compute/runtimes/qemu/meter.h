/* meter.h: decides how an exact run ended, independently of when the host happened to look. */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_METER_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_METER_H

#include "products/compute/runtimes/image/backend.h"
#include "products/compute/runtimes/qemu/monitor.h"

/* dsdn_qemu_meter starts a paused machine, and returns when it has ended or passed the limit.  Past the limit
 * the outcome is LATE with exactly that many instructions, even if the guest went on to finish. */
int dsdn_qemu_meter(struct dsdn_qmp *qmp, uint64_t instructions_max, struct dsdn_run_outcome *out,
                    struct dsdn_error *error);

/* dsdn_qemu_settle makes the report valid and the count final, after QEMU has gone.  A guest that crashed or
 * failed counts as a command that was killed. */
void dsdn_qemu_settle(struct dsdn_guest_window *window, uint64_t instructions_max,
                      struct dsdn_run_outcome *outcome);

#endif
