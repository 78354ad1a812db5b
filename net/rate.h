/* rate.h: a token bucket.  A zeroed one is full. */
#ifndef DSDN_NET_RATE_H
#define DSDN_NET_RATE_H

#include <stdbool.h>
#include <stdint.h>

struct rate {
    uint64_t full_us; /* the time at which it is full again */
};

/* `amount` tokens arrive every period_ms, and the bucket holds `burst`. */
struct rate_limit {
    uint64_t amount, period_ms, burst;
};

static inline uint64_t rate_cost_us(struct rate_limit limit, uint64_t tokens)
{
    return tokens * limit.period_ms * 1000 / limit.amount;
}

/* rate_wait_ms is the time until that many tokens can be taken; 0: now. */
static inline uint64_t rate_wait_ms(const struct rate *r, struct rate_limit limit, uint64_t tokens, uint64_t now_ms)
{
    uint64_t from_us = r->full_us > now_ms * 1000 ? r->full_us : now_ms * 1000;
    uint64_t needed_us = from_us + rate_cost_us(limit, tokens), allowed_us = now_ms * 1000 + rate_cost_us(limit, limit.burst);
    return needed_us <= allowed_us ? 0 : (needed_us - allowed_us + 999) / 1000;
}

/* rate_charge takes tokens even if they are not there: later takers wait for longer. */
static inline void rate_charge(struct rate *r, struct rate_limit limit, uint64_t tokens, uint64_t now_ms)
{
    r->full_us = (r->full_us > now_ms * 1000 ? r->full_us : now_ms * 1000) + rate_cost_us(limit, tokens);
}

/* rate_merge leaves the emptier of the two in r. */
static inline void rate_merge(struct rate *r, struct rate other)
{
    if (other.full_us > r->full_us) *r = other;
}

static inline bool rate_take(struct rate *r, struct rate_limit limit, uint64_t tokens, uint64_t now_ms)
{
    if (rate_wait_ms(r, limit, tokens, now_ms)) return false;
    rate_charge(r, limit, tokens, now_ms);
    return true;
}

#endif
