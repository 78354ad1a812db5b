#include "services/host/disk_trend.h"

#include "roles/amount.h"

#include <sys/param.h>

enum {
    HOUR_MS = 3600000,
    DAY_MS = 24 * HOUR_MS,
    IDLE_DAILY_BYTES = 32 << 20,
    RESERVE_BYTES = 256 << 20 /* with less, a host writes no day files */
};

uint64_t disk_trend_runway_s(struct disk_trend *d, uint64_t free_bytes, uint64_t now_ms)
{
    if (!d->cnt || now_ms >= d->hourly[(d->cnt - 1) % DISK_TREND_SAMPLES].ms + HOUR_MS)
        d->hourly[d->cnt++ % DISK_TREND_SAMPLES] = (struct disk_sample){free_bytes, now_ms};
    const struct disk_sample *oldest =
        &d->hourly[d->cnt < DISK_TREND_SAMPLES ? 0 : d->cnt % DISK_TREND_SAMPLES];
    uint64_t used = dsdn_capped_sub(oldest->free_bytes, free_bytes);
    uint64_t daily = d->cnt > 1 ? dsdn_mul_div(used, DAY_MS, now_ms - oldest->ms) : 0;
    return dsdn_mul_div(dsdn_capped_sub(free_bytes, RESERVE_BYTES), DAY_MS / 1000,
                        MAX(daily, IDLE_DAILY_BYTES));
}
