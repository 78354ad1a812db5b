/* gpu_memory.h: asks OpenCL for the memory of a GPU for which nvidia-smi gives no number.
 *
 * A driver can hang or crash, and cannot be unloaded.  So a child, `dsdn-node compute :gpu-memory`, asks it
 * and prints the number of MiB. */
#ifndef DSDN_COMPUTE_NODE_GPU_MEMORY_H
#define DSDN_COMPUTE_NODE_GPU_MEMORY_H

#include "log/base.h"
#include "log/error.h"

#define GPU_MEMORY_ARGUMENT ":gpu-memory"

/* gpu_memory_ask waits up to ten seconds for the child, which writes any cause of failure to stderr. */
int gpu_memory_ask(uint32_t *memory_mb, struct dsdn_error *error);

/* gpu_memory_main is the child. */
int gpu_memory_main(struct dsdn_error *error);

#endif
