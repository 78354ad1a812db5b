/* What replaces OpenSSL, libsodium, libjansson, libzstd and iconv in the browser verifier gives the same results as they do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/hash.h"
#include "tests/support/scale.h"
#include "products/audit/browser/pages.c" /* NOLINT(bugprone-suspicious-include) */
#include "products/audit/browser/portable/crc32c.h"
#include "products/audit/browser/portable/crypto.h"
#include "products/audit/browser/portable/iconv.h"
#include "products/audit/browser/portable/json.h"
#include "products/audit/browser/portable/unzstd.h"

#include <iconv.h>
#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <zstd.h>

static void test_hashes(void **state)
{
    (void)state;
    uint8_t message[400], want[64], got[64];
    randombytes_buf(message, sizeof message);
    for (size_t len = 0; len <= sizeof message; len++) {
        size_t cut = randombytes_uniform((uint32_t)len + 1);
        assert_int_equal(portable_crc32c(portable_crc32c(0, message, cut), message + cut, len - cut), dsdn_crc32c(0, message, len));
        struct portable_sha256 narrow;
        portable_sha256_init(&narrow);
        portable_sha256_update(&narrow, message, cut);
        portable_sha256_update(&narrow, message + cut, len - cut);
        portable_sha256_final(&narrow, got);
        crypto_hash_sha256(want, message, len);
        assert_memory_equal(got, want, 32);

        struct portable_sha512 wide;
        portable_sha512_init(&wide);
        portable_sha512_update(&wide, message, cut);
        portable_sha512_update(&wide, message + cut, len - cut);
        portable_sha512_final(&wide, got);
        crypto_hash_sha512(want, message, len);
        assert_memory_equal(got, want, 64);
    }
}

/* Runs of zeros and of ones reach the carries that random bytes miss. */
static void draw_number(uint8_t *out, size_t len)
{
    randombytes_buf(out, len);
    for (uint32_t runs = randombytes_uniform(4); runs--;) {
        size_t from = randombytes_uniform((uint32_t)len);
        memset(out + from, randombytes_uniform(2) ? 0xff : 0, 1 + randombytes_uniform((uint32_t)(len - from)));
    }
}

static void test_cipher(void **state)
{
    (void)state;
    uint8_t key[32], nonce[24], tag[16], extra[48], plain[700], sealed[sizeof plain], got[sizeof plain];
    for (size_t round = 0; round < 20000; round++) {
        const size_t len = round % (sizeof plain + 1), extra_len = round % (sizeof extra + 1);
        randombytes_buf(key, sizeof key);
        randombytes_buf(nonce, sizeof nonce);
        draw_number(extra, sizeof extra);
        draw_number(plain, sizeof plain);
        crypto_aead_xchacha20poly1305_ietf_encrypt_detached(sealed, tag, NULL, plain, len, extra, extra_len, NULL,
                                                            nonce, key);
        assert_true(portable_aead_open(got, sealed, len, tag, extra, extra_len, nonce, key));
        assert_memory_equal(got, plain, len);

        tag[round / 8 % sizeof tag] ^= (uint8_t)(1 << round % 8);
        assert_false(portable_aead_open(got, sealed, len, tag, extra, extra_len, nonce, key));
    }
}

static void draw_scalar(uint8_t out[32])
{
    uint8_t wide[64] = {(uint8_t)randombytes_uniform(3)};
    if (randombytes_uniform(4)) draw_number(wide, 64);
    crypto_core_ed25519_scalar_reduce(out, wide);
    if (randombytes_uniform(2)) crypto_core_ed25519_scalar_negate(out, out);
}

static void test_scalars(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2000; i += (unsigned)test_stride()) {
        uint8_t wide[64], a[32], b[32], want[32], got[32];
        draw_number(wide, 64);
        draw_scalar(a);
        draw_scalar(b);
#define SAME(operation, ...)                                                                                 \
    (void)crypto_core_ed25519_scalar_##operation(want, __VA_ARGS__);                                         \
    (void)portable_scalar_##operation(got, __VA_ARGS__);                                                     \
    assert_memory_equal(got, want, 32)
        SAME(reduce, wide);
        SAME(add, a, b);
        SAME(sub, a, b);
        SAME(mul, a, b);
        SAME(mul, wide, b);
        SAME(negate, a);
        SAME(negate, wide);
        if (i % 200) continue;
        SAME(invert, a);
    }
    uint8_t zero[32] = {0};
    assert_int_equal(portable_scalar_invert(zero, zero), -1);
}

