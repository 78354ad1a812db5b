#include "adapters/repost.h"

#include "log/hash.h"

#include <assert.h>

enum { DAY_MS = 86400000 };

bool repost_allows(const struct repost *r)
{
    const uint64_t needed = r->today.needed_utia + r->yesterday.needed_utia;
    const uint64_t wasted = r->today.wasted_utia + r->yesterday.wasted_utia;
    uint64_t at_risk = 0;
    if (!r->advance_utia || r->risk_cnt == REPOST_RISKS_MAX) return false;
    for (uint32_t i = 0; i < r->risk_cnt; i++) at_risk += r->risks[i].utia;
    return wasted + at_risk <= needed + (wasted ? 0 : r->advance_utia);
}

void repost_risk(struct repost *r, const struct repost_risk *risk)
{
    assert(r->risk_cnt < REPOST_RISKS_MAX);
    r->risks[r->risk_cnt++] = *risk;
}

void repost_prolong(struct repost *r, const uint8_t commitment[32], uint64_t last_height)
{
    for (uint32_t i = r->risk_cnt; i--;) {
        if (!dsdn_equal32(r->risks[i].commitment, commitment)) continue;
        if (r->risks[i].last_height < last_height) r->risks[i].last_height = last_height;
        return;
    }
}

static void follow_day(struct repost *r, uint64_t day)
{
    if (day <= r->day) return;
    r->yesterday = day == r->day + 1 ? r->today : (struct repost_sums){};
    r->today = (struct repost_sums){};
    r->day = day;
}

static void end_risk(struct repost *r, uint32_t i, bool is_wasted)
{
    if (is_wasted) r->today.wasted_utia += r->risks[i].utia;
    r->risk_cnt--;
    memmove(&r->risks[i], &r->risks[i + 1], (r->risk_cnt - i) * sizeof *r->risks);
}

/* Copies cannot be told apart, so one that lands is taken for the oldest.  The others last longer. */
static void note_copy(struct repost *r, const uint8_t commitment[32])
{
    for (uint32_t i = 0; i < r->risk_cnt; i++) {
        if (!dsdn_equal32(r->risks[i].commitment, commitment)) continue;
        end_risk(r, i, true);
        return;
    }
}

void repost_saw(struct repost *r, const struct dsdn_da_height *h, const uint8_t (*landed)[32],
                uint32_t landed_cnt, uint32_t utia)
{
    uint64_t expected = 0; /* a bit for each blob of `landed` that has not been met yet */
    assert(landed_cnt <= 64);
    for (uint32_t i = 0; i < landed_cnt; i++) expected |= UINT64_C(1) << i;
    follow_day(r, h->time_ms / DAY_MS);
    if (landed_cnt) r->today.needed_utia += utia;

    /* Anything may have landed in heights that were skipped. */
    while (r->risk_cnt && r->height && h->height > r->height + 1) end_risk(r, 0, true);
    r->height = h->height;

    for (uint32_t b = 0; r->risk_cnt && b < h->blob_cnt; b++) {
        uint32_t i = 0;
        if (!h->blobs[b].bytes) continue;
        while (i < landed_cnt && !(expected >> i & 1 && dsdn_equal32(landed[i], h->blobs[b].commitment))) i++;
        if (i < landed_cnt)
            expected &= ~(UINT64_C(1) << i);
        else
            note_copy(r, h->blobs[b].commitment);
    }
    for (uint32_t i = r->risk_cnt; i--;)
        if (r->risks[i].last_height <= h->height) end_risk(r, i, false);
}
