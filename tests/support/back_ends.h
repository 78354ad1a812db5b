/* back_ends.h: choosing among the back ends for signatures and hashes that this processor has.  Static functions only. */
#ifndef DSDN_TESTS_BACK_ENDS_H
#define DSDN_TESTS_BACK_ENDS_H

#include "log/hash.h"
#include "log/sign.h"

/* 0 is the usual choice.  No other thread may be running. */
static inline void use_back_ends(uint64_t number)
{
    static const char *const names[] = {NULL, "portable", "avx2", "avx512f", "neon"};
    if (!dsdn_sign_force(names[number % 5])) dsdn_sign_force(NULL);
    dsdn_hash_force(number % 2 ? DSDN_HASH_PORTABLE : DSDN_HASH_AUTO);
}

#endif
