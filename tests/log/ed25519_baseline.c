/* The source of the AVX-512F back end, compiled for any processor: plain C replaces its three intrinsics. */
#include <math.h>
#include <stdint.h>
#include <string.h>

typedef double eight_reals __attribute__((vector_size(64)));
typedef uint64_t eight_words __attribute__((vector_size(64)));

static __attribute__((noinline)) eight_reals fused(eight_reals a, eight_reals b, eight_reals c)
{
    for (int i = 0; i < 8; i++) c[i] = fma(a[i], b[i], c[i]);
    return c;
}

static eight_words two_rows(const void *low, const void *high)
{
    eight_words both;
    memcpy(&both, low, 32);
    memcpy((uint8_t *)&both + 32, high, 32);
    return both;
}

#define TIMES_19(x) (((x)&UINT32_MAX) * 19)
#define FUSED       fused
#define TWO_ROWS    two_rows
#ifndef DSDN_ED25519_CALLS
#define DSDN_ED25519_CALLS /* inlined, vectors wider than the processor's take long to compile */
#endif
#include "log/ed25519/eight.h"

const struct dsdn_ed25519_backend ed25519_baseline = {"avx512f in plain C", 1, verify, make_keys, products};
