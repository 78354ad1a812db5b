/* avx2.c: four signatures at a time with AVX2 and the fused multiply-add of doubles.  Compiled with these
 * instructions enabled; call it only where dsdn_ed25519_backends lists it.  portable.c says what the
 * functions do. */
#include "log/ed25519/ed25519.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define LANES          4
#define BIAS           1024
#define TIMES_19(x)    ((words)_mm256_mul_epu32((__m256i)(x), _mm256_set1_epi64x(19)))
#define REGISTER       "+x"
#define FUSED(a, b, c) _mm256_fmadd_pd(a, b, c)
#include "log/ed25519/lanes.h"

INLINE words swap_bytes(words w)
{
    const __m128i order = _mm_set_epi64x(0x08090a0b0c0d0e0f, 0x0001020304050607);
    return (words)_mm256_shuffle_epi8((__m256i)w, _mm256_broadcastsi128_si256(order));
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    __m256i r0 = _mm256_loadu_si256(rows[0]), r1 = _mm256_loadu_si256(rows[1]);
    __m256i r2 = _mm256_loadu_si256(rows[2]), r3 = _mm256_loadu_si256(rows[3]);
    __m256i even0 = _mm256_unpacklo_epi64(r0, r1), odd0 = _mm256_unpackhi_epi64(r0, r1);
    __m256i even2 = _mm256_unpacklo_epi64(r2, r3), odd2 = _mm256_unpackhi_epi64(r2, r3);
    out[0] = (words)_mm256_permute2x128_si256(even0, even2, 0x20);
    out[1] = (words)_mm256_permute2x128_si256(odd0, odd2, 0x20);
    out[2] = (words)_mm256_permute2x128_si256(even0, even2, 0x31);
    out[3] = (words)_mm256_permute2x128_si256(odd0, odd2, 0x31);
}

#include "log/ed25519/doubles.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

const struct dsdn_ed25519_backend dsdn_ed25519_avx2 = {"avx2", 3, verify, make_keys, products};

#endif
