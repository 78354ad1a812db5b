/* avx512f.c: eight signatures at a time with AVX-512F, for processors without IFMA.  Compiled with these
 * instructions enabled; call it only where dsdn_ed25519_backends lists it. */
#include "log/ed25519/ed25519.h"

#if defined(__x86_64__)
#include <immintrin.h>

#define TIMES_19(x)    ((words)_mm512_mul_epu32((__m512i)(x), _mm512_set1_epi64(19)))
#define REGISTER       "+v"
#define FUSED(a, b, c) _mm512_fmadd_pd(a, b, c)
#define MASK_OR(x, mask, bits) ((words)_mm512_ternarylogic_epi64((__m512i)(x), (__m512i)(mask), (__m512i)(bits), 0xea))
#define TWO_ROWS(low, high)                                                                                  \
    ((words)_mm512_inserti64x4(_mm512_castsi256_si512(_mm256_loadu_si256(low)), _mm256_loadu_si256(high), 1))
#include "log/ed25519/eight.h"

/* Up to four signatures fit into the vectors of AVX2. */
const struct dsdn_ed25519_backend dsdn_ed25519_avx512f = {"avx512f", 5, verify, make_keys, products};

#endif
