/* witness_clock.h: the clock that a witness reports with each answer (docs/formats/witness.md), as Unix time
 * in seconds. */
#ifndef DSDN_LOG_WITNESS_CLOCK_H
#define DSDN_LOG_WITNESS_CLOCK_H

#include "log/fallback_message.h"

enum { DSDN_WITNESS_CLOCK_AT = 60 };

/* Call it after dsdn_answered_encode. */
static inline void dsdn_witness_clock_put(uint8_t head[DSDN_WITNESS_ANSWER_LEN], uint64_t time_ms)
{
    dsdn_store32(head + DSDN_WITNESS_CLOCK_AT, (uint32_t)(time_ms / 1000));
}

/* In ms; 0: the witness does not report it. */
static inline uint64_t dsdn_witness_clock(const uint8_t head[DSDN_WITNESS_ANSWER_LEN])
{
    return 1000 * (uint64_t)dsdn_load32(head + DSDN_WITNESS_CLOCK_AT);
}

#endif
