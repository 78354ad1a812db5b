/* machine.h: how much of the machine this process may use.  See also dsdn_cpu_usable in cpu.h.
 *
 * A container or a service has less than the machine has.  The limits of the process's cgroup and of all its
 * ancestors count, in either version of cgroups.  libuv does not read the ancestors. */
#ifndef DSDN_LOG_MACHINE_H
#define DSDN_LOG_MACHINE_H

#include "log/error.h"

uint64_t dsdn_machine_memory_bytes(void);

/* How many of the wanted threads a pool may have, counting the caller's.  Under `ulimit -v` or `ulimit -d`,
 * the others get a quarter of the limit, so that the state has room. */
unsigned dsdn_machine_threads(unsigned wanted);

/* The main thread's stack grows on demand.  Once `ulimit -v` is reached, that ends in SIGSEGV, where any
 * other allocation would report NO_MEMORY.  So under such a limit, this grows it in advance. */
int dsdn_machine_reserve_stack(struct dsdn_error *error);

#endif
