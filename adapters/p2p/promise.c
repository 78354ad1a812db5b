#include "adapters/p2p/promise.h"

#include "log/hash.h"

static uint32_t piece_count(uint32_t body_len)
{
    return (body_len + PROMISE_PIECE - 1) / PROMISE_PIECE;
}

/* All but the signature itself is signed, so a relay cannot make a second promise out of one. */
static void message_of(const uint8_t *bytes, size_t len, uint8_t out[32])
{
    struct dsdn_sha256 s;
    dsdn_tag_init(&s, "dsdn/promise/1");
    dsdn_sha256_update(&s, bytes, PROMISE_AT_SIGNATURE);
    dsdn_sha256_update(&s, bytes + PROMISE_AT_HASHES, len - PROMISE_AT_HASHES);
    dsdn_sha256_final(&s, out);
}

int promise_decode(struct dsdn_view bytes, struct promise *out, struct dsdn_error *error)
{
    if (bytes.len < PROMISE_AT_HASHES) return dsdn_fail(error, DSDN_E_TRUNCATED, "a promise of %zu bytes is too short", bytes.len);
    int rc = dsdn_header_decode(bytes.bytes, bytes.len, &out->header, error);
    if (rc) return rc;
    if (dsdn_batch_takeover(bytes.bytes)) return dsdn_fail(error, DSDN_E_MALFORMED, "a takeover batch cannot be promised");
    out->bytes = bytes;
    out->signer = bytes.bytes + PROMISE_AT_SIGNER;
    out->hashes = bytes.bytes + PROMISE_AT_HASHES;
    out->piece_cnt = piece_count(out->header.body_len);
    bool by_member = !dsdn_equal32(out->signer, out->header.publisher);
    size_t len = PROMISE_AT_HASHES + 32 * (size_t)out->piece_cnt + (by_member ? 64 : 0);
    if (bytes.len != len) return dsdn_fail(error, DSDN_E_MALFORMED, "a promise has %zu bytes, but its header requires %zu", bytes.len, len);
    out->group_signature = by_member ? bytes.bytes + len - 64 : NULL;
    dsdn_batch_hash(bytes.bytes, out->hash);
    return DSDN_OK;
}

bool promise_is_signed(const struct promise *p)
{
    uint8_t message[32];
    message_of(p->bytes.bytes, p->bytes.len, message);
    if (!dsdn_verify(NULL, p->signer, message, p->bytes.bytes + PROMISE_AT_SIGNATURE)) return false;
    if (!p->group_signature) return true;
    dsdn_batch_message(p->bytes.bytes, message);
    return dsdn_verify(NULL, p->header.publisher, message, p->group_signature);
}

bool promise_fits_body(const struct promise *p, struct dsdn_view body)
{
    uint8_t hash[32];
    if (body.len != p->header.body_len) return false;
    dsdn_body_hash(body.len ? body.bytes : (const uint8_t *)"", body.len, hash);
    if (!dsdn_equal32(hash, p->header.body_hash)) return false;
    if (!body.len) return true;
    const uint8_t *at = body.bytes, *end = at + body.len;
    struct dsdn_bundle bundle;
    for (uint32_t i = 0; i < p->header.bundle_count; i++)
        if (dsdn_bundle_next(body.bytes, &at, end, &bundle, NULL)) return false;
    return at == end;
}

size_t promise_make(const struct dsdn_batch *batch, const struct dsdn_sign_key *key, uint8_t out[PROMISE_MAX])
{
    uint8_t message[32];
    size_t len = PROMISE_AT_HASHES;
    memcpy(out, batch->bytes, DSDN_HEADER_LEN);
    memcpy(out + PROMISE_AT_SIGNER, key->public_key, 32);
    for (size_t at = 0; at < batch->header.body_len; at += PROMISE_PIECE, len += 32) {
        size_t left = batch->header.body_len - at;
        dsdn_sha256(batch->body + at, left < PROMISE_PIECE ? left : PROMISE_PIECE, out + len);
    }
    if (!dsdn_equal32(key->public_key, batch->header.publisher)) {
        memcpy(out + len, batch->signature, 64);
        len += 64;
    }
    message_of(out, len, message);
    dsdn_sign(key, message, out + PROMISE_AT_SIGNATURE);
    return len;
}
