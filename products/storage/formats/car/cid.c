#include "products/storage/formats/car/cid.h"

#include "log/hash.h"
#include "log/text/base32.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

enum { IDENTITY = 0, SHA2_256 = 0x12, BLAKE2B = 0xb200, BLAKE2B_256 = BLAKE2B + 32, BLAKE2S = 0xb240, V0_LEN = 34, V0_TEXT_LEN = 46 };

_Static_assert(1 + BASE32_LEN(CID_MAX) < CID_TEXT_CAP, "the text of any CID fits");

size_t cid_varint_get(struct dsdn_view bytes, uint64_t *value)
{
    *value = 0;
    for (size_t i = 0; i < bytes.len && i < CID_VARINT_MAX; i++) {
        *value |= (uint64_t)(bytes.bytes[i] & 0x7f) << 7 * i;
        if (bytes.bytes[i] < 0x80) return i && !bytes.bytes[i] ? 0 : i + 1;
    }
    return 0;
}

size_t cid_varint_put(uint64_t value, uint8_t out[CID_VARINT_MAX])
{
    size_t len = 0;
    for (; value >= 0x80; value >>= 7) out[len++] = (uint8_t)(value | 0x80);
    out[len] = (uint8_t)value;
    return len + 1;
}

int cid_parse(struct dsdn_view bytes, struct cid *cid, struct dsdn_error *error)
{
    enum { VERSION, CODEC, HASH, DIGEST_LEN, FIELDS };
    uint64_t fields[FIELDS] = {1};
    size_t at = 0;
    bool v0 = bytes.len >= 2 && bytes.bytes[0] == SHA2_256 && bytes.bytes[1] == 32;
    for (int i = v0 ? HASH : VERSION; i < FIELDS; i++) {
        size_t len = at < bytes.len ? cid_varint_get((struct dsdn_view){bytes.bytes + at, bytes.len - at}, &fields[i]) : 0;
        if (!len || fields[VERSION] != 1) return dsdn_fail(error, DSDN_E_MALFORMED, "a CID is not one of version 0 or 1");
        at += len;
    }
    if (fields[DIGEST_LEN] > bytes.len - at) return dsdn_fail(error, DSDN_E_MALFORMED, "the digest of a CID is cut off");
    size_t len = at + (size_t)fields[DIGEST_LEN];
    if (len > CID_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "a CID has %zu bytes; the limit is %d", len, CID_MAX);
    *cid = (struct cid){{bytes.bytes, len}, {bytes.bytes + at, len - at}, fields[HASH]};
    return DSDN_OK;
}

/* The first two bytes are fixed, and so is the number of digits. */
static void write_base58(const uint8_t bytes[V0_LEN], char *out)
{
    uint8_t number[V0_LEN];
    memcpy(number, bytes, V0_LEN);
    out[V0_TEXT_LEN] = 0;
    for (int digit = V0_TEXT_LEN; digit--;) {
        unsigned rest = 0;
        for (int i = 0; i < V0_LEN; i++) {
            rest = rest << 8 | number[i];
            number[i] = (uint8_t)(rest / 58);
            rest %= 58;
        }
        out[digit] = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"[rest];
    }
}

void cid_text(const struct cid *cid, char out[CID_TEXT_CAP])
{
    if (cid->bytes.bytes[0] == SHA2_256) {
        write_base58(cid->bytes.bytes, out);
        return;
    }
    *out = 'b';
    base32_encode(cid->bytes.bytes, cid->bytes.len, out + 1);
}

static void name_hash(uint64_t code, char *out, size_t cap)
{
    static const char *const names[] = {[0x11] = "sha1",     [0x12] = "sha2-256",       [0x13] = "sha2-512",     [0x14] = "sha3-512",
                                        [0x15] = "sha3-384", [0x16] = "sha3-256",       [0x17] = "sha3-224",     [0x1b] = "keccak-256",
                                        [0x1e] = "blake3",   [0x22] = "murmur3-x64-64", [0x56] = "dbl-sha2-256", [0xd5] = "md5"};
    if (code < sizeof names / sizeof *names && names[code])
        (void)snprintf(out, cap, "%s", names[code]);
    else if (code > BLAKE2B && code <= BLAKE2S + 32)
        (void)snprintf(out, cap, "blake2%c-%" PRIu64, code > BLAKE2S ? 's' : 'b', 8 * (code - (code > BLAKE2S ? BLAKE2S : BLAKE2B)));
    else
        (void)snprintf(out, cap, "multihash 0x%" PRIx64, code);
}

int cid_check(const struct cid *cid, struct dsdn_view block, struct dsdn_error *error)
{
    uint8_t hash[32];
    char text[CID_TEXT_CAP], name[32];
    struct dsdn_view digest = cid->hash == IDENTITY ? block : (struct dsdn_view){hash, sizeof hash};
    bool known = cid->hash == IDENTITY || (cid->digest.len == sizeof hash && (cid->hash == SHA2_256 || cid->hash == BLAKE2B_256));
    if (cid->hash == SHA2_256) dsdn_sha256(block.bytes, block.len, hash);
    if (cid->hash == BLAKE2B_256) (void)crypto_generichash_blake2b(hash, sizeof hash, block.bytes, block.len, NULL, 0);
    if (known && digest.len == cid->digest.len && (!digest.len || !memcmp(digest.bytes, cid->digest.bytes, digest.len))) return DSDN_OK;
    cid_text(cid, text);
    if (known) return dsdn_fail(error, DSDN_E_CHECKSUM, "block %.120s does not match its CID", text);
    name_hash(cid->hash, name, sizeof name);
    return dsdn_fail(error, DSDN_E_FORMAT, "block %.120s uses %s with a digest of %zu bytes; only sha2-256, blake2b-256 and identity can be checked",
                     text, name, cid->digest.len);
}
