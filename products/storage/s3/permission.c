/* permission.c: decides whether a request may do something.
 *
 * A Deny of the bucket's policy refuses it.  Otherwise the key's scope, an Allow or an ACL must permit it. */
#include "products/storage/s3/call.h"

#include "net/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define POLICY_ACTIONS "s3:GetBucketPolicy s3:PutBucketPolicy s3:DeleteBucketPolicy"
/* Each could lift a restriction from the key that asks for it. */
#define OWNER_ACTIONS                                                                                        \
    "s3:PutBucketPolicy s3:DeleteBucketPolicy s3:PutBucketPublicAccessBlock s3:PutBucketOwnershipControls"
#define ACL_BUCKET_ACTIONS "s3:ListBucket s3:ListBucketVersions s3:ListBucketMultipartUploads"
#define ACL_OBJECT_ACTIONS "s3:GetObject s3:GetObjectAttributes"

/* ---- the names of actions ---- */

/* Other operations have an action of their own name. */
static const struct {
    const char *action, *operations;
} shared_actions[] = {
    {"s3:GetObject", "GetObject HeadObject"},
    {"s3:PutObject",
     "PutObject PostObject CopyObject CreateMultipartUpload UploadPart UploadPartCopy CompleteMultipartUpload"},
    {"s3:DeleteObject", "DeleteObject DeleteObjects"},
    {"s3:ListBucket", "ListObjects ListObjectsV2 HeadBucket"},
    {"s3:ListBucketVersions", "ListObjectVersions"},
    {"s3:ListBucketMultipartUploads", "ListMultipartUploads"},
    {"s3:ListMultipartUploadParts", "ListParts"},
    {"s3:GetBucketCORS", "GetBucketCors"},
    {"s3:PutBucketCORS", "PutBucketCors DeleteBucketCors"},
    {"s3:PutBucketTagging", "DeleteBucketTagging"},
    {"s3:GetEncryptionConfiguration", "GetBucketEncryption"},
    {"s3:PutEncryptionConfiguration", "PutBucketEncryption DeleteBucketEncryption"},
    {"s3:GetLifecycleConfiguration", "GetBucketLifecycle*"},
    {"s3:PutLifecycleConfiguration", "PutBucketLifecycle* DeleteBucketLifecycle"},
    {"s3:GetReplicationConfiguration", "GetBucketReplication"},
    {"s3:GetBucketObjectLockConfiguration", "GetObjectLockConfiguration"},
    {"s3:PutBucketObjectLockConfiguration", "PutObjectLockConfiguration"},
    {"s3:GetBucketPublicAccessBlock", "GetPublicAccessBlock"},
    {"s3:PutBucketPublicAccessBlock", "PutPublicAccessBlock DeletePublicAccessBlock"},
    {"s3:PutBucketOwnershipControls", "DeleteBucketOwnershipControls"},
};

const char *operation_action(const struct operation *op, char buffer[ACTION_CAP])
{
    if (op->without_bucket) return NULL;
    for (size_t i = 0; i < sizeof shared_actions / sizeof *shared_actions; i++)
        if (name_listed(shared_actions[i].operations, op->name)) return shared_actions[i].action;
    (void)snprintf(buffer, ACTION_CAP, "s3:%s", op->name);
    return buffer;
}

/* s3:GetObjectAcl becomes s3:GetObjectVersionAcl, where S3 has such an action. */
static const char *version_action(const char *action, char buffer[ACTION_CAP])
{
    const char *rest = strstr(action, "Object");
    if (!rest) return action;
    rest += strlen("Object");
    (void)snprintf(buffer, ACTION_CAP, "%.*sVersion%s", (int)(rest - action), action, rest);
    return s3_policy_knows_action(buffer) ? buffer : action;
}

/* ---- the caller ---- */

bool call_is_secure(const struct call *c)
{
    const char *forwarded = dsdn_request_header(c->task.request, "X-Forwarded-Proto");
    return c->task.tasks->options.https && !name_listed_any_case(forwarded, "http");
}

static bool is_owner(const struct call *c)
{
    const struct s3_key *key = &c->caller.key;
    return s3_scope_allows(&key->scope, S3_MAY_MANAGE, c->request->bucket, NULL) &&
           (key->scope.admin || (!strcmp(key->scope.buckets, "*") && !key->expires));
}

