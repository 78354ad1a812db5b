#define OPENSSL_SUPPRESS_DEPRECATED /* unlike EVP, SHA384_Init allocates nothing and cannot fail */
#include "products/storage/formats/arweave/signature.h"

#include <inttypes.h>
#include <sodium.h>

/* ---- deep hashes: SHA-384 over nested lists of byte strings ---- */

struct deep {
    uint8_t bytes[SHA384_DIGEST_LENGTH];
};

static struct deep hash(const void *bytes, size_t len)
{
    struct deep result;
    SHA512_CTX sha;
    SHA384_Init(&sha);
    SHA384_Update(&sha, bytes, len);
    SHA384_Final(result.bytes, &sha);
    return result;
}

static struct deep label(const char *kind, uint64_t len)
{
    char text[32];
    return hash(text, (size_t)snprintf(text, sizeof text, "%s%" PRIu64, kind, len));
}

static struct deep chain(struct deep first, struct deep second)
{
    const struct deep both[] = {first, second};
    return hash(both, sizeof both);
}

static struct deep blob(struct dsdn_view bytes)
{
    return chain(label("blob", bytes.len), hash(bytes.bytes, bytes.len));
}

static struct deep field(const struct arweave_field *f)
{
    return blob(arweave_field_view(f));
}

static struct deep number(arweave_winston value)
{
    char digits[ARWEAVE_AMOUNT_CAP];
    return blob(arweave_view(arweave_format_winston(value, digits)));
}

static struct deep list(const struct deep *items, size_t cnt)
{
    struct deep result = label("list", cnt);
    for (size_t i = 0; i < cnt; i++) result = chain(result, items[i]);
    return result;
}

static struct deep tag_list(const struct dsdn_buffer *tags)
{
    struct deep result = label("list", arweave_tags_count(tags));
    struct arweave_tag tag;
    for (struct dsdn_view rest = arweave_tags_view(tags); arweave_tags_next(&rest, &tag);)
        result = chain(result, list((struct deep[]){blob(tag.name), blob(tag.value)}, 2));
    return result;
}

/* ---- the signed messages ---- */

static struct deep format_2_message(const struct arweave_header *h)
{
    const struct deep items[] = {number(h->denomination), number(ARWEAVE_FORMAT_2), field(&h->owner),
                                 field(&h->target),       number(h->quantity),      number(h->reward),
                                 field(&h->anchor),       tag_list(&h->tags),       number(h->size),
                                 field(&h->root)};
    size_t skipped = !h->denomination;
    return list(items + skipped, sizeof items / sizeof *items - skipped);
}

static struct deep denominated_format_1_message(const struct arweave_header *h, struct deep data)
{
    const struct deep items[] = {
        number(h->denomination), field(&h->owner),  field(&h->target), data,
        number(h->quantity),     number(h->reward), field(&h->anchor), tag_list(&h->tags)};
    return list(items, sizeof items / sizeof *items);
}

static struct deep item_message(const struct arweave_header *h, enum arweave_signature_type type,
                                struct deep data)
{
    const struct deep items[] = {blob(arweave_view("dataitem")),
                                 number(1),
                                 number(type),
                                 field(&h->owner),
                                 field(&h->target),
                                 field(&h->anchor),
                                 blob(arweave_tags_view(&h->avro)),
                                 data};
    return list(items, sizeof items / sizeof *items);
}

static bool is_concatenated(const struct arweave_header *h)
{
    return h->format == ARWEAVE_FORMAT_1 && !h->denomination;
}

static void append(struct arweave_verifier *v, struct dsdn_view bytes)
{
    dsdn_sha256_update(&v->message, bytes.bytes, bytes.len);
}

static void append_fields_after_data(struct arweave_verifier *v)
{
    char digits[ARWEAVE_AMOUNT_CAP];
    struct arweave_tag tag;
    append(v, arweave_view(arweave_format_winston(v->header->quantity, digits)));
    append(v, arweave_view(arweave_format_winston(v->header->reward, digits)));
    append(v, arweave_field_view(&v->header->anchor));
    for (struct dsdn_view rest = arweave_tags_view(&v->header->tags); arweave_tags_next(&rest, &tag);) {
        append(v, tag.name);
        append(v, tag.value);
    }
}