static void test_base64(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 3000; i++) {
        uint8_t bytes[34], want[32], got[32];
        char text[48], own[48];
        size_t len = i % 35, want_len;
        randombytes_buf(bytes, len);
        sodium_bin2base64(text, sizeof text, bytes, len, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
        portable_base64_encode(own, bytes, len);
        assert_string_equal(own, text);

        len = strlen(text);
        if (len && i % 3 == 1) text[randombytes_uniform(2) ? len - 1 : 0] = (char)(1 + randombytes_uniform(127));
        if (len && i % 3 == 2) len--;
        if (sodium_base642bin(want, sizeof want, text, len, NULL, &want_len, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING))
            want_len = SIZE_MAX;
        assert_int_equal(portable_base64_decode(got, sizeof got, text, len), want_len);
        if (want_len != SIZE_MAX) assert_memory_equal(got, want, want_len);
    }
}

/* A mixture of noise from alphabets of many sizes, runs, and repetitions from near and far. */
static void draw_content(uint8_t *out, size_t len)
{
    unsigned alphabet = 1u << randombytes_uniform(9), longest = 4u << randombytes_uniform(14);
    randombytes_buf(out, len);
    for (size_t at = 0; at < len;) {
        uint32_t kind = randombytes_uniform(3), distance = 1 + randombytes_uniform(randombytes_uniform(2) ? 4 : (uint32_t)at + 1);
        for (uint32_t n = 1 + randombytes_uniform(longest); n-- && at < len; at++)
            out[at] = kind && distance <= at ? out[at - distance] : (uint8_t)(out[at] * out[at] / 256u % alphabet);
    }
}

enum { CONTENT_MAX = 300000 };
static uint8_t content[CONTENT_MAX], frame[ZSTD_COMPRESSBOUND(CONTENT_MAX)], decoded[CONTENT_MAX], reference[CONTENT_MAX];

static size_t draw_frame(size_t len)
{
    static const int levels[] = {-5, 1, 3, 9, 16};
    ZSTD_CCtx *encoder = ZSTD_createCCtx();
    draw_content(content, len);
    ZSTD_CCtx_setParameter(encoder, ZSTD_c_compressionLevel, levels[randombytes_uniform(len > 50000 ? 4 : 5)]);
    ZSTD_CCtx_setParameter(encoder, ZSTD_c_checksumFlag, (int)randombytes_uniform(2));
    ZSTD_CCtx_setParameter(encoder, ZSTD_c_contentSizeFlag, randombytes_uniform(4) > 0);
    if (!randombytes_uniform(3)) ZSTD_CCtx_setParameter(encoder, ZSTD_c_windowLog, 10); /* many blocks, which reuse tables */
    size_t frame_len = ZSTD_compress2(encoder, frame, sizeof frame, content, len);
    ZSTD_freeCCtx(encoder);
    assert_false(ZSTD_isError(frame_len));
    return frame_len;
}

static void test_frames_of_libzstd(void **state)
{
    (void)state;
    struct unzstd *decoder = unzstd_new();
    for (unsigned i = 0; i < 300; i += (unsigned)test_stride()) {
        size_t len = i % 20 ? randombytes_uniform(4u << i % 14) : CONTENT_MAX, frame_len = draw_frame(len);
        assert_int_equal(unzstd_frame_len(frame, sizeof frame), frame_len);
        assert_int_equal(unzstd_content_len(frame, frame_len), ZSTD_getFrameContentSize(frame, frame_len));
        assert_int_equal(unzstd(decoder, decoded, len, frame, frame_len), len);
        assert_true(memcmp(decoded, content, len) == 0);
        assert_int_equal(unzstd(decoder, decoded, len, frame, frame_len - 1), UNZSTD_INVALID);
        if (len) assert_int_equal(unzstd(decoder, decoded, len - 1, frame, frame_len), UNZSTD_INVALID);
    }
    free(decoder);
}

