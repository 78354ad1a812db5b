/* neon.c: two signatures at a time with the fused multiply-add of NEON on aarch64.  portable.c says what the
 * functions do. */
#include "log/ed25519/ed25519.h"

#if defined(__aarch64__)
#include <arm_neon.h>

#define LANES          2
#define BIAS           1024
#define TIMES_19(x)    ((words)vmulq_n_u32((uint32x4_t)(x), 19)) /* x is below 2^13 */
#define FUSED(a, b, c) ((reals)vfmaq_f64((float64x2_t)(c), (float64x2_t)(a), (float64x2_t)(b)))
#include "log/ed25519/lanes.h"

INLINE words swap_bytes(words w)
{
    return (words)vrev64q_u8((uint8x16_t)w);
}

INLINE void load_rows(words out[4], const void *const rows[LANES])
{
    for (int i = 0; i < 4; i += 2) {
        uint64x2_t a = vreinterpretq_u64_u8(vld1q_u8((const uint8_t *)rows[0] + 8 * i));
        uint64x2_t b = vreinterpretq_u64_u8(vld1q_u8((const uint8_t *)rows[1] + 8 * i));
        out[i] = (words)vzip1q_u64(a, b);
        out[i + 1] = (words)vzip2q_u64(a, b);
    }
}

#include "log/ed25519/doubles.h"
#include "log/ed25519/point.h"
#include "log/ed25519/scalar.h"
#include "log/ed25519/verify.h"
#include "log/ed25519/table.h"

const struct dsdn_ed25519_backend dsdn_ed25519_neon = {"neon", 2, verify, make_keys, products};

#endif
