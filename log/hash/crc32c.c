#include "log/hash/plan.h"

#if defined(__x86_64__)
#include <immintrin.h>
#endif

/* Four bits at a time, for processors without the instruction. */
static uint32_t crc_portable(uint32_t state, const uint8_t *p, size_t len)
{
    static const uint32_t step[16] = {0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3,
                                      0x61c69362, 0x7198540d, 0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9,
                                      0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75};
    while (len--) {
        state ^= *p++;
        state = state >> 4 ^ step[state & 15];
        state = state >> 4 ^ step[state & 15];
    }
    return state;
}

#if defined(__x86_64__)
#define CRC_TARGET __attribute__((target("sse4.2,pclmul")))

/* Multiplies a state by x^(8n) mod P, that is moves it over n zero bytes; factor = x^(8n-33) mod P,
 * reflected. (The carry-less product of two reflected 32-bit values is one bit short: x; the instruction
 * reduces a 64-bit value times x^32: together the missing 33.) */
CRC_TARGET static inline uint64_t crc_shift(uint64_t state, uint32_t factor)
{
    __m128i product =
        _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)state), _mm_cvtsi32_si128((int)factor), 0);
    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

/* The instruction takes three cycles and starts one a cycle, so three parts are run side by side and joined.
 */
CRC_TARGET static uint32_t crc_instruction(uint32_t state, const uint8_t *p, size_t len)
{
    static const struct {
        uint32_t words;    /* 8-byte words in each of the three parts */
        uint32_t one, two; /* crc_shift factors for one and two parts */
    } sizes[] = {{320, 0x22c3799f, 0xca110698},
                 {80, 0x6b749fb2, 0xdd66cbbb},
                 {20, 0x878a92a7, 0xbac2fd7b},
                 {5, 0x3da6d0cb, 0x39d3b296}};
    uint64_t a = state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        const size_t part = sizes[i].words * 8;
        for (; len >= 3 * part; len -= 3 * part, p += 3 * part) {
            uint64_t b = 0, c = 0;
            for (size_t k = 0; k < part; k += 8) {
                a = _mm_crc32_u64(a, dsdn_load64(p + k));
                b = _mm_crc32_u64(b, dsdn_load64(p + part + k));
                c = _mm_crc32_u64(c, dsdn_load64(p + 2 * part + k));
            }
            a = crc_shift(a, sizes[i].two) ^ crc_shift(b, sizes[i].one) ^ c;
        }
    }
    for (; len >= 8; len -= 8, p += 8) a = _mm_crc32_u64(a, dsdn_load64(p));
    state = (uint32_t)a;
    for (; len; len--) state = _mm_crc32_u8(state, *p++);
    return state;
}
#elif defined(__aarch64__)
/* Assembly, because gcc and clang differ in how they let a single function use an extension. */
static uint32_t crc_instruction(uint32_t state, const uint8_t *p, size_t len)
{
    for (; len >= 8; len -= 8, p += 8) __asm__ volatile(".arch_extension crc\ncrc32cx %w0, %w0, %x1" : "+r"(state) : "r"(dsdn_load64(p)));
    for (; len; len--, p++) __asm__ volatile(".arch_extension crc\ncrc32cb %w0, %w0, %w1" : "+r"(state) : "r"(*p));
    return state;
}
#endif

uint32_t dsdn_crc32c(uint32_t crc, const void *bytes, size_t len)
{
#if defined(__x86_64__) || defined(__aarch64__)
    if (dsdn_hash_plan()->crc) return ~crc_instruction(~crc, bytes, len);
#endif
    return ~crc_portable(~crc, bytes, len);
}
