/* backend.h: a way to start dsdn-guest.  run.c writes the job and reads the report. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_BACKEND_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_BACKEND_H

#include "products/compute/runtimes/image/run.h"

/* The window lives until `end`, and the rest until `start` returns. */
struct dsdn_run_launch {
    const struct dsdn_run_spec *options; /* with the defaults filled in */
    struct dsdn_guest_window *window;
    int window_fd;         /* a memfd of DSDN_GUEST_WINDOW_BYTES */
    int channel;           /* the guest's end of a service's socket pair, or -1 */
    uint64_t memory_bytes; /* the command's limit and what dsdn-guest needs beside it */
};

struct dsdn_run_outcome {
    enum dsdn_guest_ending ending; /* overrides the report unless 0; LATE if the instructions were used up */
    uint64_t instructions, processor_ns, run_ms;
};

/* The functions behave like those of run.h.  `end` is also called after `start` failed, if it set *self. */
struct dsdn_run_backend {
    int (*start)(const struct dsdn_run_launch *launch, void **self, struct dsdn_error *error);
    int (*wait)(void *self, struct dsdn_run_outcome *out, struct dsdn_error *error);
    void (*stop)(void *self);
    void (*end)(void *self);
};

extern const struct dsdn_run_backend dsdn_sandbox_backend, dsdn_qemu_backend;

#endif
