#include "sinks/node/drops.h"

#include "log/array.h"

#include <assert.h>
#include <stdlib.h>

bool drops_add(struct drops *d, const struct drop *drop)
{
    if (!ARRAY_ADD(d->all, d->cnt, d->cap, *drop)) return false;
    d->job_cnt += drop->has_job;
    return true;
}

bool drops_have(const struct drops *d, const uint8_t content[32])
{
    for (uint32_t i = 0; i < d->cnt; i++)
        if (dsdn_equal32(d->all[i].content, content)) return true;
    return false;
}

struct drop *drops_waiting(struct drops *d)
{
    for (uint32_t i = 0; i < d->cnt; i++)
        if (!d->all[i].has_job) return &d->all[i];
    return NULL;
}

void drops_start(struct drops *d, struct drop *drop)
{
    assert(!drop->has_job);
    drop->has_job = true;
    d->job_cnt++;
}

void drops_end(struct drops *d, const uint8_t content[32], bool removed)
{
    for (uint32_t i = 0; i < d->cnt; i++) {
        struct drop *drop = &d->all[i];
        if (!drop->has_job || !dsdn_equal32(drop->content, content)) continue;
        d->orphans_removed += removed && drop->is_orphan;
        d->job_cnt--;
        memmove(drop, drop + 1, (--d->cnt - i) * sizeof *drop);
        return;
    }
}

void drops_free(struct drops *d)
{
    free(d->all);
    *d = (struct drops){0};
}
