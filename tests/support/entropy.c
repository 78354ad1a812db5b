/* entropy.c: replaces the system's random numbers in unit tests, so that keys, nonces and hash seeds are the same in every
 * run.  DSDN_ENTROPY=n selects another sequence. */
#include "tests/support/scale.h"

#include <sodium.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/types.h>

#define GAMMA UINT64_C(0x9e3779b97f4a7c15)

static _Atomic uint64_t counter;

/* SplitMix64.  Relaxed, so that it hides no race from ThreadSanitizer. */
static uint64_t next(void)
{
    uint64_t value = atomic_fetch_add_explicit(&counter, GAMMA, memory_order_relaxed);
    value = (value ^ value >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    value = (value ^ value >> 27) * UINT64_C(0x94d049bb133111eb);
    return value ^ value >> 31;
}

static void fill(void *out, size_t len)
{
    for (size_t at = 0; at < len; at += 8) {
        uint64_t value = next();
        memcpy((uint8_t *)out + at, &value, len - at < 8 ? len - at : 8);
    }
}

/* Weak, because a test may have its own. */
ssize_t __wrap_getrandom(void *out, size_t len, unsigned flags);
__attribute__((weak)) ssize_t __wrap_getrandom(void *out, size_t len, unsigned flags)
{
    (void)flags;
    fill(out, len);
    return (ssize_t)len;
}

static const char *generator_name(void)
{
    return "test";
}

static uint32_t next_word(void)
{
    return (uint32_t)next();
}

__attribute__((constructor)) static void install(void)
{
    static randombytes_implementation generator = {.implementation_name = generator_name, .random = next_word, .buf = fill};
    counter = test_environment("DSDN_ENTROPY");
    randombytes_set_implementation(&generator);
}
