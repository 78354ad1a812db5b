/* rules_cache.c: keeps the parsed rules of buckets, so that a request does not look them up. */
#include "products/storage/s3/call.h"

#include "products/storage/buckets/configuration.h"

#include <stdlib.h>

static struct cached_rules *slot_of(struct rules_cache *cache, const char *bucket)
{
    return &cache->slots[dsdn_crc32c(0, bucket, strlen(bucket)) % RULES_SLOTS];
}

static int load(struct call *c, struct bucket *bucket, struct s3_rules *rules)
{
    const struct raw_key key = setting_key(S3_SETTING_CORS);
    struct bucket_entry *cors = NULL;
    struct s3_failure ignored;
    int rc = call_find(c, bucket, raw_key_view(&key), &cors);
    if (!rc) rc = s3_rules_load(bucket, rules, &c->task.error);
    const char *text = cors && !rc ? bucket_entry_attribute(cors, ":value") : NULL;
    if (text && strlen(text) <= S3_CORS_MAX &&
        s3_xml_parse(text, strlen(text), "CORSConfiguration", &rules->cors, &ignored))
        rules->cors = NULL;
    free(cors);
    return rc;
}

int call_rules(struct call *c, struct bucket *bucket, const struct s3_rules **rules)
{
    const char *name = bucket_settings(bucket)->name;
    struct cached_rules *slot = slot_of(&c->api->rules, name);
    struct s3_rules loaded;
    *rules = &slot->rules;
    if (slot->stamp == bucket_configuration_stamp(bucket)) return DSDN_OK;
    int rc = load(c, bucket, &loaded);
    if (rc)
        return rc == DSDN_E_INCOMPLETE ? DSDN_E_IO : rc; /* for a write, that code would mean a low balance */
    s3_rules_free(&slot->rules);
    slot->rules = loaded;
    slot->stamp = bucket_configuration_stamp(bucket);
    memcpy(slot->bucket, name, sizeof slot->bucket);
    return DSDN_OK;
}

bool rules_were_public(struct rules_cache *cache, const char *bucket)
{
    const struct cached_rules *slot = slot_of(cache, bucket);
    return !strcmp(slot->bucket, bucket) && (s3_rules_exposure(&slot->rules) & S3_PUBLIC_LISTING);
}

void rules_cache_free(struct rules_cache *cache)
{
    for (size_t i = 0; i < RULES_SLOTS; i++)
        if (cache->slots[i].stamp) s3_rules_free(&cache->slots[i].rules);
}
