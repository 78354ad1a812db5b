#include "services/host/backlog.h"

#include <sys/param.h>

enum { SAMPLE_MS = 1000, SAMPLES = 8, PACE_HEIGHTS = 32 };

void backlog_note(struct host_backlog *b, const struct dsdn_da_height *height)
{
    if (height->height <= b->newest.height) return;
    b->newest = (struct dsdn_da_head){height->height, height->time_ms};
    if (!b->first.height) b->first = b->newest;
}

static uint64_t credible_head(const struct host_backlog *b, const struct backlog_view *v)
{
    if (!v->is_claim) return v->head;
    const uint64_t heights = b->newest.height - b->first.height;
    if (heights < PACE_HEIGHTS || b->newest.time_ms <= b->first.time_ms || v->time_ms < b->newest.time_ms)
        return 0;
    const uint64_t block_ms = ((b->newest.time_ms - b->first.time_ms - 1) / heights) + 1;
    return MIN(v->head, b->newest.height + ((v->time_ms - b->newest.time_ms) / block_ms));
}

static void sample(struct host_backlog *b, const struct backlog_view *v)
{
    const uint64_t passed_ms = v->now_ms - b->sampled_ms;
    if (b->sampled_want && passed_ms < SAMPLE_MS) return;
    if (b->sampled_want && v->want >= b->sampled_want) {
        const double rate = 1000 * (double)(v->want - b->sampled_want) / (double)passed_ms;
        /* A long turn, such as one with a checkpoint, weighs as much as it took. */
        const double weight =
            b->rate > 0 ? (double)passed_ms / (double)(passed_ms + (SAMPLES * SAMPLE_MS)) : 1;
        b->rate += weight * (rate - b->rate);
    }
    b->sampled_ms = v->now_ms;
    b->sampled_want = v->want;
}

/* The head never falls, because peers come and go with their claims. */
void backlog_judge(struct host_backlog *b, const struct backlog_view *v)
{
    const uint64_t head = MAX(b->head, credible_head(b, v));
    if (!v->is_behind || head < v->want || head - v->want < BACKLOG_FAR_HEIGHTS) {
        *b = (struct host_backlog){.first = b->first, .newest = b->newest};
        return;
    }
    b->head = head;
    sample(b, v);
    b->seconds_left = b->rate >= 1 ? (uint64_t)((double)(head - v->want) / b->rate) + 1 : 0;
}
