/* The SHA-2 instructions of ARMv8.  The build compiles this file for them. */
#include "log/hash/backend.h"

#if defined(__aarch64__)
#include <arm_neon.h>

typedef uint32x4_t quad;
enum { QUAD_REGISTERS = 32 };

static inline quad pick(quad v, quad places)
{
    return vreinterpretq_u32_u8(vqtbl1q_u8(vreinterpretq_u8_u32(v), vreinterpretq_u8_u32(places)));
}

/* The instructions take the state in the order of FIPS 180-4. */
#define pack(s)   ((void)(s))
#define unpack(s) ((void)(s))

static inline void four_rounds(quad s[2], quad sums)
{
    const quad abcd = s[0];
    s[0] = vsha256hq_u32(abcd, s[1], sums);
    s[1] = vsha256h2q_u32(s[1], abcd, sums);
}

static inline quad next_words(quad w0, quad w1, quad w2, quad w3)
{
    return vsha256su1q_u32(vsha256su0q_u32(w0, w1), w2, w3);
}

#include "log/hash/interleaved.h"

const struct dsdn_sha256_backend dsdn_sha256_armv8 = INTERLEAVED_BACKEND("armv8");
#endif