/* ---- signing and verifying ---- */

bool arweave_has_id(const struct arweave_header *header, const char *id)
{
    char own[ARWEAVE_ID_CAP];
    arweave_id_of(arweave_field_view(&header->signature), own);
    return strcmp(own, id) == 0;
}

static bool is_ed25519(const struct arweave_header *h)
{
    return h->format == ARWEAVE_ITEM && h->signature.len == crypto_sign_BYTES &&
           h->owner.len == crypto_sign_PUBLICKEYBYTES;
}

bool arweave_signs_lengths(const struct arweave_header *header)
{
    return !is_concatenated(header);
}

bool arweave_is_verifiable(const struct arweave_header *header)
{
    enum { ECDSA_LEN = 65 };
    return header->signature.len > ECDSA_LEN || is_ed25519(header);
}

int arweave_sign(struct arweave_header *header, const struct arweave_wallet *wallet, struct dsdn_error *error)
{
    char id[ARWEAVE_ID_CAP];
    uint8_t digest[32];
    header->owner.len = header->signature.len = ARWEAVE_RSA_LEN;
    memcpy(header->owner.bytes, wallet->modulus, ARWEAVE_RSA_LEN);
    const struct deep message = format_2_message(header);
    dsdn_sha256(message.bytes, sizeof message.bytes, digest);
    do {
        if (!arweave_wallet_sign(wallet, digest, header->signature.bytes))
            return dsdn_fail(error, DSDN_E_SIGNATURE, "cannot sign with the Arweave wallet");
        arweave_id_of(arweave_field_view(&header->signature), id);
    } while (*id == '-'); /* commands would take it for an option; the salt is random */
    return DSDN_OK;
}

void arweave_verifier_begin(struct arweave_verifier *v, const struct arweave_header *header)
{
    v->header = header;
    SHA384_Init(&v->data);
    dsdn_sha256_init(&v->message);
    if (!is_concatenated(header)) return;
    append(v, arweave_field_view(&header->owner));
    append(v, arweave_field_view(&header->target));
}

void arweave_verifier_add(struct arweave_verifier *v, struct dsdn_view data)
{
    if (is_concatenated(v->header))
        append(v, data);
    else
        SHA384_Update(&v->data, data.bytes, data.len);
}

/* An index does not tell the two types apart.  Solana wallets sign the message in hex digits. */
static bool is_valid_ed25519(const struct arweave_header *h, struct deep data)
{
    const struct deep plain = item_message(h, ARWEAVE_ED25519, data),
                      solana = item_message(h, ARWEAVE_SOLANA, data);
    char hex[2 * sizeof solana.bytes + 1];
    dsdn_hex_encode(solana.bytes, sizeof solana.bytes, hex);
    return crypto_sign_verify_detached(h->signature.bytes, plain.bytes, sizeof plain.bytes, h->owner.bytes) ==
               0 ||
           crypto_sign_verify_detached(h->signature.bytes, (const uint8_t *)hex, sizeof hex - 1,
                                       h->owner.bytes) == 0;
}

static struct deep rsa_message(const struct arweave_header *h, struct deep data)
{
    if (h->format == ARWEAVE_ITEM) return item_message(h, ARWEAVE_RSA, data);
    return h->format == ARWEAVE_FORMAT_2 ? format_2_message(h) : denominated_format_1_message(h, data);
}

bool arweave_verifier_end(struct arweave_verifier *v)
{
    const struct arweave_header *h = v->header;
    struct deep data;
    uint8_t digest[32];
    SHA384_Final(data.bytes, &v->data);
    data = chain(label("blob", h->size), data);
    if (is_ed25519(h)) return is_valid_ed25519(h, data);
    if (is_concatenated(h)) {
        append_fields_after_data(v);
    } else {
        const struct deep message = rsa_message(h, data);
        append(v, (struct dsdn_view){message.bytes, sizeof message.bytes});
    }
    dsdn_sha256_final(&v->message, digest);
    return arweave_rsa_verify(arweave_field_view(&h->owner), digest, arweave_field_view(&h->signature));
}
