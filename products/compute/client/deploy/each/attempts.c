#include "products/compute/client/deploy/each/attempts.h"

#include "products/compute/client/work/series.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

/* A workload ends within half a period, and is then kept for one more. */
enum { PERIODS = 3 };

static void name_attempt(const uint8_t print[32], uint64_t period, uint64_t number, uint8_t name[32])
{
    uint8_t message[48];
    memcpy(message, print, 32);
    dsdn_store64(message + 32, period);
    dsdn_store64(message + 40, number);
    dsdn_tagged("dsdn/each/attempt/1", message, sizeof message, name);
}

struct each_attempts each_attempts_of(const struct dsdn *a, const uint8_t print[32],
                                      bool (*is_lost)(void *self, const struct dsdn_row_workload *w),
                                      void *self)
{
    /* The first attempts of an earlier period may have expired before the later ones. */
    enum { GAP_MAX = 16 };
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint64_t now = dsdn_head(s)->time_ms / (uint64_t)DSDN_SETTING(s, claim_ms);
    struct each_attempts found = {0};
    for (uint64_t period = now < PERIODS ? 0 : now - PERIODS + 1; period <= now; period++) {
        for (uint64_t number = 0, gap = 0; gap < (period == now ? 1 : GAP_MAX); number++) {
            name_attempt(print, period, number, found.next_name);
            const uint32_t row = client_series_find(a, found.next_name);
            gap = row == DSDN_NO_ROW ? gap + 1 : 0;
            if (gap) continue;
            const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
            found.cnt++;
            if (w->state <= DSDN_WORK_DONE && !is_lost(self, w)) found.usable = w;
        }
    }
    return found;
}
