/* random.h: the random numbers of tests: the same in every run from one seed, which is not 0. */
#ifndef DSDN_TESTS_RANDOM_H
#define DSDN_TESTS_RANDOM_H

#include <stdint.h>

/* xorshift64 (Marsaglia 2003): quick, and good enough to choose what happens next. */
static inline uint64_t test_xorshift(uint64_t *seed)
{
    *seed ^= *seed << 13;
    *seed ^= *seed >> 7;
    *seed ^= *seed << 17;
    return *seed;
}

/* xorshift64* (Vigna 2016): its upper bits are good enough for bytes, too. */
static inline uint64_t test_random(uint64_t *seed)
{
    *seed ^= *seed >> 12;
    *seed ^= *seed << 25;
    *seed ^= *seed >> 27;
    return *seed * 0x2545f4914f6cdd1d;
}

#endif
