#include "products/storage/formats/arweave/tags.h"

#include <strings.h>

enum { LONG_BYTES_MAX = 4 }; /* enough for any length in a list */

static int malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "the tags are malformed or too long");
}

/* An Avro long is a varint with the sign in its lowest bit. */
static bool take_long(struct dsdn_view *rest, int *number)
{
    unsigned bits = 0;
    for (unsigned i = 0; i < LONG_BYTES_MAX && rest->len; i++) {
        uint8_t byte = *rest->bytes++;
        rest->len--;
        bits |= (byte & 0x7fu) << 7 * i;
        *number = bits & 1 ? -(int)(bits / 2) - 1 : (int)(bits / 2);
        if (byte < 0x80) return true;
    }
    return false;
}

static int add_long(struct dsdn_buffer *to, size_t number, struct dsdn_error *error)
{
    uint8_t bytes[10];
    size_t len = 0, bits = 2 * number;
    for (; bits >= 0x80; bits >>= 7) bytes[len++] = (uint8_t)(bits | 0x80);
    bytes[len++] = (uint8_t)bits;
    return dsdn_buffer_add(to, bytes, len, error);
}

static bool take_bytes(struct dsdn_view *rest, struct dsdn_view *bytes)
{
    int len;
    if (!take_long(rest, &len) || len < 0 || (size_t)len > rest->len) return false;
    *bytes = (struct dsdn_view){rest->bytes, (size_t)len};
    *rest = (struct dsdn_view){rest->bytes + len, rest->len - bytes->len};
    return true;
}

static int add_bytes(struct dsdn_buffer *to, struct dsdn_view bytes, struct dsdn_error *error)
{
    if (to->len + LONG_BYTES_MAX + bytes.len > ARWEAVE_TAGS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the tags are longer than %d bytes", ARWEAVE_TAGS_MAX);
    int rc = add_long(to, bytes.len, error);
    return rc || !bytes.len ? rc : dsdn_buffer_add(to, bytes.bytes, bytes.len, error);
}

bool arweave_tags_next(struct dsdn_view *rest, struct arweave_tag *tag)
{
    return take_bytes(rest, &tag->name) && take_bytes(rest, &tag->value);
}

int arweave_tags_add(struct dsdn_buffer *tags, struct arweave_tag tag, struct dsdn_error *error)
{
    int rc = add_bytes(tags, tag.name, error);
    return rc ? rc : add_bytes(tags, tag.value, error);
}

size_t arweave_tags_count(const struct dsdn_buffer *tags)
{
    struct arweave_tag tag;
    size_t cnt = 0;
    for (struct dsdn_view rest = arweave_tags_view(tags); arweave_tags_next(&rest, &tag);) cnt++;
    return cnt;
}

bool arweave_tags_fit_transaction(const struct dsdn_buffer *tags)
{
    struct arweave_tag tag;
    size_t len = 0;
    for (struct dsdn_view rest = arweave_tags_view(tags); arweave_tags_next(&rest, &tag);)
        len += tag.name.len + tag.value.len;
    return len <= ARWEAVE_TRANSACTION_TAGS_MAX;
}

bool arweave_tags_find(struct dsdn_view tags, struct dsdn_view name, struct dsdn_view *value)
{
    for (struct arweave_tag tag; arweave_tags_next(&tags, &tag);) {
        *value = tag.value;
        if (tag.name.len == name.len &&
            strncasecmp((const char *)tag.name.bytes, (const char *)name.bytes, name.len) == 0)
            return true;
    }
    return false;
}

const char *arweave_tags_text(const struct dsdn_buffer *tags, const char *name,
                              char out[ARWEAVE_TAG_TEXT_CAP])
{
    struct dsdn_view value;
    if (!arweave_tags_find(arweave_tags_view(tags), arweave_view(name), &value) || !value.len ||
        value.len >= ARWEAVE_TAG_TEXT_CAP)
        return NULL;
    for (size_t i = 0; i < value.len; i++)
        if (value.bytes[i] < ' ' || value.bytes[i] > '~') return NULL;
    out[value.len] = 0;
    return memcpy(out, value.bytes, value.len);
}

static int add_text(struct dsdn_buffer *tags, struct dsdn_view text, bool encoded, struct dsdn_error *error)
{
    uint8_t bytes[ARWEAVE_TRANSACTION_TAGS_MAX];
    size_t len;
    if (!encoded) return add_bytes(tags, text, error);
    if (!arweave_decode(text, bytes, sizeof bytes, &len)) return malformed(error);
    return add_bytes(tags, (struct dsdn_view){bytes, len}, error);
}

int arweave_tags_from_json(struct dsdn_buffer *tags, const json_t *array, bool encoded,
                           struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < json_array_size(array) && !rc; i++) {
        rc = add_text(tags, arweave_member(json_array_get(array, i), "name"), encoded, error);
        if (!rc) rc = add_text(tags, arweave_member(json_array_get(array, i), "value"), encoded, error);
    }
    return rc;
}

/* Nodes drop a tag unless its name comes first. */
json_t *arweave_tags_to_json(const struct dsdn_buffer *tags)
{
    json_t *array = json_array();
    struct arweave_tag tag;
    for (struct dsdn_view rest = arweave_tags_view(tags); arweave_tags_next(&rest, &tag);)
        if (json_array_append_new(array, json_pack("{soso}", "name", arweave_encode(tag.name), "value",
                                                   arweave_encode(tag.value)))) {
            json_decref(array);
            return NULL;
        }
    return array;
}

int arweave_tags_from_avro(struct dsdn_buffer *tags, struct dsdn_view avro, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int cnt = 1, block_len; avro.len && cnt && !rc;) {
        struct arweave_tag tag;
        if (!take_long(&avro, &cnt) || (cnt < 0 && !take_long(&avro, &block_len))) return malformed(error);
        for (int left = cnt < 0 ? -cnt : cnt; left && !rc; left--)
            rc = arweave_tags_next(&avro, &tag) ? arweave_tags_add(tags, tag, error) : malformed(error);
    }
    return rc;
}

int arweave_tags_to_avro(const struct dsdn_buffer *tags, struct dsdn_buffer *avro, struct dsdn_error *error)
{
    if (!tags->len) return DSDN_OK;
    int rc = add_long(avro, arweave_tags_count(tags), error);
    if (!rc) rc = dsdn_buffer_add(avro, tags->bytes, tags->len, error);
    return rc ? rc : add_long(avro, 0, error);
}
