/* memory_limit.h: how much memory this process may use. */
#ifndef DSDN_SERVICES_HOST_MEMORY_LIMIT_H
#define DSDN_SERVICES_HOST_MEMORY_LIMIT_H

#include <stdint.h>

/* The least of the machine's memory and the limits of the process's cgroup and its ancestors, which libuv
 * does not read. */
uint64_t memory_limit_bytes(void);

#endif
