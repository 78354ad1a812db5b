/* header.h: all of a transaction or of an ANS-104 data item but its data, and the forms in which servers send
 * it. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_HEADER_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_HEADER_H

#include "products/storage/formats/arweave/tags.h"
#include "products/storage/formats/arweave/wallet.h"

enum arweave_format {
    ARWEAVE_ITEM,
    ARWEAVE_FORMAT_1, /* signs the data itself, as an item does */
    ARWEAVE_FORMAT_2, /* signs the size and the root of the data */
};

enum arweave_signature_type { ARWEAVE_RSA = 1, ARWEAVE_ED25519 = 2, ARWEAVE_SOLANA = 4 };

enum { ARWEAVE_ANCHOR_MAX = 48, ARWEAVE_ITEM_HEADER_MAX = ARWEAVE_TAGS_MAX + 2048 };

struct arweave_field {
    uint8_t bytes[ARWEAVE_RSA_LEN];
    size_t len;
};

static inline struct dsdn_view arweave_field_view(const struct arweave_field *field)
{
    return (struct dsdn_view){field->bytes, field->len};
}

/* Starts zeroed, and is freed after a failure too. */
struct arweave_header {
    enum arweave_format format;
    struct arweave_field signature, owner, target, anchor, root;
    arweave_winston quantity, reward, denomination;
    uint64_t size; /* of the data */
    struct dsdn_buffer tags;
    struct dsdn_buffer avro; /* of an item: the tags as they were signed */
};

void arweave_header_free(struct arweave_header *header);

/* The JSON of /tx.  arweave_header_to_json is for format 2, where `data` may be left empty.  NULL:
 * no memory. */
int arweave_header_from_json(struct arweave_header *header, const json_t *json, struct dsdn_error *error);
json_t *arweave_header_to_json(const struct arweave_header *header, struct dsdn_view data);

/* An item as a gateway's index describes it.  What the index lacks stays empty. */
#define ARWEAVE_GRAPHQL_FIELDS "signature anchor recipient owner{key} data{size} tags{name value}"
int arweave_header_from_graphql(struct arweave_header *header, const json_t *json, struct dsdn_error *error);

/* From the first bytes of an item of `item_len` bytes in a bundle.  FORMAT: it has another signature type. */
int arweave_header_from_item(struct arweave_header *header, struct dsdn_view bytes, uint64_t item_len,
                             struct dsdn_error *error);

#endif
