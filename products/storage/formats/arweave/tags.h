/* tags.h: the tags of a transaction or data item.  A list is a buffer of names and values, each behind its
 * length as an Avro long, as in ANS-104.  Both may be any bytes, and a name may occur several times. */
#ifndef DSDN_STORAGE_FORMATS_ARWEAVE_TAGS_H
#define DSDN_STORAGE_FORMATS_ARWEAVE_TAGS_H

#include "products/storage/formats/arweave/text.h"

enum {
    ARWEAVE_TAGS_MAX = 16 << 10,         /* bytes of a list */
    ARWEAVE_TRANSACTION_TAGS_MAX = 2048, /* bytes of names and values that nodes accept */
    ARWEAVE_TAG_TEXT_CAP = 256,
};

struct arweave_tag {
    struct dsdn_view name, value;
};

static inline struct dsdn_view arweave_tags_view(const struct dsdn_buffer *tags)
{
    return (struct dsdn_view){tags->bytes, tags->len};
}

/* arweave_tags_next takes the first tag off *rest.  False: there is none. */
bool arweave_tags_next(struct dsdn_view *rest, struct arweave_tag *tag);
int arweave_tags_add(struct dsdn_buffer *tags, struct arweave_tag tag, struct dsdn_error *error);
size_t arweave_tags_count(const struct dsdn_buffer *tags);
bool arweave_tags_fit_transaction(const struct dsdn_buffer *tags);

/* These two ignore the case of names.  arweave_tags_text returns NULL unless the value is fit for an HTTP
 * header. */
bool arweave_tags_find(struct dsdn_view tags, struct dsdn_view name, struct dsdn_view *value);
const char *arweave_tags_text(const struct dsdn_buffer *tags, const char *name,
                              char out[ARWEAVE_TAG_TEXT_CAP]);

/* A transaction's JSON has them `encoded` in base64url, and GraphQL as text. */
int arweave_tags_from_json(struct dsdn_buffer *tags, const json_t *array, bool encoded,
                           struct dsdn_error *error);
json_t *arweave_tags_to_json(const struct dsdn_buffer *tags);

/* The Avro array of a data item. */
int arweave_tags_from_avro(struct dsdn_buffer *tags, struct dsdn_view avro, struct dsdn_error *error);
int arweave_tags_to_avro(const struct dsdn_buffer *tags, struct dsdn_buffer *avro, struct dsdn_error *error);

#endif
