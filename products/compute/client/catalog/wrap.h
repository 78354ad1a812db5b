/* wrap.h: makes an image of a WebAssembly module or a Linux program, because only images can be private: a
 * challenger could force the memory of a workload of kind 1 into the log. */
#ifndef DSDN_COMPUTE_CLIENT_CATALOG_WRAP_H
#define DSDN_COMPUTE_CLIENT_CATALOG_WRAP_H

#include "products/compute/client/catalog/run.h"

/* It must not move. */
struct wrapped_program {
    struct image_run run; /* these two are for image_run_submit */
    struct dsdn_run_options options;

    struct job job;
    struct local_image image;
    uint8_t *store;
};

/* Close it after a failure too. */
int wrapped_program_open(struct wrapped_program *w, struct image_source *source,
                         const struct dsdn_run_options *options, struct dsdn_error *error);
void wrapped_program_close(struct wrapped_program *w);

#endif
