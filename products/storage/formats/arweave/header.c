#include "products/storage/formats/arweave/header.h"

enum { HASH_LEN = 32, ED25519_KEY_LEN = 32, ED25519_SIGNATURE_LEN = 64 };

void arweave_header_free(struct arweave_header *header)
{
    dsdn_buffer_free(&header->tags);
    dsdn_buffer_free(&header->avro);
    *header = (struct arweave_header){.size = 0};
}

/* ---- JSON ---- */

static bool read_field(const json_t *json, const char *name, size_t max, struct arweave_field *field)
{
    bool valid = arweave_decode(arweave_member(json, name), field->bytes, max, &field->len);
    if (!valid) field->len = 0;
    return valid;
}

static bool read_amount(const json_t *json, const char *name, arweave_winston *amount)
{
    struct dsdn_view digits = arweave_member(json, name);
    return !digits.len || arweave_parse_winston(digits, amount);
}

/* Returns the name of an invalid member, or NULL. */
static const char *read_transaction(struct arweave_header *h, const json_t *json)
{
    const json_t *stated = json_object_get(json, "format"), *size = json_object_get(json, "data_size");
    uint64_t format = ARWEAVE_FORMAT_1;
    if (stated && (!arweave_parse_size(stated, &format) || !format || format > ARWEAVE_FORMAT_2))
        return "format";
    h->format = (enum arweave_format)format;
    if (!read_field(json, "signature", ARWEAVE_RSA_LEN, &h->signature) || !h->signature.len)
        return "signature";
    if (!read_field(json, "owner", ARWEAVE_RSA_LEN, &h->owner)) return "owner";
    if (!read_field(json, "target", HASH_LEN, &h->target)) return "target";
    if (!read_field(json, "last_tx", ARWEAVE_ANCHOR_MAX, &h->anchor)) return "last_tx";
    if (!read_field(json, "data_root", HASH_LEN, &h->root)) return "data_root";
    if (!read_amount(json, "quantity", &h->quantity)) return "quantity";
    if (!read_amount(json, "reward", &h->reward)) return "reward";
    if (!read_amount(json, "denomination", &h->denomination)) return "denomination";
    if (size && !arweave_parse_size(size, &h->size)) return "data_size";
    if (h->format == ARWEAVE_FORMAT_2) return h->size && h->root.len != HASH_LEN ? "data_root" : NULL;
    size_t data_len = arweave_member(json, "data").len;
    if (data_len) h->size = data_len * 3 / 4;
    /* Format 1 signs its fields without their lengths, so the start of the data could be passed off as a
     * target. */
    return h->target.len && (h->target.len != HASH_LEN || !h->quantity) ? "target" : NULL;
}

int arweave_header_from_json(struct arweave_header *header, const json_t *json, struct dsdn_error *error)
{
    const char *invalid = read_transaction(header, json);
    int rc = arweave_tags_from_json(&header->tags, json_object_get(json, "tags"), true, error);
    if (!arweave_tags_fit_transaction(&header->tags)) invalid = "tags";
    return invalid
               ? dsdn_fail(error, DSDN_E_MALFORMED, "the transaction has an invalid field \"%s\"", invalid)
               : rc;
}

json_t *arweave_header_to_json(const struct arweave_header *header, struct dsdn_view data)
{
    char id[ARWEAVE_ID_CAP], quantity[ARWEAVE_AMOUNT_CAP], reward[ARWEAVE_AMOUNT_CAP],
        size[ARWEAVE_AMOUNT_CAP];
    arweave_id_of(arweave_field_view(&header->signature), id);
    /* clang-format off */
    return json_pack("{si ss so so so so ss so ss so ss so}",
                     "format", ARWEAVE_FORMAT_2,
                     "id", id,
                     "last_tx", arweave_encode(arweave_field_view(&header->anchor)),
                     "owner", arweave_encode(arweave_field_view(&header->owner)),
                     "tags", arweave_tags_to_json(&header->tags),
                     "target", arweave_encode(arweave_field_view(&header->target)),
                     "quantity", arweave_format_winston(header->quantity, quantity),
                     "data", arweave_encode(data),
                     "data_size", arweave_format_winston(header->size, size),
                     "data_root", arweave_encode(arweave_field_view(&header->root)),
                     "reward", arweave_format_winston(header->reward, reward),
                     "signature", arweave_encode(arweave_field_view(&header->signature)));
    /* clang-format on */
}

int arweave_header_from_graphql(struct arweave_header *header, const json_t *json, struct dsdn_error *error)
{
    header->format = ARWEAVE_ITEM;
    read_field(json, "signature", ARWEAVE_RSA_LEN, &header->signature);
    read_field(json_object_get(json, "owner"), "key", ARWEAVE_RSA_LEN, &header->owner);
    read_field(json, "recipient", HASH_LEN, &header->target);
    read_field(json, "anchor", HASH_LEN, &header->anchor);
    if (!arweave_parse_size(json_object_get(json_object_get(json, "data"), "size"), &header->size))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the data item has an invalid size");
    int rc = arweave_tags_from_json(&header->tags, json_object_get(json, "tags"), false, error);
    return rc ? rc : arweave_tags_to_avro(&header->tags, &header->avro, error);
}

/* ---- the binary form of an item ---- */

static bool take(struct dsdn_view *rest, size_t len, struct arweave_field *field)
{
    if (len > rest->len) return false;
    memcpy(field->bytes, rest->bytes, field->len = len);
    *rest = (struct dsdn_view){rest->bytes + len, rest->len - len};
    return true;
}

static bool take_optional(struct dsdn_view *rest, struct arweave_field *field)
{
    return take(rest, 1, field) && field->bytes[0] <= 1 && take(rest, field->bytes[0] ? HASH_LEN : 0, field);
}

int arweave_header_from_item(struct arweave_header *header, struct dsdn_view bytes, uint64_t item_len,
                             struct dsdn_error *error)
{
    struct arweave_field number, tag_cnt, tags_len;
    struct dsdn_view rest = bytes;
    unsigned type = take(&rest, 2, &number) ? dsdn_load16(number.bytes) : 0;
    bool is_rsa = type == ARWEAVE_RSA;
    header->format = ARWEAVE_ITEM;
    if (!is_rsa && type != ARWEAVE_ED25519 && type != ARWEAVE_SOLANA)
        return dsdn_fail(error, DSDN_E_FORMAT, "the data item has the unsupported signature type %u", type);
    if (bytes.len > item_len ||
        !take(&rest, is_rsa ? ARWEAVE_RSA_LEN : ED25519_SIGNATURE_LEN, &header->signature) ||
        !take(&rest, is_rsa ? ARWEAVE_RSA_LEN : ED25519_KEY_LEN, &header->owner) ||
        !take_optional(&rest, &header->target) || !take_optional(&rest, &header->anchor) ||
        !take(&rest, 8, &tag_cnt) || !take(&rest, 8, &tags_len) || dsdn_load64(tags_len.bytes) > rest.len)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the header of the data item is malformed");
    const struct dsdn_view avro = {rest.bytes, (size_t)dsdn_load64(tags_len.bytes)};
    header->size = item_len - (bytes.len - rest.len) - avro.len;
    int rc = arweave_tags_from_avro(&header->tags, avro, error);
    return rc || !avro.len ? rc : dsdn_buffer_add(&header->avro, avro.bytes, avro.len, error);
}
