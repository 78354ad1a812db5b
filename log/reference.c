#include "log/reference.h"

#include "log/external_key.h"
#include "log/hash.h"
#include "log/typed.h"

#include <assert.h>
#include <string.h>

/* `text` is valid UTF-8, in which U+0080 to U+009F are 0xC2 and then that number. */
static bool has_control_character(struct dsdn_view text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.bytes[i] < 0x20 || text.bytes[i] == 0x7F ||
            (text.bytes[i] == 0xC2 && text.bytes[i + 1] < 0xA0))
            return true;
    return false;
}

int dsdn_reference_trim(const char *text, size_t len, struct dsdn_view *trimmed, struct dsdn_error *error)
{
    dsdn_typed_value(&text, &len);
    *trimmed = (struct dsdn_view){(const uint8_t *)text, len};
    if (!len) return dsdn_fail(error, DSDN_E_USAGE, "the reference is empty");
    if (!dsdn_utf8_valid(trimmed->bytes, len))
        return dsdn_fail(error, DSDN_E_USAGE, "the reference is not valid UTF-8");
    if (has_control_character(*trimmed))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the reference contains a control character, such as a line break or a tab");
    return DSDN_OK;
}

int dsdn_reference_secret(const struct dsdn_sign_key *key, const uint8_t genesis[32], uint8_t secret[64],
                          struct dsdn_error *error)
{
    uint8_t message[32], again[64];
    dsdn_tagged("dsdn/refkey/1", genesis, 32, message);
    int rc = dsdn_sign_message(key, message, sizeof message, secret, error);
    if (rc || !key->signer) return rc;
    rc = dsdn_sign_message(key, message, sizeof message, again, error);
    if (!rc && memcmp(secret, again, sizeof again) != 0)
        rc = dsdn_fail(error, DSDN_E_SIGNATURE,
                       "this key cannot use references: its signer gave two different signatures of one "
                       "message, so a repeated reference would not be recognised");
    explicit_bzero(again, sizeof again);
    if (rc) explicit_bzero(secret, sizeof again);
    return rc;
}

void dsdn_reference_hash(const uint8_t secret[64], struct dsdn_view trimmed, uint8_t hash[32])
{
    struct dsdn_sha256 sha;
    dsdn_tag_init(&sha, "dsdn/ref/1");
    dsdn_sha256_update(&sha, secret, DSDN_SIGNATURE_LEN);
    dsdn_sha256_update(&sha, trimmed.bytes, trimmed.len);
    dsdn_sha256_final(&sha, hash);
    explicit_bzero(&sha, sizeof sha);
}

int dsdn_reference_from_text(const struct dsdn_sign_key *key, const uint8_t genesis[32], const char *text,
                             uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_view trimmed;
    uint8_t secret[DSDN_SIGNATURE_LEN];
    int rc = dsdn_reference_trim(text, strlen(text), &trimmed, error);
    if (!rc) rc = dsdn_reference_secret(key, genesis, secret, error);
    if (!rc) dsdn_reference_hash(secret, trimmed, hash);
    explicit_bzero(secret, sizeof secret);
    return rc;
}

int dsdn_reference_append(struct dsdn_batch_builder *b, const uint8_t hash[32], struct dsdn_error *error)
{
    return dsdn_batch_builder_event(b, DSDN_TYPE_REFERENCE, DSDN_REFERENCE_VERSION, hash, DSDN_REFERENCE_LEN,
                                    error);
}

const uint8_t *dsdn_reference_find(const struct dsdn_bundle *bundle)
{
    const uint8_t *p = bundle->events, *end = p + bundle->events_len;
    struct dsdn_frame last = {};
    struct dsdn_error ignored;
    while (p < end)
        if (dsdn_frame_next(bundle->events, &p, end, &last, &ignored)) return NULL;
    bool found = last.type == DSDN_TYPE_REFERENCE && last.version == DSDN_REFERENCE_VERSION &&
                 last.len == DSDN_REFERENCE_LEN;
    return found ? last.payload : NULL;
}

void dsdn_reference_digest(struct dsdn_view frames, uint8_t digest[DSDN_REFERENCE_DIGEST_LEN])
{
    uint8_t whole[DSDN_HASH_LEN];
    dsdn_tagged("dsdn/refevents/1", frames.bytes, frames.len, whole);
    memcpy(digest, whole, DSDN_REFERENCE_DIGEST_LEN);
}

struct dsdn_view dsdn_reference_frames(const struct dsdn_bundle *bundle, uint16_t offer_type)
{
    assert(bundle->events_len >= DSDN_REFERENCE_FRAME_LEN);
    const uint8_t *start = bundle->events, *p = start;
    const uint8_t *end = start + bundle->events_len - DSDN_REFERENCE_FRAME_LEN;
    struct dsdn_frame first;
    struct dsdn_error ignored;
    if (offer_type && p < end && !dsdn_frame_next(start, &p, end, &first, &ignored) &&
        first.type == offer_type)
        start = p;
    return (struct dsdn_view){start, (size_t)(end - start)};
}
