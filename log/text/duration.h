/* duration.h: parsing of a duration, such as 90s or 30d. */
#ifndef DSDN_LOG_TEXT_DURATION_H
#define DSDN_LOG_TEXT_DURATION_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

/* Reads decimal digits and one of the units ms, s, m, h, d and y (365.25 days).  Only "0" needs no unit.
 * Returns false for anything else, and if the milliseconds do not fit in 64 bits. */
static inline bool text_duration(const char *text, size_t len, uint64_t *ms)
{
    static const struct {
        char name[3];
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", 86400000}, {"y", 31557600000}};
    uint64_t count = 0;
    size_t digits = 0;
    *ms = 0;
    for (; digits < len && text[digits] >= '0' && text[digits] <= '9'; digits++)
        if (__builtin_mul_overflow(count, UINT64_C(10), &count) ||
            __builtin_add_overflow(count, (uint64_t)(text[digits] - '0'), &count))
            return false;
    for (size_t i = 0; digits && i < sizeof units / sizeof *units; i++)
        if (strlen(units[i].name) == len - digits && memcmp(text + digits, units[i].name, len - digits) == 0)
            return !__builtin_mul_overflow(count, units[i].ms, ms);
    return len == 1 && *text == '0';
}

#endif
