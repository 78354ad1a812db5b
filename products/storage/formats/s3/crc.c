/* crc.c: CRC-64/NVME, which ISA-L 2.30 does not have, and the combination of CRCs.  Polynomials are reflected: the top bit is x^0. */
#include "products/storage/formats/s3/checksum.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

struct crc {
    uint64_t polynomial, one;
};
static const struct crc crcs[] = {[S3_CRC32] = {0xedb88320, UINT64_C(1) << 31},
                                  [S3_CRC32C] = {0x82f63b78, UINT64_C(1) << 31},
                                  [S3_CRC64NVME] = {0x9a6c9329ac4bc9b5, UINT64_C(1) << 63}};

static uint64_t times_x(const struct crc *crc, uint64_t a)
{
    return a >> 1 ^ (a & 1 ? crc->polynomial : 0);
}

static uint64_t multiply(const struct crc *crc, uint64_t a, uint64_t b)
{
    uint64_t product = 0;
    for (uint64_t bit = crc->one; bit; bit >>= 1, b = times_x(crc, b))
        if (a & bit) product ^= b;
    return product;
}

static uint64_t power(const struct crc *crc, uint64_t base, uint64_t exponent)
{
    uint64_t result = crc->one;
    for (; exponent; exponent >>= 1, base = multiply(crc, base, base))
        if (exponent & 1) result = multiply(crc, result, base);
    return result;
}

void s3_hasher_add_full(struct s3_hasher *hasher, const struct s3_checksum *part, uint64_t part_size)
{
    if (!s3_algorithms[hasher->algorithm].full_object) return;
    const struct crc *crc = &crcs[hasher->algorithm];
    uint64_t value = dsdn_load64_be(part->bytes) >> (64 - 8 * s3_algorithms[hasher->algorithm].len);
    hasher->crc = multiply(crc, hasher->crc, power(crc, crc->one >> 8, part_size)) ^ value;
}

/* ---- CRC-64/NVME ---- */

enum { LANES = 8, STRIDE = 16 * LANES };

static uint64_t tables[8][256];
static uint64_t by_lane[2], by_stride[2]; /* these move the two halves of a lane that far ahead */

__attribute__((constructor)) static void prepare(void)
{
    const struct crc *crc = &crcs[S3_CRC64NVME];
    for (unsigned byte = 0; byte < 256; byte++) {
        uint64_t value = byte;
        for (unsigned bit = 0; bit < 64; bit++) tables[bit / 8][byte] = value = times_x(crc, value);
    }
    for (unsigned half = 0; half < 2; half++) {
        by_lane[half] = power(crc, crc->one >> 1, 128 + 63 - 64 * half);
        by_stride[half] = power(crc, crc->one >> 1, 8 * STRIDE + 63 - 64 * half);
    }
}

static uint64_t by_tables(uint64_t state, const uint8_t *bytes, size_t len)
{
    for (; len >= 8; bytes += 8, len -= 8) {
        uint64_t word = state ^ dsdn_load64(bytes);
        state = 0;
#pragma GCC unroll 8
        for (unsigned i = 0; i < 8; i++) state ^= tables[7 - i][word >> 8 * i & 0xff];
    }
    for (; len; len--) state = state >> 8 ^ tables[0][(state ^ *bytes++) & 0xff];
    return state;
}

#if defined(__x86_64__)
static inline __m128i load(const void *bytes)
{
    return _mm_loadu_si128(bytes);
}

__attribute__((target("pclmul"))) static inline __m128i fold(__m128i lane, __m128i by, __m128i next)
{
    return _mm_clmulepi64_si128(lane, by, 0x00) ^ _mm_clmulepi64_si128(lane, by, 0x11) ^ next;
}

/* `len` is a positive multiple of STRIDE.  The bytes are folded into 16 that have the same CRC. */
__attribute__((target("pclmul"))) static uint64_t by_folding(uint64_t state, const uint8_t *bytes, size_t len)
{
    __m128i lanes[LANES], by = load(by_stride);
    uint8_t rest[16];
    for (size_t i = 0; i < LANES; i++) lanes[i] = load(bytes + 16 * i);
    lanes[0] ^= _mm_cvtsi64_si128((long long)state);
    for (size_t at = STRIDE; at < len; at += STRIDE) {
#pragma GCC unroll 8
        for (size_t i = 0; i < LANES; i++) lanes[i] = fold(lanes[i], by, load(bytes + at + 16 * i));
    }
    for (size_t i = 1; i < LANES; i++) lanes[0] = fold(lanes[0], load(by_lane), lanes[i]);
    memcpy(rest, lanes, sizeof rest);
    return by_tables(0, rest, sizeof rest);
}
#endif

uint64_t s3_crc64nvme(uint64_t crc, const void *bytes, size_t len)
{
#if defined(__x86_64__)
    size_t folded = len - len % STRIDE;
    if (folded && __builtin_cpu_supports("pclmul"))
        return ~by_tables(by_folding(~crc, bytes, folded), (const uint8_t *)bytes + folded, len - folded);
#endif
    return ~by_tables(~crc, bytes, len);
}