static void test_damaged_frames(void **state)
{
    (void)state;
    struct unzstd *decoder = unzstd_new();
    unsigned accepted = 0, refused = 0;
    for (unsigned i = 0; i < 60; i += (unsigned)test_stride()) {
        size_t frame_len = draw_frame(randombytes_uniform(3000));
        for (unsigned k = 0; k < 100; k++) {
            uint32_t bit = randombytes_uniform(8 * (uint32_t)frame_len);
            frame[bit / 8] ^= (uint8_t)(1u << bit % 8);
            size_t len = unzstd(decoder, decoded, CONTENT_MAX, frame, frame_len);
            if (len == UNZSTD_INVALID) {
                refused++;
            } else {
                accepted++;
                assert_int_equal(ZSTD_decompress(reference, CONTENT_MAX, frame, frame_len), len);
                assert_true(memcmp(decoded, reference, len) == 0);
            }
            frame[bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
    }
    assert_true(accepted && refused);
    free(decoder);
}

/* Decodes a frame that is given in hex, without its magic number.  What is accepted must agree with libzstd.
 */
static size_t decode_hex(struct unzstd *decoder, const char *hex, size_t cap)
{
    size_t frame_len = 0;
    dsdn_store32(frame, UNZSTD_MAGIC);
    assert_int_equal(sodium_hex2bin(frame + 4, sizeof frame - 4, hex, strlen(hex), " ", &frame_len, NULL), 0);
    size_t len = unzstd(decoder, decoded, cap, frame, 4 + frame_len);
    if (len == UNZSTD_INVALID) return len;
    assert_int_equal(ZSTD_decompress(reference, CONTENT_MAX, frame, 4 + frame_len), len);
    assert_true(memcmp(decoded, reference, len) == 0);
    return len;
}

/* After RFC 8878.  The header 0000 means a window of 1 KiB.  Sequences of mode 54 have one code each for the
 * length of the literals, the offset and the length of the match.  All frames share a decoder, which must
 * forget their tables. */
static void test_frames_at_the_limits(void **state)
{
    static const struct {
        const char *name, *hex;
        size_t len;
    } rows[] = {
        {"empty", "0000 010000", 0},
        {"reserved flag", "0800 010000", UNZSTD_INVALID},
        {"dictionary of one byte", "0100 010000", UNZSTD_INVALID},
        {"dictionary of two bytes", "0200 010000", UNZSTD_INVALID},
        {"window of 1 GiB", "00a0 010000", 0},
        {"window of 2 GiB", "00a8 010000", UNZSTD_INVALID},
        {"size in eight bytes", "c000 0100000000000000 090000 61", 1},
        {"less than the size", "8000 02000000 090000 61", UNZSTD_INVALID},
        {"more than the size", "8000 00000000 090000 61", UNZSTD_INVALID},
        {"byte after the end", "0000 010000 00", UNZSTD_INVALID},
        {"no last block", "0000 000000", UNZSTD_INVALID},
        {"reserved block type", "0000 070000", UNZSTD_INVALID},
        {"run of a window", "0000 032000 61", 1024},
        {"run above a window", "0000 0b2000 61", UNZSTD_INVALID},
        {"run of a window with a mantissa", "0001 032400 61", 1152},
        {"run of 128 KiB", "0040 030010 61", 131072},
        {"run above 128 KiB", "0040 0b0010 61", UNZSTD_INVALID},
        {"literals of a window", "0000 250000 054061 00", 1024},
        {"literals above a window", "0000 250000 154061 00", UNZSTD_INVALID},
        {"literals above 128 KiB", "0040 2d0000 fdffff61 00", UNZSTD_INVALID},
        {"byte after no sequences", "0000 250000 0861 00 00", UNZSTD_INVALID},
        {"no sequences in two bytes", "0000 250000 0861 8000", UNZSTD_INVALID},
        {"match from the start", "0000 450000 0861 0154 010200 04", 4},
        {"tables of another frame", "0000 2d0000 0861 01fc 04", UNZSTD_INVALID},
        {"tables of another block", "0000 440000 0861 0154 010200 04 2d0000 0862 01fc 04", 8},
        {"match before the start", "0000 450000 0861 0154 010200 05", UNZSTD_INVALID},
        {"reserved mode bits", "0000 450000 0861 0155 010200 04", UNZSTD_INVALID},
        {"too few literals", "0000 450000 0861 0154 020200 04", UNZSTD_INVALID},
        {"bit left over", "0000 450000 0861 0154 010200 08", UNZSTD_INVALID},
        {"bit missing", "0000 450000 0861 0154 010200 02", UNZSTD_INVALID},
        {"no end mark", "0000 450000 0861 0154 010000 00", UNZSTD_INVALID},
        {"literal code 36", "0000 450000 0861 0154 240000 01", UNZSTD_INVALID},
        {"match code 53", "0000 450000 0861 0154 010035 01", UNZSTD_INVALID},
        {"initial offset 1", "0000 7d0000 400102030405060708 0154 080000 01", 11},
        {"initial offset 4", "0000 7d0000 400102030405060708 0154 080100 02", 11},
        {"initial offset 8", "0000 7d0000 400102030405060708 0154 080100 03", 11},
        {"offset 0", "0000 080000 61 3d0000 00 0154 000100 03", UNZSTD_INVALID},
        {"last offset less one", "0000 540000 18010203 0154 030200 06 3d0000 00 0154 000100 03", 9},
        {"match up to a window", "0000 4d0000 0861 0154 01002d fc03", 1024},
        {"match above a window", "0000 4d0000 0861 0154 01002d fd03", UNZSTD_INVALID},
        {"count in three bytes", "0040 200000 01020304 4d0000 00 ff0100 54 000000 01", 4 + 3 * 0x7f01},
        {"Huffman codes", "0000 3d0000 42c000 8010 15 00", 4},
        {"codes of another frame", "0000 2d0000 434000 15 00", UNZSTD_INVALID},
        {"codes of another block", "0000 3c0000 42c000 8010 15 00 2d0000 434000 16 00", 8},
        {"code left over", "0000 3d0000 42c000 8010 25 00", UNZSTD_INVALID},
        {"code missing", "0000 3d0000 42c000 8010 0d 00", UNZSTD_INVALID},
        {"no weight", "0000 3d0000 42c000 8000 15 00", UNZSTD_INVALID},
        {"no weight of 1", "0000 3d0000 42c000 8020 15 00", UNZSTD_INVALID},
        {"incomplete codes", "0000 3d0000 12c000 8131 08 00", UNZSTD_INVALID},
        {"codes of 11 bits", "0000 650000 120002 8aba9876543210 03 00", 1},
        {"codes of 12 bits", "0000 650000 120002 8bcba987654321 03 00", UNZSTD_INVALID},
        {"four streams of 6", "0000 850000 660003 8010 010001000100 05060701 00", 6},
        {"four streams without sizes", "0000 3d0000 66c000 8010 01 00", UNZSTD_INVALID},
        {"codes for no literals", "0000 3d0000 02c000 8010 01 00", UNZSTD_INVALID},
        {"truncated literals header", "0000 150000 42c0", UNZSTD_INVALID},
        {"truncated count", "0000 1d0000 0861 80", UNZSTD_INVALID},
        {"block of a window", "2003 1d0000 1961 00", 3},
        {"block above a window", "2002 1d0000 1161 00", UNZSTD_INVALID},
        {"four streams of 4", "0000 850000 460003 8010 010001000100 02030203 00", UNZSTD_INVALID},
    };
    struct unzstd *decoder = unzstd_new();
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        size_t len = decode_hex(decoder, rows[i].hex, CONTENT_MAX);
        if (len != rows[i].len) fail_msg("%s: %zu bytes", rows[i].name, len);
        if (!len || len == UNZSTD_INVALID) continue;
        assert_int_equal(decode_hex(decoder, rows[i].hex, len - 1), UNZSTD_INVALID);
        assert_int_equal(decode_hex(decoder, rows[i].hex, len), len);
    }
    free(decoder);
}

/* Each code is accepted with exactly one number of extra bits, and then means what it means to libzstd. */
static void test_every_match_length_code(void **state)
{
    struct unzstd *decoder = unzstd_new();
    (void)state;
    for (unsigned code = 0; code < 53; code++) {
        unsigned accepted = 0;
        for (unsigned bits = 0; bits <= 16; bits++) {
            char hex[128];
            (void)snprintf(hex, sizeof hex, "0040 200000 01020304 %02x0000 00 0154 0000%02x %.*s%02x",
                           (7 + bits / 8) << 3 | 5, code, (int)(bits / 8 * 2), "0000", 1u << bits % 8);
            accepted += decode_hex(decoder, hex, CONTENT_MAX) != UNZSTD_INVALID;
        }
        assert_int_equal(accepted, 1);
    }
    free(decoder);
}

/* Noise of each length around the bases of the codes, followed by a run, makes libzstd use every code of
 * literals. */
static void test_every_literal_length_code(void **state)
{
    struct unzstd *decoder = unzstd_new();
    (void)state;
    for (size_t noise = 1; noise <= 65536; noise += noise < 64 ? 1 : noise) {
        randombytes_buf(content, noise);
        memset(content + noise, 0, 4096);
        size_t frame_len = ZSTD_compress(frame, sizeof frame, content, noise + 4096, 5);
        assert_int_equal(unzstd(decoder, decoded, CONTENT_MAX, frame, frame_len), noise + 4096);
        assert_true(memcmp(decoded, content, noise + 4096) == 0);
    }
    free(decoder);
}

static void test_a_truncated_frame_has_no_length(void **unused)
{
    /* a header with a window and a length, one raw block, and a checksum */
    static const uint8_t bytes[] = {0x28, 0xb5, 0x2f, 0xfd, 0x84, 0, 1, 0, 0, 0, 9, 0, 0, 'x', 0, 0, 0, 0};
    (void)unused;
    for (size_t len = 0; len <= sizeof bytes; len++) {
        assert_int_equal(unzstd_content_len(bytes, len), len < 10 ? UINT64_MAX : 1);
        assert_int_equal(unzstd_frame_len(bytes, len), len < sizeof bytes ? UNZSTD_INVALID : len);
    }
}

static void test_arrays_keep_their_bytes_and_grow_with_zeros(void **state)
{
    struct dsdn_pages p = {0};
    (void)state;
    for (size_t want = 1, old = 0; want < 20000; old = p.len, want = old + 1) {
        assert_int_equal(dsdn_pages_make_room(&p, want, false, "rows", NULL), DSDN_OK);
        assert_int_equal(dsdn_pages_grow_in_memory(&p, 1, "rows", NULL), DSDN_OK);
        assert_true(want <= p.len && p.len <= p.range && p.range % 2 == 0);
        for (size_t i = 0; i < p.len; i += 127) assert_int_equal(((const uint8_t *)p.start)[i], i < old);
        memset(p.start, 1, p.range);
    }
    assert_int_equal(dsdn_pages_grow(&p, 1 << 30, "rows", NULL), DSDN_E_NO_MEMORY);
    dsdn_pages_free(&p);
    assert_false(p.start || p.len || p.range);
}

static void add_both_ways(const uint8_t a[32], const uint8_t b[32])
{
    uint8_t want[32] = {0}, got[32] = {0};
    assert_int_equal(portable_point_add(got, a, b), crypto_core_ed25519_add(want, a, b));
    assert_memory_equal(got, want, 32);
}

/* With either sign: every y near 0 and near the prime, which includes all that are not reduced, and random ones. */
static void test_points(void **state)
{
    (void)state;
    uint8_t point[32], valid[32], scalar[32], want[32], got[32];
    for (unsigned i = 0; i < 6 * 24; i++) {
        const unsigned kind = i / 2 % 3, low = i / 6;
        memset(point, kind ? 0xff : 0, 32);
        point[0] ^= (uint8_t)low;
        if (kind == 2) randombytes_buf(point, 32);
        point[31] ^= (uint8_t)(i % 2 << 7);
        crypto_core_ed25519_random(valid);
        add_both_ways(point, point);
        add_both_ways(valid, point);
        randombytes_buf(scalar, 32);
        assert_false(portable_point_multiply(got, scalar, valid) || crypto_scalarmult_ed25519_noclamp(want, scalar, valid));
        assert_memory_equal(got, want, 32);
    }
    assert_int_equal(portable_point_multiply(got, (const uint8_t[32]){0}, valid), -1);
}

static json_t *as_jansson(const struct portable_json *v) // NOLINT(misc-no-recursion)
{
    if (v->kind == PORTABLE_NULL) return json_null();
    if (v->kind == PORTABLE_INTEGER) return json_integer(v->integer);
    if (v->kind == PORTABLE_STRING) return json_string(v->string);
    json_t *all = v->kind == PORTABLE_ARRAY ? json_array() : json_object();
    for (size_t i = 0; i < v->cnt; i++) {
        json_t *one = as_jansson(&v->items[i]);
        assert_false(v->kind == PORTABLE_ARRAY ? json_array_append_new(all, one) : json_object_set_new(all, v->items[i].key, one));
    }
    return all;
}

static bool load_both_ways(const char *text, size_t len)
{
    struct portable_json *own = portable_json_load(text, len, &(struct portable_json_error){0});
    json_t *want = json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL), *got = own ? as_jansson(own) : NULL;
    const bool is_valid = own != NULL;
    if ((own || want) && !json_equal(got, want)) fail_msg("%.*s", (int)len, text);
    portable_json_free(own);
    json_decref(want);
    json_decref(got);
    return is_valid;
}

