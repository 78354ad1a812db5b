/* fetch.h: downloads what an ID stands for, and verifies it.  The data is put in the stage at stage.len,
 * which stays. */
#ifndef DSDN_STORAGE_CLIENT_ARWEAVE_FETCH_H
#define DSDN_STORAGE_CLIENT_ARWEAVE_FETCH_H

#include "products/storage/client/arweave/server.h"
#include "products/storage/formats/arweave/signature.h"

/* Attributes of imported entries (docs/formats/bucket.md). */
#define ARWEAVE_ID_ATTRIBUTE   ":arweave-id"
#define ARWEAVE_TAGS_ATTRIBUTE ":arweave-tags"

/* The caller sets the ID, zeroes the rest, and frees the header. */
struct arweave_content {
    const char *id;
    struct arweave_header header;
    struct arweave_span data;
    bool verified;
};

/* SIGNATURE: the server sent something else.  UNVERIFIED: there is no way to tell.  INCOMPLETE: it is
 * pending. */
int arweave_fetch(struct arweave_server *s, struct arweave_content *content, bool allow_unverified,
                  struct dsdn_error *error);

/* fetch_data.c tries each way in which servers offer data, until the data fits the header.  Unless
 * `verifies`, only its size must.  `attached` is the data that came with the header, in base64url; it may be
 * empty. */
int arweave_fetch_data(struct arweave_server *s, const char *id, const struct arweave_header *header,
                       struct dsdn_view attached, bool verifies, struct dsdn_error *error);

/* fetch_item.c: an item's header from the gateway's index, or from its bundle.  NOT_FOUND. */
int arweave_item_from_index(struct arweave_server *s, const char *id, struct arweave_header *header,
                            struct dsdn_error *error);
int arweave_item_from_bundle(struct arweave_server *s, const char *id, struct arweave_header *header,
                             struct dsdn_error *error);

#endif
