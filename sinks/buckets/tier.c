#include "sinks/buckets/tier.h"

#include "roles/amount.h"
#include "sinks/buckets/private.h"

enum { COMMIT_SHARE = 5, WAIT_SHARE = 2 }; /* of the RPO */

uint32_t bucket_holders(const struct bucket_settings *settings)
{
    const struct bucket_erasure code = settings->features.erasure;
    return code.data ? (uint32_t)code.data + code.parity : settings->copies;
}

int bucket_tier_check(const struct bucket_settings *settings, struct dsdn_error *error)
{
    return tier_check_redundancy(settings->features.tier, settings->copies, settings->features.erasure.parity,
                                 error);
}

int bucket_tier_complete(const struct bucket_settings *now, unsigned *which, struct bucket_settings *change,
                         struct dsdn_error *error)
{
    struct bucket_features *f = &change->features;
    if (!(*which & BUCKET_SET_TIER)) f->tier = now->features.tier;
    if (*which & (BUCKET_SET_COPIES | BUCKET_SET_ERASURE)) return bucket_tier_check(change, error);
    if (!(*which & BUCKET_SET_TIER)) return DSDN_OK;
    f->erasure = now->features.erasure;
    change->copies =
        f->tier && f->tier != now->features.tier && !f->erasure.data ? tier_copies(f->tier) : now->copies;
    if (change->copies != now->copies) *which |= BUCKET_SET_COPIES;
    return bucket_tier_check(change, error);
}

/* The time of day covers a restart, and the monotonic clock a step of that time. */
static uint64_t oldest_write_age(const struct bucket *b)
{
    if (!b->unpublished) return 0;
    uint64_t by_date = dsdn_capped_sub(b->space->time_ms, b->unpublished->header.time_ms);
    uint64_t by_ticks = dsdn_capped_sub(b->space->now_ms, b->oldest_ms);
    return by_date > by_ticks ? by_date : by_ticks;
}

/* A command acknowledges nothing before its end.  With an RPO of 0, each write asks for its own commit. */
bool bucket_tier_commit_due(const struct bucket *b)
{
    uint64_t rpo_ms = tier_terms[b->settings.features.tier].rpo_ms;
    return rpo_ms && !b->space->options.flushes && oldest_write_age(b) >= rpo_ms / COMMIT_SHARE;
}

bool bucket_tier_needs_log(const struct bucket *b)
{
    uint8_t tier = b->settings.features.tier;
    return tier && oldest_write_age(b) >= tier_terms[tier].rpo_ms / WAIT_SHARE;
}
