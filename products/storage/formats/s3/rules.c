#include "products/storage/formats/s3/rules.h"

#include <stdio.h>
#include <stdlib.h>

enum { SETTING_KEY_CAP = 32 };

const char *const s3_acl_names[S3_ACLS] = {NULL, "authenticated-read", "public-read"};
const char *const s3_block_names[S3_BLOCKS] = {"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy",
                                               "RestrictPublicBuckets"};

enum s3_acl s3_acl_find(const char *name)
{
    for (enum s3_acl acl = S3_ACL_AUTHENTICATED; name && acl < S3_ACLS; acl++)
        if (!strcmp(name, s3_acl_names[acl])) return acl;
    return S3_ACL_PRIVATE;
}

struct reader {
    struct bucket *bucket;
    struct bucket_entry *entry;
    struct dsdn_error *error;
    int rc; /* the first failure */
};

/* Valid until the next call.  NULL: there is none, or reading has failed. */
static const char *setting(struct reader *r, const char *name)
{
    char key[SETTING_KEY_CAP];
    free(r->entry);
    r->entry = NULL;
    (void)snprintf(key, sizeof key, "%c%c%s", (int)BUCKET_INTERNAL, BUCKET_CONFIGURATION, name);
    if (!r->rc) r->rc = bucket_get(r->bucket, bucket_key_of(key), &r->entry, r->error);
    if (r->rc == DSDN_E_NOT_FOUND) r->rc = DSDN_OK;
    return r->entry ? bucket_entry_attribute(r->entry, ":value") : NULL;
}

static bool has_word(const char *text, const char *word)
{
    return text && strstr(text, word);
}

static void read_flags(struct reader *r, struct s3_rules *rules)
{
    rules->acl = s3_acl_find(setting(r, S3_SETTING_ACL));
    rules->object_acls = s3_acl_find(setting(r, S3_SETTING_OBJECT_ACLS));
    rules->owner_enforced = has_word(setting(r, S3_SETTING_OWNERSHIP), S3_OWNER_ENFORCED);
    const char *text = setting(r, S3_SETTING_BLOCK);
    rules->has_block = text != NULL;
    for (size_t i = 0; i < S3_BLOCKS; i++) rules->block[i] = has_word(text, s3_block_names[i]);
    text = setting(r, S3_SETTING_ENCRYPTION);
    rules->has_encryption = text != NULL;
    rules->encrypts = has_word(text, S3_DEFAULT_ENCRYPTION);
    rules->bucket_key = has_word(text, S3_BUCKET_KEY);
    rules->blocks_customer_keys = has_word(text, S3_BLOCKED_ENCRYPTION);
}

static void read_policy(struct reader *r, struct s3_rules *rules)
{
    struct s3_failure failure = {.code = S3_OK};
    const char *text = setting(r, S3_SETTING_POLICY);
    const struct s3_policy_place place = {.bucket = bucket_settings(r->bucket)->name};
    rules->policy_unreadable = text && s3_policy_parse(text, strlen(text), place, &rules->policy, &failure);
    if (failure.code == S3_SLOW_DOWN)
        r->rc = dsdn_fail(r->error, DSDN_E_NO_MEMORY, "out of memory for the settings of a bucket");
}

int s3_rules_load(struct bucket *bucket, struct s3_rules *rules, struct dsdn_error *error)
{
    struct reader r = {.bucket = bucket, .error = error};
    *rules = (struct s3_rules){0};
    read_flags(&r, rules);
    read_policy(&r, rules);
    free(r.entry);
    if (r.rc) s3_rules_free(rules);
    return r.rc;
}

void s3_rules_free(struct s3_rules *rules)
{
    s3_policy_free(rules->policy);
    free(rules->cors);
    *rules = (struct s3_rules){0};
}

enum s3_acl s3_rules_effective(const struct s3_rules *rules, enum s3_acl acl)
{
    return rules->owner_enforced || rules->block[S3_IGNORE_ACLS] ? S3_ACL_PRIVATE : acl;
}

unsigned s3_rules_exposure(const struct s3_rules *rules)
{
    const struct s3_policy_traits policy = s3_policy_traits(rules->policy);
    unsigned ways = 0;
    if (rules->policy_unreadable) return 0;
    if (s3_rules_effective(rules, rules->acl) == S3_ACL_PUBLIC) ways |= S3_PUBLIC_LISTING;
    if (s3_rules_effective(rules, rules->object_acls) == S3_ACL_PUBLIC) ways |= S3_PUBLIC_OBJECTS;
    if (policy.anonymous && !(policy.is_public && rules->block[S3_RESTRICT_POLICY])) ways |= S3_PUBLIC_POLICY;
    return ways;
}
