#include "log/hash/plan.h"

#include <pthread.h>
#include <stdatomic.h>

enum {
    LEAST_AGAINST_OPENSSL = 3, /* without SHA instructions, a vector of blocks takes as long as two or three single blocks */
    TRIAL_MESSAGES = 2 * DSDN_SHA256_LANES_MAX,
    TRIAL_LEN = 300,
    TRIALS = 8 /* the shortest counts: the first ones wake up the vector unit, and others may be interrupted */
};

/* Only x86 has both kinds of back end.  Its time-stamp counter is used because a simulation may replace the clocks. */
static uint64_t ticks(void)
{
#if defined(__x86_64__)
    return __builtin_ia32_rdtsc();
#else
    return 0;
#endif
}

/* Returns the time of one call with full lanes. */
static uint64_t trial(const struct dsdn_sha256_backend *backend, enum dsdn_hash_shape shape)
{
    static const uint8_t message[TRIAL_LEN];
    struct dsdn_sha256_job jobs[TRIAL_MESSAGES];
    const uint8_t *in[TRIAL_MESSAGES];
    uint8_t *out[TRIAL_MESSAGES], hashes[TRIAL_MESSAGES][32], sum[32] = {0};
    for (size_t i = 0; i < TRIAL_MESSAGES; i++) {
        jobs[i] = (struct dsdn_sha256_job){message, message, 1, TRIAL_LEN, hashes[i]};
        in[i] = message;
        out[i] = hashes[i];
    }
    uint64_t best = UINT64_MAX;
    for (int i = 0; i < TRIALS; i++) {
        uint64_t start = ticks();
        if (shape == DSDN_HASH_MANY) backend->many(jobs, TRIAL_MESSAGES, (struct dsdn_sha256_rest){0});
        if (shape == DSDN_HASH_NODES) backend->nodes(0, in, out, TRIAL_MESSAGES);
        if (shape == DSDN_HASH_COUNTED) backend->counted(message, 48, 0, TRIAL_MESSAGES, sum, NULL);
        uint64_t took = ticks() - start;
        if (took < best) best = took;
    }
    return best;
}

/* Returns the number of lanes in use from which the wide back end is faster, or 0.  It must win by an eighth, because wide
 * vectors can lower the clock rate for the rest of the program. */
static unsigned least_measured(const struct dsdn_hash_plan *plan, enum dsdn_hash_shape shape)
{
    uint64_t wide = trial(plan->wide, shape), narrow = trial(plan->narrow, shape);
    wide += wide / 8;
    return wide < narrow ? (unsigned)(plan->wide->lanes * wide / narrow) + 1 : 0;
}

struct dsdn_hash_plan dsdn_hash_plan_make(const struct dsdn_sha256_backend *narrow, const struct dsdn_sha256_backend *wide)
{
    struct dsdn_hash_plan plan = {.narrow = &dsdn_sha256_openssl, .crc = dsdn_cpu_has(DSDN_CPU_CRC)};
    if (narrow && dsdn_sha256_self_test(narrow)) plan.narrow = narrow;
    if (wide && dsdn_sha256_self_test(wide)) plan.wide = wide;
    for (enum dsdn_hash_shape shape = 0; plan.wide && shape < DSDN_HASH_SHAPES; shape++)
        plan.least[shape] = plan.narrow == narrow ? least_measured(&plan, shape) : LEAST_AGAINST_OPENSSL;
    return plan;
}

static struct dsdn_hash_plan chosen;
static _Atomic(const struct dsdn_hash_plan *) in_use;

static void choose(void)
{
    const struct dsdn_sha256_backend *narrow = NULL, *wide = NULL;
#if defined(__x86_64__)
    if (dsdn_cpu_has(dsdn_sha256_shani.needs)) narrow = &dsdn_sha256_shani;
    if (dsdn_cpu_has(dsdn_sha256_avx2.needs) && !narrow) wide = &dsdn_sha256_avx2; /* SHA-NI is faster than eight lanes */
    if (dsdn_cpu_has(dsdn_sha256_avx512.needs)) wide = &dsdn_sha256_avx512;
#elif defined(__aarch64__)
    if (dsdn_cpu_has(dsdn_sha256_armv8.needs)) narrow = &dsdn_sha256_armv8;
#endif
    chosen = dsdn_hash_plan_make(narrow, wide);
}

static const struct dsdn_hash_plan *chosen_plan(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, choose);
    return &chosen;
}

const struct dsdn_hash_plan *dsdn_hash_plan(void)
{
    const struct dsdn_hash_plan *plan = atomic_load_explicit(&in_use, memory_order_acquire);
    if (plan) return plan;
    dsdn_hash_plan_use(chosen_plan());
    return &chosen;
}

void dsdn_hash_plan_use(const struct dsdn_hash_plan *plan)
{
    atomic_store_explicit(&in_use, plan, memory_order_release);
}

void dsdn_hash_force(enum dsdn_hash_backend backend)
{
    static const struct dsdn_hash_plan portable = {.narrow = &dsdn_sha256_openssl};
    dsdn_hash_plan_use(backend == DSDN_HASH_PORTABLE ? &portable : NULL);
}

const char *dsdn_hash_backend_name(void)
{
    const struct dsdn_hash_plan *plan = chosen_plan();
    return (plan->least[DSDN_HASH_MANY] ? plan->wide : plan->narrow)->name;
}
