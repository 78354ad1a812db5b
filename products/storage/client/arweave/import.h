/* import.h: stores Arweave data as a single file or in a
 * bucket (docs/reference/import-export.md#arweave). */
#ifndef DSDN_STORAGE_CLIENT_ARWEAVE_IMPORT_H
#define DSDN_STORAGE_CLIENT_ARWEAVE_IMPORT_H

#include "products/storage/client/arweave/fetch.h"
#include "products/storage/client/folders/folders.h"

struct arweave_import {
    struct arweave_server *server;
    const char *id;
    bool allow_unverified;
    bool raw; /* a manifest is stored as a file */
    void (*stored)(const char *name, const struct arweave_content *content);
};

/* `put` needs a name, and no source. */
int arweave_import_file(const struct arweave_import *job, struct dsdn_put_options put, uint8_t object[32],
                        struct dsdn_error *error);

/* A file of a manifest that fails is reported as an event, and does not stop the others.  folder_finish is
 * due. */
int arweave_import_to_bucket(const struct arweave_import *job, struct folders *f, struct folder_place *place,
                             const struct folder_bucket *want, struct dsdn_error *error);

#endif