static bool in_scope(const struct call *c, const char *bucket, struct deed deed)
{
    return s3_scope_allows(&c->caller.key.scope, deed.right, bucket,
                           deed.right == S3_MAY_LIST ? deed.prefix : deed.key);
}

static int deny(struct call *c)
{
    if (!c->caller.anonymous)
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "The scope of the access key does not allow this request.");
    s3_fail(&c->failure, S3_ACCESS_DENIED);
    return TASK_REFUSED;
}

/* ---- the policy ---- */

struct hearing {
    const char *bucket;
    const struct s3_rules *rules;
    struct bucket_entry *object; /* NULL: there is none, or it does not matter */
};

static void describe_caller(const struct call *c, struct s3_policy_request *r)
{
    const char *token = s3_header(c->request, "x-amz-security-token");
    dsdn_request_address(c->task.request, r->address);
    r->secure = call_is_secure(c);
    if (c->caller.anonymous) return;
    r->user = &c->caller.key;
    r->temporary = token && *token;
    r->auth_type = c->form ? "POST" : c->caller.presigned ? "REST-QUERY-STRING" : "REST-HEADER";
    r->signature_version = *c->caller.chain.scope ? "AWS4-HMAC-SHA256" : "AWS";
}

static enum s3_verdict consult(const struct call *c, const struct hearing *h, struct deed deed)
{
    struct s3_source source;
    struct s3_failure failure;
    char action[ACTION_CAP], source_path[sizeof source];
    if (!h->rules->policy) return h->rules->policy_unreadable ? S3_POLICY_DENIES : S3_POLICY_SILENT;
    struct s3_policy_request r = {
        .action = deed.version ? version_action(deed.action, action) : deed.action,
        .bucket = h->bucket,
        .key = deed.key,
        .http = c->request,
        .prefix = deed.prefix,
        .version = deed.version,
        .existing_tags = h->object ? bucket_entry_attribute(h->object, ATTRIBUTE_TAGS) : NULL,
        .request_tags =
            c->operation->start == op_put_tags ? c->tags.bytes : s3_header(c->request, "x-amz-tagging"),
        .time_ms = clock_time(),
        .continues_upload = deed.right == S3_MAY_WRITE && name_listed(c->operation->subresource, "uploadId"),
        .prepares_upload = name_listed("CreateMultipartUpload UploadPart*", c->operation->name),
    };
    describe_caller(c, &r);
    if (c->operation->copies &&
        !s3_source_parse(s3_header(c->request, "x-amz-copy-source"), &source, &failure)) {
        (void)snprintf(source_path, sizeof source_path, "%s/%s", source.bucket, source.key);
        r.copy_source = source_path;
    }
    enum s3_verdict verdict = s3_policy_judge(h->rules->policy, &r);
    bool restricted = c->caller.anonymous && !(s3_rules_exposure(h->rules) & S3_PUBLIC_POLICY);
    return verdict == S3_POLICY_ALLOWS && restricted ? S3_POLICY_SILENT : verdict;
}

/* ---- grants beyond the scope ---- */

static bool acl_admits(const struct call *c, const struct hearing *h, enum s3_acl acl)
{
    return s3_rules_effective(h->rules, acl) >= (c->caller.anonymous ? S3_ACL_PUBLIC : S3_ACL_AUTHENTICATED);
}

static bool acl_may_grant(const struct call *c, const struct hearing *h, struct deed deed)
{
    if (!deed.key) return name_listed(ACL_BUCKET_ACTIONS, deed.action) && acl_admits(c, h, h->rules->acl);
    return name_listed(ACL_OBJECT_ACTIONS, deed.action) && acl_admits(c, h, h->rules->object_acls);
}

static bool may_list(const struct call *c, const struct hearing *h, const char *prefix)
{
    const struct deed listing = {.action = "s3:ListBucket", .prefix = prefix};
    enum s3_verdict verdict = consult(c, h, listing);
    return verdict == S3_POLICY_ALLOWS || (verdict == S3_POLICY_SILENT && acl_may_grant(c, h, listing));
}

static int find_object(struct call *c, struct bucket *bucket, struct deed deed, struct hearing *h)
{
    struct version_id id;
    c->permission.provisional = true;
    if (h->object || bucket_key_check(bucket_key_of(deed.key), NULL) ||
        (deed.version && version_id_parse(deed.version, &id, NULL)))
        return DSDN_OK;
    int rc = call_find_version(c, bucket, deed.key, deed.version ? &id : NULL, &h->object);
    if (h->object && version_is_marker(h->object)) {
        free(h->object);
        h->object = NULL;
    }
    return rc;
}

