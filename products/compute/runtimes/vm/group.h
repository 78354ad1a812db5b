/* group.h: one cgroup (version 2) a program, below one that the node was given. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_GROUP_H
#define DSDN_COMPUTE_RUNTIMES_VM_GROUP_H

#include "products/compute/runtimes/vm.h"

#include <sys/types.h>

/* dsdn_vm_group_enter makes a group with the limits of the options and moves the process into it.  *path is the caller's, for
 * dsdn_vm_group_leave; it is NULL when there is no group.  Fails with IO, and says what the given cgroup lacks.  Groups whose first
 * process is gone are removed on the way. */
int dsdn_vm_group_enter(const struct dsdn_vm_options *options, pid_t pid, char **path, struct dsdn_error *error);

/* dsdn_vm_group_usage reads what all processes of the group took: time of processors, and the most memory at one time.  What the kernel
 * does not say stays as it is.  path may be NULL.  Call it before the first process is waited for. */
void dsdn_vm_group_usage(const char *path, uint64_t *processor_ns, uint64_t *memory_bytes);

/* dsdn_vm_group_ran_out: was a process killed at the group's memory limit?  path may be NULL. */
bool dsdn_vm_group_ran_out(const char *path);

/* dsdn_vm_group_leave removes the group, whose processes have ended, and frees path.  NULL is fine. */
void dsdn_vm_group_leave(char *path);

#endif
