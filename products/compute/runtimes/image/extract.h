/* extract.h: the extracted copies of layers.  run.h has the rest. */
#ifndef DSDN_COMPUTE_RUNTIMES_IMAGE_EXTRACT_H
#define DSDN_COMPUTE_RUNTIMES_IMAGE_EXTRACT_H

#include "products/compute/runtimes/image/run.h"

#include <limits.h>

/* dsdn_extracted_layer is dsdn_run_extract, and names the folder to mount. */
int dsdn_extracted_layer(const struct dsdn_run_layer *layer, const char *cgroup, char folder[PATH_MAX],
                         struct dsdn_error *error);

#endif
