/* buckets.c: creates, lists and deletes buckets, and answers for the configurations that cannot change. */
#include "products/storage/s3/call.h"

#include "products/storage/buckets/tails.h"

#include "products/storage/buckets/lifecycle.h"

#include <stdio.h>
#include <strings.h>

enum { BUCKETS_PAGE_MAX = 10000, LOCATION_MAX = 64 };
#define DEFAULT_REGION "us-east-1"
#define LOCK_HEADER    "x-amz-bucket-object-lock-enabled"

struct page {
    struct call *call;
    const char *prefix, *after, *region;
    int failure; /* of reading a bucket's region */
    uint64_t room;
    bool truncated;
    char last[BUCKET_NAME_MAX + 1];
};

static bool is_in_region(struct page *p, struct bucket *bucket)
{
    const char *location = NULL;
    if (!p->failure) p->failure = call_get_setting(p->call, bucket, "location", &location);
    return !p->failure && !strcmp(location ? location : DEFAULT_REGION, p->region);
}

static void add_bucket(void *self, struct bucket *bucket)
{
    struct page *p = self;
    struct call *c = p->call;
    const struct bucket_settings *s = bucket_settings(bucket);
    if (!s3_scope_allows(&c->caller.key.scope, S3_MAY_SEE, s->name, NULL)) return;
    if ((p->prefix && strncmp(s->name, p->prefix, strlen(p->prefix)) != 0) || (p->after && strcmp(s->name, p->after) <= 0)) return;
    if (p->truncated || (p->region && !is_in_region(p, bucket))) return;
    p->truncated = !p->room;
    if (p->truncated) return;
    p->room--;
    memcpy(p->last, s->name, sizeof p->last);
    s3_xml_open(&c->out, "Bucket");
    s3_xml_string(&c->out, "Name", s->name);
    s3_xml_date(&c->out, "CreationDate", s->created_ms);
    s3_xml_string(&c->out, "BucketRegion", p->region);
    s3_xml_close(&c->out, "Bucket");
}

int op_list_buckets(struct task *t)
{
    struct call *c = call_of(t);
    struct page p = {.call = c, .prefix = s3_param(c->request, "prefix"), .after = s3_param(c->request, "continuation-token"), .room = UINT64_MAX};
    const char *max = s3_param(c->request, "max-buckets"), *region = s3_param(c->request, "bucket-region");
    if (region && *region) p.region = region;
    if (max && (!parse_number(max, &p.room) || !p.room || p.room > BUCKETS_PAGE_MAX))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "max-buckets must be an integer from 1 to %d.", BUCKETS_PAGE_MAX);
    dsdn_text_clear(&c->out);
    s3_xml_begin(&c->out, "ListAllMyBucketsResult");
    call_xml_owner(c, &c->out, "Owner");
    s3_xml_open(&c->out, "Buckets");
    struct bucket *only = t->tasks->options.only;
    if (only) add_bucket(&p, only);
    int rc = only ? DSDN_OK : space_list(t->tasks->options.space, add_bucket, &p, &t->error);
    if (!rc) rc = p.failure;
    if (rc) return rc == DSDN_E_INCOMPLETE ? DSDN_E_IO : rc; /* a client would take a shorter list for the whole */
    s3_xml_close(&c->out, "Buckets");
    s3_xml_string(&c->out, "ContinuationToken", p.truncated ? p.last : NULL);
    s3_xml_string(&c->out, "Prefix", p.prefix);
    return call_send_xml(c, "ListAllMyBucketsResult");
}

static int answer_created(struct task *t)
{
    struct call *c = call_of(t);
    char location[BUCKET_NAME_MAX + 2];
    snprintf(location, sizeof location, "/%s", c->request->bucket);
    call_header(c, "Location", location);
    return answer_200(t);
}

/* The settings that CreateBucket asks for. */
struct creation {
    uint32_t cnt;
    struct dsdn_pair settings[SETTINGS_MAX];
};

