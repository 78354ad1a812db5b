/* simd128.c: two signatures at a time with the vectors of WebAssembly.  karatsuba.h says what the functions
 * do. */
#include "log/ed25519/ed25519.h"

#if defined(__wasm__)
#define BIAS 256
#include "log/ed25519/simd128.h"

/* The lower halves of both lanes, and then the upper ones. */
typedef uint32_t halves __attribute__((vector_size(16)));

INLINE words plus(words a, words b)
{
    return a + b;
}

INLINE words without(words whole, words part)
{
    return whole - part;
}

INLINE words shifted(words a, int bits)
{
    return a << bits;
}

INLINE words low_bits(words a, int bits)
{
    return a & (((uint64_t)1 << bits) - 1);
}

INLINE halves split(words a)
{
    return (halves)wasm_i32x4_shuffle((v128_t)low_bits(a, 26), (v128_t)(a >> 26), 0, 2, 4, 6);
}

INLINE halves both(halves h)
{
    return h + (halves)wasm_i32x4_shuffle((v128_t)h, (v128_t)h, 2, 3, 0, 1);
}

INLINE halves scaled(halves h, uint32_t n)
{
    return h * n;
}

INLINE words lower(halves g, halves h)
{
    return (words)wasm_u64x2_extmul_low_u32x4((v128_t)g, (v128_t)h);
}

INLINE words upper(halves g, halves h)
{
    return (words)wasm_u64x2_extmul_high_u32x4((v128_t)g, (v128_t)h);
}

#include "log/ed25519/karatsuba.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

const struct dsdn_ed25519_backend dsdn_ed25519_simd128 = {"simd128", 2, verify, make_keys, products};

#endif
