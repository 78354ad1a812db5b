/* allowance.h: what a program may use, derived from its options and its image (docs/reference/workloads.md#linux-programs).
 *
 * A program that stays one process has one address space and one descriptor table.  It can therefore have extra
 * threads, socket pairs and reserved address space without multiplying what it may cost the host. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_ALLOWANCE_H
#define DSDN_COMPUTE_RUNTIMES_VM_ALLOWANCE_H

#include "products/compute/runtimes/vm.h"

struct dsdn_vm_allowance {
    bool one_process, socket_pairs;
    uint64_t tasks;               /* processes and threads, including the sandbox's first process */
    uint64_t data, address_space; /* bytes, for each process; UINT64_MAX: no limit */
};

/* The image must have passed dsdn_vm_check. */
struct dsdn_vm_allowance dsdn_vm_allowance_of(const struct dsdn_vm_options *options);

#endif