static int read_creation(struct call *c, struct creation *asked)
{
    const char *ownership = s3_header(c->request, "x-amz-object-ownership"), *tags = NULL;
    int rc = c->task.body.len ? call_parse(c, "CreateBucketConfiguration") : DSDN_OK;
    if (rc || (rc = call_read_tags(c, s3_xml_child(c->document, "Tags"), &tags))) return rc;
    const char *location = s3_xml_child_text(c->document, "LocationConstraint");
    if (location && strlen(location) > LOCATION_MAX) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The location constraint is too long.");
    /* Every writer is the bucket's owner, so all three hold. */
    if (ownership && *ownership && !name_listed(OWNERSHIPS, ownership))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "x-amz-object-ownership must be one of " OWNERSHIPS ".");
    const struct dsdn_pair all[SETTINGS_MAX] = {{"location", location}, {S3_SETTING_OWNERSHIP, ownership}, {"tags", tags},
                                                {S3_SETTING_ACL, s3_acl_names[c->permission.acl]}};
    for (size_t i = 0; i < SETTINGS_MAX; i++)
        if (all[i].value && *all[i].value) asked->settings[asked->cnt++] = all[i];
    return DSDN_OK;
}

static bool asks_for_lock(const struct call *c)
{
    const char *value = s3_header(c->request, LOCK_HEADER);
    return value && !strcasecmp(value, "true");
}

static int enable_lock(struct call *c, struct bucket_features *features)
{
    if (!c->caller.key.scope.admin) return call_decline(c, S3_ACCESS_DENIED, LOCK_HEADER, "Creating a bucket with object lock " NEEDS_ADMIN);
    features->lock.enabled = true;
    return DSDN_OK;
}

static int keep_settings(struct task *t)
{
    struct creation asked = {0};
    int rc = read_creation(call_of(t), &asked);
    return rc ? rc : call_put_settings(call_of(t), asked.settings, asked.cnt, answer_created);
}

static int confirm_acl(struct call *c)
{
    const struct s3_rules *rules;
    if (!c->permission.sets_acl || call_bucket_is_plain(c)) return DSDN_OK;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc || rules->acl == c->permission.acl) return rc;
    return call_decline(c, S3_BUCKET_ALREADY_OWNED, "x-amz-acl", "The bucket exists, with another ACL. PutBucketAcl replaces it.");
}

/* The settings of an existing bucket stay.  Clients send their region with every CreateBucket, and any region reaches the bucket. */
static int confirm_existing(struct task *t)
{
    struct call *c = call_of(t);
    struct creation asked = {0};
    int rc = read_creation(c, &asked);
    if (!rc) rc = confirm_acl(c);
    if (!rc && asks_for_lock(c) && !bucket_settings(c->bucket)->features.lock.enabled)
        rc = call_decline(c, S3_BUCKET_ALREADY_OWNED, LOCK_HEADER, "The bucket exists, without object lock. PutObjectLockConfiguration enables it.");
    for (const struct dsdn_pair *s = asked.settings; !rc && s < asked.settings + asked.cnt; s++) {
        const char *stored;
        if (!strcmp(s->name, S3_SETTING_ACL)) continue;
        if ((rc = call_get_setting(c, c->bucket, s->name, &stored)) || (stored && !strcmp(stored, s->value))) continue;
        if (!strcmp(s->name, "tags"))
            rc = call_decline(c, S3_BUCKET_ALREADY_OWNED, "Tags", "The bucket exists, with other tags. PutBucketTagging replaces them.");
        else
            call_ignore(c, !strcmp(s->name, "location") ? "LocationConstraint" : "x-amz-object-ownership");
    }
    if (rc) return rc;
    if (bucket_head_names_other_writer(c->bucket)) return task_then(t, answer_created); /* the log has it */
    return task_settle(t, c->bucket, space_serial(t->tasks->options.space), TASK_UNCHANGED, answer_created);
}

