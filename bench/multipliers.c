#include "bench/multipliers.h"

#include "bench/workload.h"

#include <string.h>

enum { TURNS = 20000, ROUNDS = 20, CHAINS = 10 };

/* So many chains of dependent multiplications hide the latency of 4 cycles at two instructions a cycle.  They
 * are variables of their own: an array would go through memory. */
#define EACH(step) step(a) step(b) step(c) step(d) step(e) step(f) step(g) step(h) step(i) step(j)

/* By the START, STEP and KEEP of each kind of multiplier. */
#define RUN                                                                                                  \
    EACH(START)                                                                                              \
    for (int turn = 0; turn < TURNS; turn++) {                                                               \
        EACH(STEP)                                                                                           \
    }                                                                                                        \
    EACH(KEEP)

__extension__ typedef unsigned __int128 wide;

static void plain(void)
{
#define START(x) uint64_t x = 3;
#define STEP(x)                                                                                              \
    {                                                                                                        \
        wide product = (wide)x * (wide)x;                                                                    \
        x = (uint64_t)(product >> 64) ^ (uint64_t)product;                                                   \
    }
#define KEEP(x) __asm__ volatile("" : : "r"(x));
    RUN
#undef START
#undef STEP
#undef KEEP
}

#if defined(__x86_64__)
#include <immintrin.h>

__attribute__((target("avx2,fma"))) static void fused(void)
{
#define START(x) __m256d x = _mm256_set1_pd(0.5);
#define STEP(x)  x = _mm256_fmadd_pd(x, x, x);
#define KEEP(x)  __asm__ volatile("" : : "x"(x));
    RUN
#undef START
#undef STEP
#undef KEEP
}

__attribute__((target("avx512f"))) static void fused_wide(void)
{
#define START(x) __m512d x = _mm512_set1_pd(0.5);
#define STEP(x)  x = _mm512_fmadd_pd(x, x, x);
#define KEEP(x)  __asm__ volatile("" : : "v"(x));
    RUN
#undef START
#undef STEP
#undef KEEP
}

__attribute__((target("avx512f,avx512ifma"))) static void widest(void)
{
#define START(x) __m512i x = _mm512_set1_epi64(3);
#define STEP(x)  x = _mm512_madd52lo_epu64(x, x, x);
#define KEEP(x)  __asm__ volatile("" : : "v"(x));
    RUN
}
#elif defined(__aarch64__)
#include <arm_neon.h>

static void fused(void)
{
#define START(x) float64x2_t x = vdupq_n_f64(0.5);
#define STEP(x)  x = vfmaq_f64(x, x, x);
#define KEEP(x)  __asm__ volatile("" : : "w"(x));
    RUN
}
#endif

double multiplier_seconds(const char *backend, unsigned products, unsigned squares)
{
    void (*run)(void) = plain;
    unsigned lanes = 1, halves = 1; /* instructions for one product of limbs */
#if defined(__x86_64__)
    if (strcmp(backend, "avx2") == 0) run = fused, lanes = 4, halves = 2;
    if (strcmp(backend, "avx512") == 0) run = widest, lanes = 8, halves = 2;
    if (strcmp(backend, "avx512f") == 0) run = fused_wide, lanes = 8, halves = 2;
#elif defined(__aarch64__)
    if (strcmp(backend, "neon") == 0) run = fused, lanes = 2, halves = 2;
#endif
    double best = 1;
    for (int round = 0; round < ROUNDS; round++) {
        double from = workload_used();
        run();
        double took = workload_used() - from;
        if (took < best) best = took;
    }
    return best / TURNS / CHAINS * halves * (products * 25 + squares * 15) / lanes;
}
