/* What replaces OpenSSL, libsodium and libzstd in the browser verifier gives the same results as they do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/support/scale.h"
#include "verifier/portable/crypto.h"
#include "verifier/portable/unzstd.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_hashes), cmocka_unit_test(test_scalars), cmocka_unit_test(test_base64),
                                       cmocka_unit_test(test_frames_of_libzstd), cmocka_unit_test(test_damaged_frames)};
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
