#include "apps/dsdn/bucket_settings.h"

#include "products/storage/client/buckets/space.h"
#include "products/storage/client/files/lock.h"
#include "products/storage/client/folders/address.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/tier.h"

#include <stdlib.h>
#include <strings.h>

static int read_features(const struct options *o, struct bucket_features *f, struct dsdn_error *error)
{
    if (o->erasure && o->copies)
        return dsdn_fail(error, DSDN_E_USAGE, "a bucket has either --copies or --erasure");
    int rc = o->erasure ? bucket_erasure_parse(o->erasure, &f->erasure, error) : DSDN_OK;
    if (!rc && o->bucket.volume_size)
        rc = bucket_volume_size_parse(o->bucket.volume_size, &f->volume_size, error);
    if (rc || !o->bucket.versioning) return rc;
    if (strcmp(o->bucket.versioning, "on") == 0) f->versioning = BUCKET_VERSIONING_ON;
    if (strcmp(o->bucket.versioning, "suspended") == 0) f->versioning = BUCKET_VERSIONING_SUSPENDED;
    return f->versioning ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--versioning must be on or suspended");
}

static int read_tier(const struct options *o, struct bucket_settings *settings, struct dsdn_error *error)
{
    int rc = tier_parse(o->tier, &settings->features.tier, error);
    if (rc || !settings->features.tier) return rc;
    if (!o->copies) settings->copies = tier_copies(settings->features.tier);
    return bucket_tier_check(settings, error);
}

int options_for_bucket(const struct options *o, const char *text, struct bucket_settings *settings,
                       struct dsdn_error *error)
{
    char name[2 * BUCKET_NAME_MAX];
    int len = snprintf(name, sizeof name, "%s", text + (folder_is_address(text) ? strlen(FOLDER_SCHEME) : 0));
    if (len > 0 && (size_t)len < sizeof name && name[len - 1] == '/') name[len - 1] = 0;
    int rc = client_bucket_settings(name, o->is_public, o->cipher, (uint8_t)o->copies, settings, error);
    if (!rc && o->keep && !cli_duration(o->keep, &settings->keep_ms))
        return dsdn_fail(error, DSDN_E_USAGE, "--keep needs a time of at most %ud, such as 0, 30m, 24h or 7d",
                         CLI_DAYS_MAX);
    if (!rc) rc = read_features(o, &settings->features, error);
    return rc ? rc : read_tier(o, settings, error);
}

unsigned options_bucket_changes(const struct options *o)
{
    unsigned which = 0;
    if (o->copies) which |= BUCKET_SET_COPIES;
    if (o->cipher) which |= BUCKET_SET_ENC;
    if (o->keep) which |= BUCKET_SET_KEEP;
    if (o->erasure) which |= BUCKET_SET_ERASURE;
    if (o->tier) which |= BUCKET_SET_TIER;
    if (o->bucket.volume_size) which |= BUCKET_SET_VOLUME_SIZE;
    if (o->bucket.versioning) which |= BUCKET_SET_VERSIONING;
    return which;
}

bool options_have_lock_rule(const struct options *o)
{
    return o->bucket.object_lock || o->lock || o->bucket.lock_mode;
}

static int read_retention(const char *text, struct bucket_lock_rule *rule, struct dsdn_error *error)
{
    uint64_t seconds = 0;
    int rc = strcmp(text, "0") == 0 ? DSDN_OK : client_lock_parse(text, &seconds, error);
    if (rc) return rc;
    bool in_years = text[strlen(text) - 1] == 'y';
    if (!in_years && seconds * 1000 % LOCK_DAY_MS)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the default lock of a bucket is in days or years, such as 30d or 1y");
    rule->days = in_years ? 0 : (uint16_t)(seconds * 1000 / LOCK_DAY_MS);
    rule->years = in_years ? (uint16_t)strtoul(text, NULL, 10) : 0;
    if (!rule->mode) rule->mode = BUCKET_LOCK_COMPLIANCE;
    if (!seconds) rule->mode = BUCKET_LOCK_NONE;
    return DSDN_OK;
}

int options_for_lock_rule(const struct options *o, struct bucket_lock_rule *rule, struct dsdn_error *error)
{
    const char *mode = o->bucket.lock_mode;
    rule->enabled |= o->bucket.object_lock || (o->lock && strcmp(o->lock, "0") != 0);
    int rc = o->lock ? read_retention(o->lock, rule, error) : DSDN_OK;
    if (rc || !mode) return rc;
    if (!rule->mode) return dsdn_fail(error, DSDN_E_USAGE, "--lock-mode needs --lock with a duration");
    for (rule->mode = BUCKET_LOCK_GOVERNANCE; rule->mode <= BUCKET_LOCK_COMPLIANCE; rule->mode++)
        if (strcasecmp(mode, lock_mode_name(rule->mode)) == 0) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--lock-mode must be compliance or governance");
}

const struct cli_option bucket_setting_options[] = {
    {"keep", 0, CLI_TEXT, "TIME", AT(keep),
     .doc =
         "how long earlier states of a bucket are kept, such as 0, 30m or 7d (30d; 24h on a development network)"},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), .doc = "do not encrypt: anyone can read the bucket"},
    {"volume-size", 0, CLI_TEXT, "SIZE", AT(bucket.volume_size),
     .doc = "size of a full volume, 64MiB to 4GiB; small volumes cost more fees, and make a purge cheaper (4GiB)\n"
            "With an erasure code, a volume may be K times as large."},
    {"versioning", 0, CLI_TEXT, "STATE", AT(bucket.versioning), .words = "on suspended",
     .doc = "on: keep every replaced or deleted file as a version; or suspended"},
    {"object-lock", 0, CLI_FLAG, NULL, AT(bucket.object_lock),
     .doc = "let S3 clients lock versions; this turns versioning on for good"},
    {"lock", 0, CLI_TEXT, "DURATION", AT(lock),
     .doc = "lock the snapshot, or each new version, for this long, such as 30d; set: 0 for none\n"
            "For `create` and `set`, this is the default lock of new versions, in days or years."},
    {"lock-mode", 0, CLI_TEXT, "MODE", AT(bucket.lock_mode), .words = "compliance governance",
     .doc = "compliance (the default): the log enforces it; governance: only the writer does\n"
            "This applies to the bucket's default lock."},
    {.name = NULL}};
