#include "log/cpu.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#if defined(__x86_64__)
#include <cpuid.h>
#elif defined(__aarch64__)
#include <sys/auxv.h>
#endif

unsigned dsdn_cpu_offered(void)
{
    unsigned found = 0;
#if defined(__x86_64__)
    unsigned a, b, c, d;
    __builtin_cpu_init(); /* the built-ins also check that the operating system saves the wide registers */
    if (__builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul")) found |= DSDN_CPU_CRC;
    if (__builtin_cpu_supports("sse4.1") && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA)) found |= DSDN_CPU_SHA;
    if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("fma")) return found;
    found |= DSDN_CPU_AVX2;
    if (!__builtin_cpu_supports("avx512f") || !__builtin_cpu_supports("avx512bw") || !__builtin_cpu_supports("avx512dq") ||
        !__builtin_cpu_supports("avx512vl"))
        return found;
    found |= DSDN_CPU_AVX512;
    if (__builtin_cpu_supports("avx512ifma")) found |= DSDN_CPU_IFMA;
#elif defined(__aarch64__)
    if (getauxval(AT_HWCAP) & HWCAP_ASIMD) found |= DSDN_CPU_NEON;
    if (getauxval(AT_HWCAP) & HWCAP_SHA2) found |= DSDN_CPU_SHA;
    if (getauxval(AT_HWCAP) & HWCAP_CRC32) found |= DSDN_CPU_CRC;
#endif
    return found;
}

/* Returns what a word masks, or 0 if it is unknown. */
static unsigned word_masks(const char *word, size_t len)
{
    static const struct {
        const char *word;
        unsigned masks;
    } words[] = {{"-sha", DSDN_CPU_SHA},
                 {"-crc", DSDN_CPU_CRC},
                 {"-avx2", DSDN_CPU_AVX2 | DSDN_CPU_AVX512 | DSDN_CPU_IFMA},
                 {"-avx512", DSDN_CPU_AVX512 | DSDN_CPU_IFMA},
                 {"-ifma", DSDN_CPU_IFMA},
                 {"-neon", DSDN_CPU_NEON}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strlen(words[i].word) == len && memcmp(words[i].word, word, len) == 0) return words[i].masks;
    return 0;
}

int dsdn_cpu_parse(const char *text, unsigned *masked, struct dsdn_error *error)
{
    *masked = 0;
    if (!text || !*text) return DSDN_OK;
    for (;;) {
        size_t len = strcspn(text, ",");
        unsigned masks = word_masks(text, len);
        if (!masks)
            return dsdn_fail(error, DSDN_E_USAGE,
                             "DSDN_CPU: unknown word \"%.*s\"; use -sha, -crc, -avx2, -avx512, -ifma or -neon, separated by commas",
                             len < 40 ? (int)len : 40, text);
        *masked |= masks;
        if (!text[len]) return DSDN_OK;
        text += len + 1;
    }
}

bool dsdn_cpu_has(unsigned features)
{
    enum { KNOWN = 1 << 30 };
    static atomic_uint cached; /* threads that race here store the same value */
    unsigned usable = atomic_load_explicit(&cached, memory_order_relaxed);
    if (!usable) {
        unsigned masked;
        (void)dsdn_cpu_parse(getenv("DSDN_CPU"), &masked, NULL); /* dsdn_cpu_start reports the error */
        usable = KNOWN | (dsdn_cpu_offered() & ~masked);
        atomic_store_explicit(&cached, usable, memory_order_relaxed);
    }
    return (usable & features) == features;
}