/* Only a caller who may list a key learns that it is missing. */
static int grant_read(struct call *c, struct bucket *bucket, struct deed deed, struct hearing *h,
                      bool allowed)
{
    bool by_acl = acl_may_grant(c, h, deed);
    if (!allowed && !by_acl && !may_list(c, h, deed.key)) return deny(c);
    int rc = c->permission.charged_day_ms ? DSDN_OK : call_charge_anonymous(c, 0); /* the lookup has a cost */
    if (rc || (rc = find_object(c, bucket, deed, h))) return rc;
    if (!h->object) return may_list(c, h, deed.key) ? DSDN_OK : deny(c);
    by_acl &= acl_admits(c, h, s3_acl_find(bucket_entry_attribute(h->object, ATTRIBUTE_ACL)));
    return allowed || by_acl ? DSDN_OK : deny(c);
}

static int grant(struct call *c, struct bucket *bucket, struct deed deed, struct hearing *h, bool allowed)
{
    /* A conflict copy has the content of another key, which the policy may protect. */
    if (deed.key && key_begins(bucket_key_of(deed.key), bucket_key_of(BUCKET_CONFLICTS))) return deny(c);
    if (deed.right == S3_MAY_READ) return grant_read(c, bucket, deed, h, allowed);
    if (!allowed && !acl_may_grant(c, h, deed)) return deny(c);
    c->caller.key.scope.admin = false; /* it holds only within the scope */
    return c->permission.charged_day_ms ? DSDN_OK : call_charge_anonymous(c, 0);
}

static int judge(struct call *c, struct bucket *bucket, struct deed deed, struct hearing *h)
{
    bool scoped = in_scope(c, h->bucket, deed);
    if (c->caller.anonymous && !s3_rules_exposure(h->rules)) return deny(c);
    int rc =
        deed.key && s3_policy_traits(h->rules->policy).reads_tags ? find_object(c, bucket, deed, h) : DSDN_OK;
    if (rc) return rc;
    enum s3_verdict verdict = consult(c, h, deed);
    if (verdict != S3_POLICY_DENIES)
        return scoped ? DSDN_OK : grant(c, bucket, deed, h, verdict == S3_POLICY_ALLOWS);
    if (!scoped) return deny(c);
    if (h->rules->policy_unreadable)
        return CALL_REFUSE(
            c, S3_ACCESS_DENIED,
            "This gateway cannot obey the bucket's policy. Upgrade it, or replace the policy.");
    return CALL_REFUSE(c, S3_ACCESS_DENIED, "The bucket's policy denies %s%s.", deed.action,
                       deed.version ? " for a version" : "");
}

/* To a stranger, a bucket that is missing or fails looks like a private one. */
static int open_rules(struct call *c, const char *name, struct bucket **bucket, bool scoped,
                      const struct s3_rules **rules)
{
    int rc = call_open(c, name, bucket);
    if (!rc) rc = call_rules(c, *bucket, rules);
    return !rc || rc == DSDN_E_AGAIN || scoped || rules_were_public(&c->api->rules, name) ? rc : deny(c);
}

int call_permit(struct call *c, const char *name, struct bucket **bucket, struct deed deed)
{
    struct hearing h = {.bucket = name};
    int rc = open_rules(c, name, bucket, in_scope(c, name, deed), &h.rules);
    if (rc) return rc;
    /* Without versioning, versionId=null must not get around what a policy says about the object. */
    if (deed.version && (!*deed.version || !has_versions(*bucket))) deed.version = NULL;
    rc = judge(c, *bucket, deed, &h);
    free(h.object);
    return rc;
}

/* ---- whole requests ---- */

static int permit_own(struct call *c, struct deed deed)
{
    return call_permit(c, c->request->bucket, &c->bucket, deed);
}

/* What an operation does besides its own action. */
static int permit_extras(struct call *c, struct deed deed)
{
    static const struct dsdn_pair extras[] = {
        {"x-amz-tagging", "s3:PutObjectTagging"},
        {"x-amz-object-lock-mode", "s3:PutObjectRetention"},
        {"x-amz-object-lock-legal-hold", "s3:PutObjectLegalHold"},
        {"x-amz-bypass-governance-retention", "s3:BypassGovernanceRetention"},
        {"x-amz-object-attributes", "s3:GetObject"},
    };
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < sizeof extras / sizeof *extras; i++) {
        const char *value = s3_header(c->request, extras[i].name);
        deed.action = extras[i].value;
        if (value && *value && strcasecmp(value, "false") != 0 &&
            name_listed(c->operation->headers, extras[i].name))
            rc = permit_own(c, deed);
    }
    return rc;
}