/* Clients create their bucket before they upload, so that succeeds for every key that may write to it, as in S3's us-east-1. */
int op_create_bucket(struct task *t)
{
    struct call *c = call_of(t);
    struct space *space = t->tasks->options.space;
    const char *name = c->request->bucket;
    struct bucket_settings settings = t->tasks->options.defaults;
    uint64_t serial;
    if (bucket_name_check(name, &t->error)) return CALL_REFUSE(c, S3_INVALID_BUCKET_NAME, "%s", t->error.message);
    struct creation asked = {0};
    int rc = read_creation(c, &asked);
    if (rc) return rc;

    if (c->bucket) bucket_release(c->bucket);
    c->bucket = NULL;
    rc = space_find(space, name, &c->bucket, &t->error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    if ((rc = call_check_encryption(c)) || (rc = call_check_acl(c))) return rc;
    if (c->bucket) return task_then(t, confirm_existing);
    if (!s3_scope_allows(&c->caller.key.scope, S3_MAY_MANAGE, name, NULL))
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "An access key with a prefix cannot create buckets.");
    if (asks_for_lock(c) && (rc = enable_lock(c, &settings.features))) return rc;
    snprintf(settings.name, sizeof settings.name, "%s", name);
    if ((rc = space_create(space, &settings, &c->bucket, &serial, &t->error))) return rc;
    c->created_ms = bucket_settings(c->bucket)->created_ms;
    return asked.cnt || c->permission.acl ? task_then(t, keep_settings) : task_settle(t, c->bucket, serial, TASK_PLAIN, answer_created);
}

/* Without the admin right, a key must not shed these settings by deleting the bucket and creating it again. */
static int check_versions(struct call *c)
{
    const struct lifecycle *lifecycle;
    bool any = false;
    int rc = versions_exist(c->bucket, &any, &c->task.error);
    if (rc || (rc = bucket_lifecycle(c->bucket, &lifecycle, &c->task.error))) return rc;
    if (any) return CALL_REFUSE(c, S3_BUCKET_NOT_EMPTY, "The bucket has versions or delete markers.");
    return has_versions(c->bucket) || lifecycle->cnt ? call_need_admin(c, "Deleting a bucket with versioning or lifecycle rules") : DSDN_OK;
}

int op_delete_bucket(struct task *t)
{
    static const uint8_t snapshots[] = {BUCKET_INTERNAL, BUCKET_SNAPSHOTS};
    const struct dsdn_view everything = {snapshots, 0}, named = {snapshots, sizeof snapshots};
    struct call *c = call_of(t);
    uint64_t serial;
    int rc = call_seek(c, everything);
    if (rc || (rc = call_next(c, everything))) return rc;
    if (c->entry && c->entry->key.bytes[0] != BUCKET_INTERNAL) return call_refuse(c, S3_BUCKET_NOT_EMPTY);
    if ((rc = call_seek(c, named)) || (rc = call_next(c, named))) return rc;
    if (c->entry) return CALL_REFUSE(c, S3_BUCKET_NOT_EMPTY, "The bucket has snapshots.");
    if ((rc = check_versions(c))) return rc;
    struct bucket_settings settings = *bucket_settings(c->bucket);
    settings.deleted = true;
    rc = bucket_configure(c->bucket, BUCKET_SET_DELETED, &settings, &serial, &t->error);
    return rc ? rc : task_settle(t, c->bucket, serial, TASK_PLAIN, answer_204);
}

int op_get_location(struct task *t)
{
    struct call *c = call_of(t);
    const char *location;
    int rc = call_get_setting(c, c->bucket, "location", &location);
    if (rc) return rc;
    s3_xml_begin(&c->out, "LocationConstraint");
    if (location && strcmp(location, DEFAULT_REGION) != 0) s3_url_encode(&c->out, location, strlen(location), true);
    return call_send_xml(c, "LocationConstraint");
}

int op_absent(struct task *t)
{
    return call_refuse(call_of(t), call_of(t)->operation->absent);
}
