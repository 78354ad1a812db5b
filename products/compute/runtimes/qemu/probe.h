/* probe.h: runs the probe that is part of every machine (products/compute/guest/machine_probe.c). */
#ifndef DSDN_COMPUTE_RUNTIMES_QEMU_PROBE_H
#define DSDN_COMPUTE_RUNTIMES_QEMU_PROBE_H

#include "products/compute/runtimes/qemu/machine.h"

/* dsdn_machine_probe computes what dsdn_machine_check compares with the known result. */
int dsdn_machine_probe(const struct dsdn_machine *machine, const char *cgroup, uint8_t result[32],
                       struct dsdn_error *error);

/* dsdn_machine_slowdown boots the machine in a fast mode, and times some work there and on the host.  100
 * percent is native speed. */
int dsdn_machine_slowdown(const struct dsdn_machine *machine, enum dsdn_run_mode mode, const char *cgroup,
                          uint64_t *percent, struct dsdn_error *error);

#endif
