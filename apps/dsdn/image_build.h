/* image_build.h: `image build` and `image export`. */
#ifndef DSDN_APPS_DSDN_IMAGE_BUILD_H
#define DSDN_APPS_DSDN_IMAGE_BUILD_H

#include "apps/dsdn/image.h"

/* All bases and machines; ends with NULL. */
extern const char *const image_build_names[];

/* The memory in MiB of the machine with this name; 0: it names no machine. */
uint32_t image_machine_memory(const char *name);

/* Without names, it builds all bases and machines.  `llama_folder` may be NULL. */
int image_build(const struct options *o, const char *llama_folder, const char *const *names, size_t cnt,
                struct dsdn_error *error);
int image_export(const struct options *o, const char *name, const char *reference, struct dsdn_error *error);

#endif
