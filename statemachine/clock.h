/* clock.h: the fair clock, which measures the time in which the log accepted transactions (docs/rules/README.md).
 *
 * A reading is batch time less head.outage_ms, and readings never decrease.  From protocol 3.0.0 on, one batch advances the clock
 * by no more than clock_step_ms, and the clock stops one step after the DA layer's latest block.  So an outage of the DA layer or
 * of the sequencer uses up almost none of the time that somebody has to respond.  Deadlines of class DSDN_CLOCK_OBJECTION are
 * readings of this clock.  Under earlier versions it shows batch time. */
#ifndef DSDN_STATEMACHINE_CLOCK_H
#define DSDN_STATEMACHINE_CLOCK_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* dsdn_state_v3: is protocol 3.0.0 or later in force?  For code outside the reducers. */
static inline bool dsdn_state_v3(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(3, 0, 0);
}

/* dsdn_state_v4: the same for protocol 4.0.0. */
static inline bool dsdn_state_v4(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(4, 0, 0);
}

/* dsdn_state_v5: the same for protocol 5.0.0. */
static inline bool dsdn_state_v5(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(5, 0, 0);
}

/* dsdn_state_v6: the same for protocol 6.0.0. */
static inline bool dsdn_state_v6(const struct dsdn_state *s)
{
    return dsdn_head(s)->version >= DSDN_PROTOCOL(6, 0, 0);
}

/* dsdn_clock_at is the reading at time_ms, which is not before the latest batch, unless there is another outage. */
static inline uint64_t dsdn_clock_at(const struct dsdn_state *s, uint64_t time_ms)
{
    return time_ms > dsdn_head(s)->outage_ms ? time_ms - dsdn_head(s)->outage_ms : 0;
}

/* dsdn_clock is the reading for a reducer. */
static inline uint64_t dsdn_clock(const struct dsdn_context *c)
{
    return dsdn_clock_at(c->state, c->time_ms);
}

/* dsdn_clock_latest is the reading in the latest batch. */
static inline uint64_t dsdn_clock_latest(const struct dsdn_state *s)
{
    return dsdn_clock_at(s, dsdn_head(s)->time_ms);
}

/* dsdn_clock_wall is the time, in ms since 1970, at which the clock shows `reading` unless there is another outage.  0 stays 0. */
static inline uint64_t dsdn_clock_wall(const struct dsdn_state *s, uint64_t reading)
{
    uint64_t wall;
    if (!reading) return 0;
    return __builtin_add_overflow(reading, dsdn_head(s)->outage_ms, &wall) ? UINT64_MAX : wall;
}

#endif