static void test_json(void **state)
{
    (void)state;
    char text[] = "{\"a\": [0, -10, 9223372036854775807, -9223372036854775808, null, [], {}],\n"
                  "\"b\": {\"\\u0001\\u00fc\\u20ac\\ud83d\\ude00\": \"\xc3\xbc\\\"\\\\\\/\\b\\f\\n\\r\\t\"}} ";
    assert_true(load_both_ways(text, strlen(text)));
    for (size_t at = 0; text[at]; at++) {
        const char original = text[at];
        (void)load_both_ways(text, at);
        for (const char *other = "\"\\{}[],:-089adu \n\x80"; *other; other++) {
            text[at] = *other;
            (void)load_both_ways(text, strlen(text));
        }
        text[at] = original;
    }
}

/* Texts of the bytes at the edges of each range convert alike, or stop at the same place. */
static void test_iconv(void **state)
{
    static const char *const names[] = {"UTF-16LE", "UTF-16BE", "UTF-32LE", "UTF-32BE"};
    static const uint8_t bytes[] = {0, 1, 0x07, 0x08, 0x10, 0x11, 0x7F, 0x80, 0xD7, 0xD8, 0xDB, 0xDC, 0xDF, 0xE0, 0xFE, 0xFF};
    (void)state;
    for (size_t n = 0; n < sizeof names / sizeof *names; n++) {
        iconv_t converter = iconv_open("UTF-8", names[n]);
        for (uint32_t digits = 0; digits <= UINT16_MAX; digits++) {
            char text[8], out[2][16] = {{0}}, *from[2] = {text, text}, *to[2] = {out[0], out[1]};
            size_t left[2] = {4 + digits % 5, 4 + digits % 5}, room[2] = {sizeof *out, sizeof *out};
            for (unsigned i = 0; i < sizeof text; i++) text[i] = (char)bytes[digits >> 4 * (i % 4) & 15];
            assert_int_equal(portable_iconv(names[n], from, left, to, room), iconv(converter, from + 1, left + 1, to + 1, room + 1));
            assert_true(left[0] == left[1] && room[0] == room[1] && !memcmp(out[0], out[1], sizeof *out));
        }
        iconv_close(converter);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_hashes),
        cmocka_unit_test(test_cipher),
        cmocka_unit_test(test_scalars),
        cmocka_unit_test(test_points),
        cmocka_unit_test(test_json),
        cmocka_unit_test(test_base64),
        cmocka_unit_test(test_iconv),
        cmocka_unit_test(test_frames_of_libzstd),
        cmocka_unit_test(test_damaged_frames),
        cmocka_unit_test(test_frames_at_the_limits),
        cmocka_unit_test(test_every_match_length_code),
        cmocka_unit_test(test_every_literal_length_code),
        cmocka_unit_test(test_a_truncated_frame_has_no_length),
        cmocka_unit_test(test_arrays_keep_their_bytes_and_grow_with_zeros),
    };
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
