/* model.h: the image of a language model: the base `llama` and a layer with one GGUF file. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_MODEL_H
#define DSDN_COMPUTE_CLIENT_IMAGES_MODEL_H

#include "products/compute/client/images/image.h"

#define MODEL_PREFIX "model:" /* of a reference that names one */
#define MODEL_FILE   "/model/model.gguf"

/* `model` is a file or folder, absolute or relative to `folder`, or else a name on the model hub.  The
 * command answers the prompt in its arguments and standard input.  The image's defaults have the memory that
 * the model needs. */
int local_image_of_model(struct image_builder *b, const char *folder, const char *model,
                         struct local_image *image, struct dsdn_error *error);

/* FORMAT: the file is not GGUF, or is only one part of a model. */
int model_check_gguf(const char *path, struct dsdn_error *error);

#endif
