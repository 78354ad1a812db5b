/* project.h: which files of a project go into its layer, and in what form. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_PROJECT_H
#define DSDN_COMPUTE_CLIENT_IMAGES_PROJECT_H

#include "products/compute/client/images/image.h"

/* Copies a project to `target`, without installed packages and registry credentials. */
int local_project_copy(const struct local_project *project, const char *target, struct dsdn_error *error);

/* It is large, and no build of a project reads it unless it is inside a local package.  A model is such a file. */
bool local_project_is_large_data(const char *name, uint64_t size);

/* python.c.  Makes every Python of a container image run python_service.py.  The environment must be
 * complete. */
int local_image_adapt_python(struct image_builder *b, struct local_image *image, struct dsdn_error *error);

#endif
