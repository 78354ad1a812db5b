/* gpu.h: what this machine says about its first NVIDIA GPU, for AttestationSubmitted.  It has only been tested with hand-written
 * inputs, never with a real device. */
#ifndef DSDN_SINKS_NODE_GPU_H
#define DSDN_SINKS_NODE_GPU_H

#include "log/base.h"
#include "log/error.h"

/* All zero: there is none. */
struct dsdn_gpu {
    char name[65], driver_version[32], bus_address[24];
    uint32_t memory_mb;                 /* 0: nvidia-smi gives no number */
    uint16_t capability;                /* major times 10 plus minor */
    uint32_t pci_by_driver, pci_by_bus; /* vendor times 65,536 plus device */
    uint8_t driver[32];                 /* SHA-256 of libnvidia-ml.so */
};

/* dsdn_gpu_parse reads the first line that nvidia-smi prints for the query in gpu.c.  Fails with MALFORMED, and then zeroes *gpu. */
int dsdn_gpu_parse(const char *line, struct dsdn_gpu *gpu, struct dsdn_error *error);

/* dsdn_gpu_inspect fills in pci_by_bus and driver from the files below `root`, which is "" for this machine.  What cannot be read
 * stays zero. */
void dsdn_gpu_inspect(const char *root, struct dsdn_gpu *gpu);

/* dsdn_gpu_find does both, and waits up to ten seconds for nvidia-smi.  A machine without the driver is not an error. */
int dsdn_gpu_find(struct dsdn_gpu *gpu, struct dsdn_error *error);

#endif
