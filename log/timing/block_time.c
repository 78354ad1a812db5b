#include "log/timing/block_time.h"

#include <assert.h>

enum { SPAN = 200, SPANS = 5, SPANS_LEAST = 3, FASTEST_MS = 400, SLOWEST_MS = 30000 };

uint64_t block_time_measure(uint64_t newest, block_time_source *source, void *self)
{
    uint64_t sorted[SPANS], end_ms, start_ms;
    uint32_t cnt = 0;
    if (newest <= (uint64_t)SPAN * SPANS_LEAST || !source(self, newest, &end_ms)) return 0;
    for (uint64_t end = newest; cnt < SPANS && end > SPAN; end -= SPAN, end_ms = start_ms) {
        if (!source(self, end - SPAN, &start_ms) || start_ms > end_ms) break;
        uint32_t at = cnt++;
        for (; at && sorted[at - 1] > end_ms - start_ms; at--) sorted[at] = sorted[at - 1];
        sorted[at] = end_ms - start_ms;
    }
    return cnt < SPANS_LEAST ? 0 : sorted[(cnt - 1) / 2] / SPAN;
}

uint64_t block_time_nominal(uint64_t measured_ms)
{
    bool is_near = measured_ms >= BLOCK_TIME_USUAL * 9 / 10 && measured_ms <= BLOCK_TIME_USUAL * 11 / 10;
    return is_near || measured_ms < FASTEST_MS || measured_ms > SLOWEST_MS ? BLOCK_TIME_USUAL : measured_ms;
}

uint64_t block_time_scale(uint64_t heights, uint64_t block_ms)
{
    assert(block_ms && heights <= UINT32_MAX);
    return heights * BLOCK_TIME_USUAL / block_ms;
}

/* price_notice is large enough to give the block time exactly, and origin_lag_max confirms it. */
uint64_t block_time_of_genesis(const struct dsdn_ev_genesis_declared *g)
{
    const uint32_t notice = DSDN_PARAMETER_price_notice, lag = DSDN_PARAMETER_origin_lag_max;
    int64_t heights = dsdn_genesis_parameter(g, notice);
    if (heights <= 0) return BLOCK_TIME_USUAL;
    uint64_t ms = block_time_nominal((uint64_t)(dsdn_parameters[notice].value * BLOCK_TIME_USUAL / heights));
    uint64_t expected = block_time_scale((uint64_t)dsdn_parameters[lag].value, ms);
    return (uint64_t)dsdn_genesis_parameter(g, lag) == expected ? ms : BLOCK_TIME_USUAL;
}
