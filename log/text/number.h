/* number.h: strict parsing of an unsigned decimal number. */
#ifndef DSDN_LOG_TEXT_NUMBER_H
#define DSDN_LOG_TEXT_NUMBER_H

#include <stdbool.h>
#include <stdint.h>

/* Returns false unless `text` is one or more decimal digits whose value fits in 64 bits. */
static inline bool text_number(const char *text, uint64_t *number)
{
    uint64_t sum = 0;
    if (!*text) return false;
    for (; *text; text++)
        if (*text < '0' || *text > '9' || __builtin_mul_overflow(sum, UINT64_C(10), &sum) ||
            __builtin_add_overflow(sum, (uint64_t)(*text - '0'), &sum))
            return false;
    *number = sum;
    return true;
}

#endif
