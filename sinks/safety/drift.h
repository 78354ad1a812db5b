/* drift.h: what a change of the block time has broken: periods in heights that no longer last as long as the
 * genesis meant, and scheduled changes that would arrive early.  Without check->block_ms nothing drifts. */
#ifndef DSDN_SINKS_SAFETY_DRIFT_H
#define DSDN_SINKS_SAFETY_DRIFT_H

#include "sinks/safety/safety.h"

enum { DRIFT_PERIODS = 3 };

struct drift {
    uint32_t parameter;
    uint64_t lasts_ms, meant_ms;
    uint64_t heights; /* that correct it */
};

/* Returns their number.  They come in the order in which to correct them. */
uint32_t drift_periods(const struct safety *check, struct drift out[DRIFT_PERIODS]);

/* The lowest height above `after` for which a parameter change or an upgrade is scheduled; 0: none. */
uint64_t drift_next_scheduled(const struct dsdn_state *s, uint64_t after);

/* The Unix time at which the height is now expected. */
uint64_t drift_arrival_ms(const struct safety *check, uint64_t height);

/* It comes more than an hour, and more than a fifth of the remaining time, before planned_ms. */
bool drift_is_early(const struct safety *check, uint64_t height, uint64_t planned_ms);

#endif
