/* build.h: the steps that the kinds of images share. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_BUILD_H
#define DSDN_COMPUTE_CLIENT_IMAGES_BUILD_H

#include "client/agent.h"
#include "products/compute/client/images/cache.h"
#include "products/compute/client/images/tree.h"
#include "client/subprocess.h"

#define WORDS(...)  ((const char *const[]){__VA_ARGS__, NULL})
#define BASE_MARKER ".dsdn-base" /* a file in the root of a base, with its name */

/* ---- tools.c ---- */

/* Fails, and names the packages, unless all these programs are in PATH. */
int build_needs(const char *const *programs, struct dsdn_error *error);

bool build_has_tool(const char *program);

struct build_step {
    const char *failure;       /* "cannot unpack the image"; the tool's last message is appended */
    int code;                  /* of a failure; 0: IO */
    bool warns;                /* its messages are shown after a success too */
    struct subprocess process; /* `messages` may be NULL */
};

int build_run(const struct image_builder *b, const struct build_step *step, struct dsdn_error *error);

/* ---- layer.c ---- */

/* Fails if this content cannot fit into a layer. */
int build_check_size(uint64_t bytes, uint64_t file_cnt, struct dsdn_error *error);

/* Normalizes the folder WORK/root, and makes a cached layer of it. */
int build_layer(struct image_builder *b, const char *work, struct tree_style style, struct local_layer *layer,
                struct dsdn_error *error);

/* Extracts a base to WORK/base, and writes that path to `folder`. */
int build_extract_base(struct image_builder *b, const struct local_image *base, const char *work,
                       char folder[PATH_MAX], struct dsdn_error *error);

/* ---- image.c ---- */

int build_add_layer(struct local_image *image, const struct local_layer *layer, struct dsdn_error *error);
int build_add_recipe(struct image_builder *b, const struct layer_recipe *recipe, struct local_image *image,
                     struct dsdn_error *error);
/* Adds WORK/root, which has the user's own files. */
int build_add_sources(struct image_builder *b, const char *work, struct local_image *image,
                      struct dsdn_error *error);

/* Fails if no manifest can describe the image. */
int build_check_image(const struct local_image *image, struct dsdn_error *error);

/* Finds NAME=VERSION in the base's platform. */
int build_base_version(const struct local_image *base, const char *name, char version[LOCAL_NAME_CAP],
                       struct dsdn_error *error);

/* ---- oci_measure.c ---- */

/* Fails if the layers of the layout WORK/oci unpack to more than one of ours holds.  oci_manifest_check has
 * accepted them. */
int build_measure_layers(const struct image_builder *b, const char *work, const json_t *layers,
                         struct dsdn_error *error);

/* ---- project.c ---- */

/* The path of a project file's content. */
int build_source_path(const char *folder, const struct local_file *file, char path[PATH_MAX],
                      struct dsdn_error *error);

/* ---- python.c, node.c: each adds a layer if the project has dependencies ---- */

/* A service also gets python_service.py, in SOURCES/root. */
int build_python_dependencies(struct image_builder *b, const struct local_project *project,
                              const char *sources, struct local_image *image, struct dsdn_error *error);
int build_node_dependencies(struct image_builder *b, const struct local_project *project,
                            struct local_image *image, struct dsdn_error *error);

#endif
