/* backoff.h: the delay before a retry, which doubles with each failure in a row. */
#ifndef DSDN_NET_BACKOFF_H
#define DSDN_NET_BACKOFF_H

#include <stdint.h>

/* The delay that follows previous_ms, which is 0 after a success. */
static inline uint64_t backoff_next(uint64_t previous_ms, uint64_t first_ms, uint64_t max_ms)
{
    if (!previous_ms) return first_ms < max_ms ? first_ms : max_ms;
    return previous_ms <= max_ms / 2 ? 2 * previous_ms : max_ms;
}

/* The delay after `failures` failures in a row; 0 counts as 1. */
static inline uint64_t backoff_after(uint32_t failures, uint64_t first_ms, uint64_t max_ms)
{
    uint64_t delay_ms = backoff_next(0, first_ms, max_ms);
    for (uint32_t i = 1; i < failures && delay_ms < max_ms; i++) delay_ms = backoff_next(delay_ms, first_ms, max_ms);
    return delay_ms;
}

#endif
