/* model.h: the server of a project that names a `model` in dsdn.yaml. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_MODEL_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_MODEL_H

#include "products/compute/client/images/image.h"

/* Members that stay zero select the default.  dsdn.yaml overrides them. */
struct server_needs {
    uint32_t memory_mb, processors;
    uint32_t start_s;       /* until it must answer */
    const char *ready_path; /* static text; it must give a status below 400 */
    uint32_t public_layers; /* a bit for each layer of the image that need not be encrypted */
};

/* model_server makes the image, with a command that listens on $PORT.  `model` is a name on a model hub, or a
 * path that is absolute or relative to the project's `folder`. */
int model_server(struct image_builder *builder, const char *folder, const char *model,
                 struct local_image *image, struct server_needs *needs, struct dsdn_error *error);

#endif