int call_permit_deletion(struct call *c, const char *key, const char *version)
{
    const struct deed deed = {S3_MAY_WRITE, "s3:DeleteObject", key, version, NULL};
    int rc = permit_own(c, deed);
    return rc ? rc : permit_extras(c, deed);
}

static int permit_tagging(struct call *c, struct deed deed)
{
    const char *tags;
    c->permission.provisional = true;
    if (!c->permission.started) return DSDN_OK;
    int rc = call_parse(c, "Tagging");
    if (!rc) rc = call_read_tags(c, s3_xml_child(c->document, "TagSet"), &tags);
    return rc ? rc : permit_own(c, deed);
}

static int permit_by_rules(struct call *c, struct deed deed, bool scoped, const struct s3_rules *rules)
{
    task_step *start = c->operation->start;
    if (is_owner(c) && name_listed(POLICY_ACTIONS, deed.action)) return DSDN_OK;
    bool lifts = name_listed(OWNER_ACTIONS, deed.action) ||
                 (start == op_delete_bucket && (rules->policy || rules->has_block));
    if (scoped && lifts && !is_owner(c))
        return CALL_REFUSE(
            c, S3_ACCESS_DENIED,
            "Changing or removing the access rules of a bucket needs an access key without limits, or one from `dsdn s3 key add NAME --admin`.");
    if (start == op_delete_objects)
        return scoped || rules->policy ? DSDN_OK : deny(c); /* each key is judged */
    if (start == op_put_tags && deed.key && rules->policy) return permit_tagging(c, deed);
    int rc = permit_own(c, deed);
    return rc ? rc : permit_extras(c, deed);
}

int call_permit_operation(struct call *c)
{
    const struct s3_request *r = c->request;
    const struct operation *op = c->operation;
    const struct s3_rules *rules;
    char action[ACTION_CAP];
    struct deed deed = {.right = op->action,
                        .key = r->key,
                        .prefix = op->action == S3_MAY_LIST ? s3_param(r, "prefix") : NULL};
    bool scoped =
        (call_reads(c) || c->caller.key.scope.write) && (!r->bucket || in_scope(c, r->bucket, deed));
    if (op->without_bucket) return scoped ? DSDN_OK : deny(c);
    int rc = open_rules(c, r->bucket, &c->bucket, scoped, &rules);
    if (rc) return rc;
    if (scoped && op->action != S3_MAY_MANAGE && !rules->policy && !rules->policy_unreadable) return DSDN_OK;
    deed.action = operation_action(op, action);
    if (name_listed(op->params, "versionId")) deed.version = s3_param(r, "versionId");
    return permit_by_rules(c, deed, scoped, rules);
}

int call_permit_sharing(struct call *c)
{
    const struct s3_request *r = c->request;
    const struct s3_key *key = &c->caller.key;
    const char *version = s3_param(r, "versionId");
    const struct deed sharing = {S3_MAY_WRITE, r->key ? "s3:PutObjectAcl" : "s3:PutBucketAcl", r->key,
                                 version, NULL};
    const struct deed reading = {r->key ? S3_MAY_READ : S3_MAY_LIST,
                                 r->key ? "s3:GetObject" : "s3:ListBucket", r->key, version, NULL};
    struct hearing h = {.bucket = r->bucket, .rules = &(struct s3_rules){0}};
    int rc = c->bucket ? call_rules(c, c->bucket, &h.rules) : DSDN_OK;
    if (rc) return rc;
    enum s3_verdict verdict = consult(c, &h, sharing);
    if (verdict == S3_POLICY_ALLOWS) return DSDN_OK;
    if (verdict == S3_POLICY_DENIES)
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "The bucket's policy denies %s.", sharing.action);
    if (is_owner(c)) return DSDN_OK;
    if (key->expires || !s3_scope_allows(&key->scope, S3_MAY_MANAGE, r->bucket, NULL))
        return CALL_REFUSE(
            c, S3_ACCESS_DENIED,
            "An access key with a prefix or an expiry cannot let others read, unless the bucket's policy allows it s3:PutObjectAcl.");
    return c->bucket ? permit_own(c, reading) : DSDN_OK;
}
