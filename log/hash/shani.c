/* The SHA extensions of x86.  The build compiles this file for them. */
#include "log/hash/backend.h"

#if defined(__x86_64__)
#include <immintrin.h>

typedef uint32_t quad __attribute__((vector_size(16)));
enum { QUAD_REGISTERS = 16 };

static inline quad pick(quad v, quad places)
{
    return (quad)_mm_shuffle_epi8((__m128i)v, (__m128i)places);
}

/* The instructions take the state as (F, E, B, A) and (H, G, D, C). */
static inline void pack(quad s[2])
{
    const quad abcd = s[0], efgh = s[1];
    s[0] = (quad){efgh[1], efgh[0], abcd[1], abcd[0]};
    s[1] = (quad){efgh[3], efgh[2], abcd[3], abcd[2]};
}

static inline void unpack(quad s[2])
{
    const __m128i abef = _mm_shuffle_epi32((__m128i)s[0], 0x1b), ghcd = _mm_shuffle_epi32((__m128i)s[1], 0xb1);
    s[0] = (quad)_mm_blend_epi16(abef, ghcd, 0xf0);
    s[1] = (quad)_mm_alignr_epi8(ghcd, abef, 8);
}

static inline void four_rounds(quad s[2], quad sums)
{
    s[1] = (quad)_mm_sha256rnds2_epu32((__m128i)s[1], (__m128i)s[0], (__m128i)sums);
    s[0] = (quad)_mm_sha256rnds2_epu32((__m128i)s[0], (__m128i)s[1], _mm_shuffle_epi32((__m128i)sums, 0x0e));
}

static inline quad next_words(quad w0, quad w1, quad w2, quad w3)
{
    const quad partial = (quad)_mm_sha256msg1_epu32((__m128i)w0, (__m128i)w1) + (quad)_mm_alignr_epi8((__m128i)w3, (__m128i)w2, 4);
    return (quad)_mm_sha256msg2_epu32((__m128i)partial, (__m128i)w3);
}

#include "log/hash/interleaved.h"

const struct dsdn_sha256_backend dsdn_sha256_shani = INTERLEAVED_BACKEND("sha-ni");
#endif
