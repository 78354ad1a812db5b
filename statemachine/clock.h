/* clock.h: the fair clock, which measures the time in which the log accepted transactions (docs/formats/state.md).
 *
 * From protocol 3.0.0 on, one batch advances this clock by the progress of its origin's time, but by no more than
 * clock_step_ms.  So an outage of the DA layer or of the sequencer uses up almost none of the time that somebody has to
 * respond.  Deadlines of class DSDN_CLOCK_OBJECTION are readings of this clock.  Under earlier versions it shows batch time. */
#ifndef DSDN_STATEMACHINE_CLOCK_H
#define DSDN_STATEMACHINE_CLOCK_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* dsdn_state_v3: is protocol 3.0.0 or later in force?  For code outside the reducers. */
static inline bool dsdn_state_v3(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(3, 0, 0);
}

/* dsdn_clock_read is the reading in a batch of time_ms whose origin has origin_ms.  Batches continue on a fallback layer while
 * the origin stands still, so their lead over it counts for one step at most.  Readings never decrease. */
static inline uint64_t dsdn_clock_read(const struct dsdn_state *s, uint64_t time_ms, uint64_t origin_ms)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (!dsdn_state_v3(s)) return time_ms;
    uint64_t step = (uint64_t)DSDN_SETTING(s, clock_step_ms);
    if (head->has_primary && time_ms > origin_ms && time_ms - origin_ms > step) time_ms = origin_ms + step;
    return time_ms > head->outage_ms ? time_ms - head->outage_ms : 0;
}

/* dsdn_clock is the reading for a reducer. */
static inline uint64_t dsdn_clock(const struct dsdn_context *c)
{
    return dsdn_v3(c) ? dsdn_clock_read(c->state, c->time_ms, c->origin.time_ms) : c->time_ms;
}

/* dsdn_clock_latest is the reading in the latest batch. */
static inline uint64_t dsdn_clock_latest(const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    return dsdn_clock_read(s, head->time_ms, head->sequence ? head->origin_time : head->time_ms);
}

/* dsdn_clock_wall is the time, in ms since 1970, at which the clock shows `reading` unless there is another outage.  0 stays 0. */
static inline uint64_t dsdn_clock_wall(const struct dsdn_state *s, uint64_t reading)
{
    uint64_t wall;
    if (!reading) return 0;
    return __builtin_add_overflow(reading, dsdn_head(s)->outage_ms, &wall) ? UINT64_MAX : wall;
}

#endif
