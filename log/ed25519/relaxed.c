/* relaxed.c: two signatures at a time with the multiply-add of WebAssembly's relaxed SIMD.  Not every browser
 * can load that, so only the module of dsdn-verify has this back end. */
#include "log/ed25519/ed25519.h"

#if defined(__wasm_relaxed_simd__)
#define BIAS           1024
#define FUSED(a, b, c) ((reals)wasm_f64x2_relaxed_madd((v128_t)(a), (v128_t)(b), (v128_t)(c)))
#include "log/ed25519/simd128.h"

#include "log/ed25519/doubles.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

const struct dsdn_ed25519_backend dsdn_ed25519_relaxed = {"relaxed", 2, verify, make_keys, products};

/* An engine may round the product too, but must then always do so.  This one would lose its last bit. */
bool dsdn_ed25519_relaxed_is_fused(void)
{
    static const volatile double factor = 0x1p27 + 1;
    const reals rest = FUSED(REAL(factor), REAL(factor), REAL(-0x1p54 - 0x1p28));
    return rest[0] == 1 && rest[1] == 1;
}

#endif
