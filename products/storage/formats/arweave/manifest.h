/* manifest.h: path manifests, which make a folder of transactions and data items. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_MANIFEST_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_MANIFEST_H

#include "products/storage/formats/arweave/tags.h"

#define ARWEAVE_MANIFEST_TYPE "application/x.arweave-manifest+json"
#define ARWEAVE_INDEX         "index.html"
enum { ARWEAVE_MANIFEST_MAX = 16 << 20, ARWEAVE_PATHS_MAX = 100000 };

bool arweave_is_manifest(const struct dsdn_buffer *tags);

/* arweave_manifest_load checks the form, but neither paths nor IDs.  *paths is the document's object of
 * {"id": ID}. */
int arweave_manifest_load(struct dsdn_json_document *document, struct dsdn_view text, json_t **paths,
                          struct dsdn_error *error);
/* arweave_manifest_text takes such an object.  The result is for free(); NULL: no memory. */
char *arweave_manifest_text(json_t *paths);

#endif
