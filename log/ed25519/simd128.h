/* simd128.h: two lanes in a vector of WebAssembly.  A back end defines BIAS before.  portable.c says what the
 * functions do. */
#include <wasm_simd128.h>

#define LANES       2
#define TIMES_19(x) ((words)wasm_i32x4_mul((v128_t)(x), wasm_i32x4_const_splat(19))) /* x is below 2^13 */
#include "log/ed25519/lanes.h"

INLINE words swap_bytes(words w)
{
    return (words)wasm_i8x16_shuffle((v128_t)w, (v128_t)w, 7, 6, 5, 4, 3, 2, 1, 0, 15, 14, 13, 12, 11, 10, 9,
                                     8);
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    for (int i = 0; i < 4; i += 2) {
        const v128_t a = wasm_v128_load((const uint8_t *)rows[0] + 8 * i);
        const v128_t b = wasm_v128_load((const uint8_t *)rows[1] + 8 * i);
        out[i] = (words)wasm_i64x2_shuffle(a, b, 0, 2);
        out[i + 1] = (words)wasm_i64x2_shuffle(a, b, 1, 3);
    }
}
