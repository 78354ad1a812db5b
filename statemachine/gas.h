/* gas.h: the weight of a bundle, which is known before any reducer runs (docs/rules/gas.md). */
#ifndef DSDN_STATEMACHINE_GAS_H
#define DSDN_STATEMACHINE_GAS_H

#include "statemachine/clock.h"

#define DSDN_GAS_BUNDLE 21000u
#define DSDN_GAS_BYTE   16u

struct dsdn_weight {
    uint64_t gas;
    bool duties;     /* every event has a DUTY line */
    bool governance; /* every event has the line DUTY(GOVERNANCE) */
};

/* dsdn_weight_empty is the weight of a bundle's bytes alone; dsdn_weight_add adds one of its events. */
static inline struct dsdn_weight dsdn_weight_empty(const struct dsdn_bundle *bundle)
{
    return (struct dsdn_weight){DSDN_GAS_BUNDLE + DSDN_GAS_BYTE * (DSDN_BUNDLE_LEN + (uint64_t)bundle->events_len), true, true};
}

static inline void dsdn_weight_add(struct dsdn_weight *w, const struct dsdn_reducer *event)
{
    w->gas += event->gas;
    w->duties &= event->duty != DSDN_GAS_DUTY_NONE;
    w->governance &= event->duty == DSDN_GAS_DUTY_GOVERNANCE;
}

/* dsdn_weigh weighs a bundle that dsdn_prepare has accepted; `ops` are its events. */
static inline struct dsdn_weight dsdn_weigh(const struct dsdn_reducer *reducers, const struct dsdn_bundle *bundle,
                                            const struct dsdn_op *ops)
{
    struct dsdn_weight w = dsdn_weight_empty(bundle);
    for (uint32_t i = 0; i < bundle->event_count; i++) dsdn_weight_add(&w, &reducers[ops[i].event]);
    return w;
}

/* dsdn_frame_gas is the gas that one event with a payload of `len` bytes adds to its bundle. */
static inline uint64_t dsdn_frame_gas(const struct dsdn_reducer *reducer, uint32_t len)
{
    uint32_t head = len < 1u << 7 ? 4 : len < 1u << 14 ? 5 : 6; /* type, version, and the length as a varint */
    return reducer->gas + DSDN_GAS_BYTE * ((uint64_t)head + len);
}

/* dsdn_backlog_admits: may this author's governance events be published during a backlog of deadlines? */
static inline bool dsdn_backlog_admits(const struct dsdn_state *s, const uint8_t author[32])
{
    if (dsdn_sys_founder_find(s, author) != DSDN_NO_ROW) return true;
    uint32_t row = dsdn_state_v4(s) ? dsdn_sys_validator_find(s, author) : DSDN_NO_ROW;
    return row != DSDN_NO_ROW && dsdn_sys_validator_at(s, row)->status == DSDN_VALIDATOR_ACTIVE;
}

/* dsdn_batch_holds: may one batch have this many pool bundles, with this much gas in all?  One always fits, so that no value of
 * batch_gas shuts a bundle out. */
static inline bool dsdn_batch_holds(const struct dsdn_state *s, uint64_t bundles, uint64_t gas)
{
    uint64_t bundles_max = (uint64_t)DSDN_SETTING(s, batch_bundles), gas_max = (uint64_t)DSDN_SETTING(s, batch_gas);
    return bundles <= 1 || ((!bundles_max || bundles <= bundles_max) && (!gas_max || gas <= gas_max));
}

#endif
