/* buckets.c: creates, lists and deletes buckets, and answers for the configurations that cannot change. */
#include "services/s3/call.h"

#include <stdio.h>

enum { BUCKETS_PAGE_MAX = 10000, LOCATION_MAX = 64 };

struct page {
    struct call *call;
    const char *prefix, *after;
    uint64_t room;
    bool truncated;
    char last[BUCKET_NAME_MAX + 1];
};

static void add_bucket(void *self, struct bucket *bucket)
{
    struct page *p = self;
    struct call *c = p->call;
    const struct bucket_settings *s = bucket_settings(bucket);
    if (!s3_scope_allows(&c->caller.key.scope, S3_MAY_SEE, s->name, NULL)) return;
    if ((p->prefix && strncmp(s->name, p->prefix, strlen(p->prefix)) != 0) || (p->after && strcmp(s->name, p->after) <= 0)) return;
    p->truncated = !p->room;
    if (p->truncated) return;
    p->room--;
    memcpy(p->last, s->name, sizeof p->last);
    s3_xml_open(&c->out, "Bucket");
    s3_xml_string(&c->out, "Name", s->name);
    s3_xml_date(&c->out, "CreationDate", s->created_ms);
    s3_xml_close(&c->out, "Bucket");
}

int op_list_buckets(struct task *t)
{
    struct call *c = call_of(t);
    struct page p = {.call = c, .prefix = s3_param(c->request, "prefix"), .after = s3_param(c->request, "continuation-token"), .room = UINT64_MAX};
    const char *max = s3_param(c->request, "max-buckets");
    if (max && (!parse_number(max, &p.room) || !p.room || p.room > BUCKETS_PAGE_MAX))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "max-buckets must be an integer from 1 to %d.", BUCKETS_PAGE_MAX);
    dsdn_text_clear(&c->out);
    s3_xml_begin(&c->out, "ListAllMyBucketsResult");
    call_xml_owner(c, &c->out, "Owner");
    s3_xml_open(&c->out, "Buckets");
    int rc = space_list(t->tasks->options.space, add_bucket, &p, &t->error);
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

static int keep_location(struct task *t)
{
    struct call *c = call_of(t);
    return call_put_setting(c, "location", s3_xml_child_text(c->document, "LocationConstraint"), answer_created);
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
    int rc = t->body.len ? call_parse(c, "CreateBucketConfiguration") : DSDN_OK;
    if (rc) return rc;
    const char *location = s3_xml_child_text(c->document, "LocationConstraint");
    if (location && strlen(location) > LOCATION_MAX) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The location constraint is too long.");

    if (c->bucket) bucket_release(c->bucket);
    c->bucket = NULL;
    rc = space_find(space, name, &c->bucket, &t->error);
    if (rc != DSDN_E_NOT_FOUND) return rc ? rc : task_settle(t, c->bucket, space_serial(space), TASK_UNCHANGED, answer_created);
    if (!s3_scope_allows(&c->caller.key.scope, S3_MAY_MANAGE, name, NULL))
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "An access key with a prefix cannot create buckets.");
    snprintf(settings.name, sizeof settings.name, "%s", name);
    if ((rc = space_create(space, &settings, &c->bucket, &serial, &t->error))) return rc;
    c->created_ms = bucket_settings(c->bucket)->created_ms;
    return location && *location ? task_then(t, keep_location) : task_settle(t, c->bucket, serial, TASK_PLAIN, answer_created);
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
    struct bucket_settings settings = *bucket_settings(c->bucket);
    settings.deleted = true;
    rc = bucket_configure(c->bucket, BUCKET_SET_DELETED, &settings, &serial, &t->error);
    return rc ? rc : task_settle(t, c->bucket, serial, TASK_PLAIN, answer_204);
}

int op_get_location(struct task *t)
{
    struct call *c = call_of(t);
    const char *location;
    int rc = call_get_setting(c, "location", &location);
    if (rc) return rc;
    s3_xml_begin(&c->out, "LocationConstraint");
    if (location && strcmp(location, "us-east-1") != 0) s3_url_encode(&c->out, location, strlen(location), true);
    return call_send_xml(c, "LocationConstraint");
}

int op_get_versioning(struct task *t)
{
    s3_xml_begin(&call_of(t)->out, "VersioningConfiguration");
    return call_send_xml(call_of(t), "VersioningConfiguration");
}

int op_absent(struct task *t)
{
    return call_refuse(call_of(t), call_of(t)->operation->absent);
}

/* ---- ACLs, of buckets and objects: the owner has full control, and nobody else has anything ---- */

int op_get_acl(struct task *t)
{
    struct call *c = call_of(t);
    int rc = c->request->key ? call_find_object(c) : DSDN_OK;
    if (rc) return rc;
    s3_xml_begin(&c->out, "AccessControlPolicy");
    call_xml_owner(c, &c->out, "Owner");
    dsdn_text_format(&c->out, "<AccessControlList><Grant>"
                              "<Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"CanonicalUser\">");
    s3_xml_string(&c->out, "ID", t->tasks->options.owner);
    s3_xml_string(&c->out, "DisplayName", OWNER_NAME);
    dsdn_text_format(&c->out, "</Grantee><Permission>FULL_CONTROL</Permission></Grant></AccessControlList>");
    return call_send_xml(c, "AccessControlPolicy");
}

static bool grants_owner_only(const struct call *c)
{
    const struct s3_xml *grant = s3_xml_child(s3_xml_child(c->document, "AccessControlList"), "Grant");
    const char *id = s3_xml_child_text(s3_xml_child(grant, "Grantee"), "ID"), *permission = s3_xml_child_text(grant, "Permission");
    return id && permission && !s3_xml_next(grant) && !strcmp(id, c->task.tasks->options.owner) && !strcmp(permission, "FULL_CONTROL");
}

int op_put_acl(struct task *t)
{
    struct call *c = call_of(t);
    int rc = c->request->key ? call_find_object(c) : DSDN_OK;
    if (!rc && (t->body.len || !s3_header(c->request, "x-amz-acl"))) rc = call_parse(c, "AccessControlPolicy");
    if (rc) return rc;
    if (c->document && !grants_owner_only(c)) return CALL_REFUSE(c, S3_ACL_NOT_SUPPORTED, "The only ACL is full control for the owner.");
    return call_write(c, NULL, 0, answer_200);
}
