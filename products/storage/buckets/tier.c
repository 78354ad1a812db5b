#include "products/storage/buckets/tier.h"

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
