/* shipped.h: the files that a version of a service ships, beside those of the deployed version.
 *
 * Programs keep compiled copies of templates, and make them again only if the source is newer.  So a shipped
 * file carries the time of the deployment or rollback that last changed it.  The image is built as for a run,
 * with times that follow from its content.  Its *own layer*, which has the project's files, is then dated
 * against the deployed one.  That layer is taken from the cache or else from the nodes, so no list of times
 * is stored, and a version of any release can be compared.
 *
 * The manifest's variable VERSION_FILES_ID names the layer as it was before the dating.  If it is that of the
 * deployed version, the deployed layer stays, and nothing is fetched or stored. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_SHIPPED_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_SHIPPED_H

#include "products/compute/client/deploy/service/owned.h"
#include "products/compute/client/images/layer_files.h"

/* It must not move while it is open. */
struct shipped {
    struct owned *service;
    struct service_version version;      /* the deployed one */
    struct dsdn_image_manifest deployed; /* without layers if there is none */
    struct layer_files files[DSDN_IMAGE_LAYERS_MAX];
    struct image_builder cache;
    const struct dsdn_layer *fetching;
    char variable[sizeof VERSION_FILES_ID "=" + VERSION_FILES_ID_LEN];
};

/* Call it while service->version is the deployed one.  A zeroed one can be closed too. */
void shipped_open(struct shipped *sh, struct owned *service);
void shipped_close(struct shipped *sh);

/* Gives the files of the deployed layer that a layer of `manifest` replaces, or NULL.  `path` is that of the
 * new layer. */
int shipped_replaced(struct shipped *sh, const struct dsdn_image_manifest *manifest, uint32_t layer,
                     const char *path, const struct layer_files **files, struct dsdn_error *error);

/* Dates the own layer of a manifest, which then points into `sh`.  `layers` are the manifest's; one without a
 * path is fetched.  If the own layer is left without an object, the caller stores the one in `layers`. */
int shipped_date(struct shipped *sh, struct dsdn_image_manifest *manifest, struct local_layer *layers,
                 struct dsdn_error *error);

/* Earlier releases shipped no empty folders, so a program may have put a link in the place of one.  USAGE:
 * it has, and the command is not forced.  `folders` are relative to LOCAL_APP_FOLDER. */
int shipped_check_folders(struct shipped *sh, const struct word_list *folders, struct dsdn_error *error);

#endif
