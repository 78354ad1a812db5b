/* features_change.c: which features a bucket may get. */
#include "products/storage/buckets/private.h"

#include "products/storage/buckets/tier.h"

static int check_operators(const struct space *s, struct bucket_erasure code, struct dsdn_error *error)
{
    if (!code.data) return DSDN_OK;
    unsigned operators = s->options.remote->operators(s->options.remote->self),
             needed = bucket_erasure_operators(code);
    if (operators >= needed) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the erasure code %u+%u needs nodes of %u operators, two of them for repairs; this network has %u",
        code.data, code.parity, needed, operators);
}

static int check_tier(const struct space *s, const struct bucket_settings *settings, struct dsdn_error *error)
{
    const struct bucket_remote *remote = s->options.remote;
    uint8_t tier = settings->features.tier;
    return tier ? remote->offers_tier(remote->self, tier, tier_copies(tier), error) : DSDN_OK;
}

/* `after` is what the change would make of them. */
static const char *fault_of_change(unsigned which, const struct bucket_features *given,
                                   struct bucket_features after)
{
    if (which & BUCKET_SET_LOCK && after.lock.enabled && !given->lock.enabled)
        return "object lock cannot be turned off";
    if (which & BUCKET_SET_VERSIONING && after.versioning != given->versioning)
        return after.lock.enabled ? "versioning stays on in a bucket with object lock"
                                  : "versioning can be suspended, but not turned off";
    if (which & BUCKET_SET_VOLUME_SIZE) after.volume_size = given->volume_size;
    return bucket_features_fault(&after);
}

int features_change(const struct space *s, unsigned which, const struct bucket_features *given,
                    struct bucket_settings *settings, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!(which & BUCKET_SET_FEATURES)) return DSDN_OK;
    transaction_set_features(which, given, &settings->features);
    const char *fault = fault_of_change(which, given, settings->features);
    if (fault) return dsdn_fail(error, DSDN_E_USAGE, "%s", fault);
    if (which & BUCKET_SET_LOCK && (rc = lock_check_rule(s, &given->lock, error))) return rc;
    if (which & BUCKET_SET_TIER && (rc = check_tier(s, settings, error))) return rc;
    return which & BUCKET_SET_ERASURE ? check_operators(s, given->erasure, error) : DSDN_OK;
}

int features_start(const struct space *s, const struct bucket_features *given,
                   struct bucket_settings *settings, struct dsdn_error *error)
{
    unsigned which = 0;
    if (given->erasure.data) which |= BUCKET_SET_ERASURE;
    if (given->volume_size) which |= BUCKET_SET_VOLUME_SIZE;
    if (given->versioning) which |= BUCKET_SET_VERSIONING;
    if (given->lock.enabled) which |= BUCKET_SET_LOCK;
    if (given->tier) which |= BUCKET_SET_TIER;
    int rc = features_change(s, which, given, settings, error);
    return rc ? rc : bucket_tier_check(settings, error);
}

int space_check_features(const struct space *s, const struct bucket_settings *settings,
                         struct dsdn_error *error)
{
    struct bucket_settings started = *settings;
    int rc = dsdn_protocol_require_full(space_log(s).protocol, error);
    return rc ? rc : features_start(s, &settings->features, &started, error);
}

int bucket_check_features(const struct bucket *b, unsigned which, const struct bucket_features *features,
                          struct dsdn_error *error)
{
    struct bucket_settings settings = b->settings;
    return features_change(b->space, which, features, &settings, error);
}
