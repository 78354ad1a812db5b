/* request.h: turns a workload of kind 5 into a run.  Nodes and local runs share it, so that they agree. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_REQUEST_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_REQUEST_H

#include "products/compute/runtimes/image/run.h"
#include "products/compute/images/manifest.h"

struct dsdn_run_request {
    const struct dsdn_image_manifest *manifest;
    struct dsdn_view input, store;
    enum dsdn_run_mode mode;
    uint64_t steps_max; /* these three are columns of the workload */
    uint32_t memory_mb, cpu;

    const char *command[2 * DSDN_IMAGE_STRINGS_MAX + 1]; /* private */
};

/* The spec points into the request.  The caller adds `machine`, `cgroup` and the paths in `layers`. */
struct dsdn_run_spec dsdn_run_request_spec(struct dsdn_run_request *request);

#endif
