/* lifecycle.c: keeps a bucket's lifecycle rules in memory, since each S3 read and write of an object needs
 * them. */
#include "products/storage/buckets/lifecycle.h"

#include "products/storage/buckets/configuration.h"
#include "products/storage/buckets/private.h"

#include <stdlib.h>

#define LIFECYCLE_KEY "\377c" LIFECYCLE_SETTING

struct lifecycle_cache {
    struct lifecycle lifecycle;
    uint64_t stamp; /* of the configuration when it was read */
};

static int reload(struct bucket *b, struct lifecycle_cache *cache, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    struct lifecycle fresh = {0};
    int rc = bucket_get(b, bucket_key_of(LIFECYCLE_KEY), &entry, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    const char *text = entry ? bucket_entry_attribute(entry, ":value") : NULL;
    rc = text ? lifecycle_parse(text, &fresh, error) : DSDN_OK;
    free(entry);
    if (rc == DSDN_E_NO_MEMORY) return rc;
    fresh.edition = cache->lifecycle.edition + 1;
    lifecycle_clear(&cache->lifecycle);
    *cache = (struct lifecycle_cache){fresh, bucket_configuration_stamp(b)};
    return DSDN_OK;
}

int bucket_lifecycle(struct bucket *b, const struct lifecycle **lifecycle, struct dsdn_error *error)
{
    static const struct lifecycle none;
    if (!b->lifecycle) b->lifecycle = calloc(1, sizeof *b->lifecycle);
    struct lifecycle_cache *cache = b->lifecycle;
    *lifecycle = cache ? &cache->lifecycle : &none;
    if (!cache) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for lifecycle rules");
    int rc = bucket_follow(b, error);
    if (rc || (cache->lifecycle.edition && cache->stamp == bucket_configuration_stamp(b))) return rc;
    return reload(b, cache, error);
}

uint64_t bucket_lifecycle_upload_days(const struct bucket *b)
{
    int64_t days = 0;
    for (uint32_t i = 0; b->lifecycle && i < b->lifecycle->lifecycle.cnt; i++) {
        const struct lifecycle_rule *rule = &b->lifecycle->lifecycle.rules[i];
        if (rule->enabled && rule->upload_days >= days) days = rule->upload_days + 1; /* until midnight */
    }
    return (uint64_t)days;
}

void bucket_lifecycle_forget(struct bucket *b)
{
    if (b->lifecycle) lifecycle_clear(&b->lifecycle->lifecycle);
    free(b->lifecycle);
    b->lifecycle = NULL;
}
