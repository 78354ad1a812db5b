/* identity.h: who a sandboxed program is on the host. */
#ifndef DSDN_COMPUTE_RUNTIMES_VM_IDENTITY_H
#define DSDN_COMPUTE_RUNTIMES_VM_IDENTITY_H

#include "products/compute/runtimes/vm/tool.h"

#include <sys/types.h>

/* The caller's user, or `nobody` for root if that user exists in the caller's namespace. */
uid_t dsdn_vm_host_user(void);

/* Is that user the machine's root, as when root runs `unshare -r`?  RLIMIT_NPROC does not bind it. */
bool dsdn_vm_stays_root(void);

/* dsdn_vm_give_identity maps the user of a new process.  `tool` may be NULL.  False: see errno. */
bool dsdn_vm_give_identity(pid_t pid, const struct dsdn_vm_tool *tool);

/* dsdn_vm_share_files makes the files of a tool usable for that user. */
int dsdn_vm_share_files(const struct dsdn_vm_tool *tool, struct dsdn_error *error);

#endif
