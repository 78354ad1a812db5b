/* publish.h: publishes bases, machines and models as ordinary files of the client's key, whose rent renews.
 */
#ifndef DSDN_COMPUTE_CLIENT_CATALOG_PUBLISH_H
#define DSDN_COMPUTE_CLIENT_CATALOG_PUBLISH_H

#include "products/compute/client/catalog/source.h"

#define CATALOG_MODEL_LAYER "model-layer" /* how the names of these files begin */

/* A base with its name, or else a machine. */
struct catalog_entry {
    const char *name;
    const struct local_image *base;
    const struct local_layer *machine;
};

/* catalog_publish stores the entries and adds them to the client's catalog, which source->catalog then is. It
 * deletes no file, because services and models may name the layers of an older base.  Repeating it resumes.
 */
int catalog_publish(struct image_source *source, const struct catalog_entry *entries, size_t cnt,
                    const struct layer_terms *terms, struct dsdn_error *error);

/* An offline key, for which the transaction is written to the file `request`. */
struct catalog_signer {
    uint8_t key[32];
    const char *request;
};

/* catalog_delegate sends the readers of the client's catalog to that of another account, or with the client's
 * own key back again.  `signer` takes the place of the client, unless it is NULL. */
int catalog_delegate(struct dsdn *a, const struct catalog_signer *signer, const uint8_t delegate[32], struct dsdn_error *error);

/* catalog_store_model stores the layers and the manifest of an image, and writes the ID of the manifest's
 * file, which `market publish` takes. */
int catalog_store_model(struct image_source *source, const struct local_image *image,
                        const struct dsdn_image_defaults *defaults, char id[65], struct dsdn_error *error);

/* ---- development.c: the user's own development network; within a call ---- */

/* The client uses such a network, and the key of that publisher is in its directory. */
bool catalog_is_automatic(const struct image_source *source, const uint8_t publisher[32]);
/* Publishes an entry, or with NULL only a catalog, and waits until the client sees it. */
int catalog_publish_automatically(struct image_source *source, const struct catalog_entry *entry,
                                  struct dsdn_error *error);
int catalog_await_nodes(struct dsdn *a, const uint8_t catalog[32], struct dsdn_error *error);

#endif
