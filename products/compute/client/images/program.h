/* program.h: a layer with a WebAssembly module or a Linux program, for running it as an image. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_PROGRAM_H
#define DSDN_COMPUTE_CLIENT_IMAGES_PROGRAM_H

#include "products/compute/client/images/image.h"
#include "log/base.h"

#define LOCAL_PROGRAM "/main"

/* `program` has passed the checks of a workload.  An archive is unpacked; anything else becomes
 * LOCAL_PROGRAM. */
int local_image_add_program(struct image_builder *b, struct dsdn_view program, struct local_image *image,
                            struct dsdn_error *error);

#endif
