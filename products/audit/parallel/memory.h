/* memory.h: how much memory ranges may use, and do use. */
#ifndef DSDN_AUDIT_PARALLEL_MEMORY_H
#define DSDN_AUDIT_PARALLEL_MEMORY_H

#include <stdint.h>
#include <sys/types.h>

/* Three quarters of the available memory, or of the lowest limit of this process's control groups. */
uint64_t memory_for_ranges(void);

/* A process's resident bytes that no file backs; 0 if they are not known. */
uint64_t memory_of_process(pid_t pid);

#endif
