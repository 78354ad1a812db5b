#include "products/audit/saved/files/thinning.h"

#include <assert.h>
#include <stdbool.h>

static uint64_t work_before(const struct series_entry *e)
{
    return e->batches + e->events;
}

size_t thinning_choose(const struct series_entry *list, size_t cnt, uint64_t settled)
{
    uint64_t bytes = 0, narrowest = UINT64_MAX;
    size_t final_cnt = 0, chosen = cnt;
    for (size_t i = 0; i < cnt; i++) {
        assert(!i || list[i - 1].batches <= list[i].batches);
        bytes += list[i].bytes;
        final_cnt += list[i].batches <= settled;
    }
    if (cnt <= SERIES_COUNT_MAX && bytes <= SERIES_BYTES_MAX) return cnt;
    for (size_t i = 0; i + 1 < cnt; i++) {
        const bool is_needed = i + 1 == final_cnt || i == final_cnt;
        const uint64_t gap = work_before(&list[i + 1]) - (i ? work_before(&list[i - 1]) : 0);
        if (is_needed || gap > narrowest) continue;
        narrowest = gap;
        chosen = i;
    }
    return chosen;
}
