/* policy.c: the statements of a bucket policy: their principals, actions and resources. */
#include "products/storage/formats/s3/policy_private.h"

#include <stdio.h>
#include <stdlib.h>

#define RESOURCE_ARN "arn:aws:s3:::"
enum { RESOURCE_CAP = sizeof RESOURCE_ARN + 64 + S3_KEY_MAX };

/* Action or NotAction, and so on. */
struct selector {
    json_t *items;
    bool negated;
};

struct statement {
    bool allows;
    struct selector principals, actions, resources;
    json_t *conditions;
};

struct s3_policy {
    struct dsdn_json_document document;
    struct s3_policy_traits traits;
    size_t cnt;
    struct statement statements[];
};

static const char *text_at(struct selector s, size_t i)
{
    return json_string_value(policy_item(s.items, i));
}

static bool selects(struct selector s, const char *text, bool any_case)
{
    for (size_t i = 0; i < policy_item_cnt(s.items); i++)
        if (policy_matches(text_at(s, i), text, any_case)) return !s.negated;
    return s.negated;
}

/* What follows the prefix, or NULL. */
static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) != 0 ? NULL : text + strlen(prefix);
}

/* ---- actions ---- */

enum { OF_BUCKET = 1, OF_OBJECT = 2, READS = 4, WRITES = 8, GRANTABLE = READS | WRITES };

static const struct action {
    const char *name;
    unsigned flags;
} actions[] = {
    {"s3:GetObject", OF_OBJECT | READS},
    {"s3:GetObjectVersion", OF_OBJECT | READS},
    {"s3:GetObjectAcl", OF_OBJECT | READS},
    {"s3:GetObjectVersionAcl", OF_OBJECT | READS},
    {"s3:GetObjectAttributes", OF_OBJECT | READS},
    {"s3:GetObjectVersionAttributes", OF_OBJECT | READS},
    {"s3:GetObjectTagging", OF_OBJECT | READS},
    {"s3:GetObjectVersionTagging", OF_OBJECT | READS},
    {"s3:GetObjectRetention", OF_OBJECT | READS},
    {"s3:GetObjectLegalHold", OF_OBJECT | READS},
    {"s3:ListMultipartUploadParts", OF_OBJECT | READS},
    {"s3:PutObject", OF_OBJECT | WRITES},
    {"s3:DeleteObject", OF_OBJECT | WRITES},
    {"s3:AbortMultipartUpload", OF_OBJECT | WRITES},
    {"s3:PutObjectAcl", OF_OBJECT | WRITES},
    {"s3:PutObjectVersionAcl", OF_OBJECT | WRITES},
    {"s3:PutObjectTagging", OF_OBJECT | WRITES},
    {"s3:PutObjectVersionTagging", OF_OBJECT | WRITES},
    {"s3:DeleteObjectTagging", OF_OBJECT | WRITES},
    {"s3:DeleteObjectVersionTagging", OF_OBJECT | WRITES},
    {"s3:PutObjectRetention", OF_OBJECT | WRITES},
    {"s3:PutObjectLegalHold", OF_OBJECT | WRITES},
    {"s3:DeleteObjectVersion", OF_OBJECT},
    {"s3:BypassGovernanceRetention", OF_OBJECT},
    {"s3:ListBucket", OF_BUCKET | READS},
    {"s3:ListBucketVersions", OF_BUCKET | READS},
    {"s3:ListBucketMultipartUploads", OF_BUCKET | READS},
    {"s3:GetBucketAcl", OF_BUCKET | READS},
    {"s3:GetBucketCORS", OF_BUCKET | READS},
    {"s3:GetBucketLocation", OF_BUCKET | READS},
    {"s3:GetBucketObjectLockConfiguration", OF_BUCKET | READS},
    {"s3:GetBucketOwnershipControls", OF_BUCKET | READS},
    {"s3:GetBucketPolicyStatus", OF_BUCKET | READS},
    {"s3:GetBucketPublicAccessBlock", OF_BUCKET | READS},
    {"s3:GetBucketTagging", OF_BUCKET | READS},
    {"s3:GetBucketVersioning", OF_BUCKET | READS},
    {"s3:GetBucketWebsite", OF_BUCKET | READS},
    {"s3:GetEncryptionConfiguration", OF_BUCKET | READS},
    {"s3:GetLifecycleConfiguration", OF_BUCKET | READS},
    {"s3:GetReplicationConfiguration", OF_BUCKET | READS},
    {"s3:DeleteBucket", OF_BUCKET},
    {"s3:GetBucketPolicy", OF_BUCKET},
    {"s3:PutBucketPolicy", OF_BUCKET},
    {"s3:DeleteBucketPolicy", OF_BUCKET},
    {"s3:PutBucketAcl", OF_BUCKET},
    {"s3:PutBucketCORS", OF_BUCKET},
    {"s3:PutBucketObjectLockConfiguration", OF_BUCKET},
    {"s3:PutBucketOwnershipControls", OF_BUCKET},
    {"s3:PutBucketPublicAccessBlock", OF_BUCKET},
    {"s3:PutBucketTagging", OF_BUCKET},
    {"s3:PutBucketVersioning", OF_BUCKET},
    {"s3:PutEncryptionConfiguration", OF_BUCKET},
    {"s3:PutLifecycleConfiguration", OF_BUCKET},
    {NULL, 0},
};

/* Those of all selected actions together. */
static unsigned selected_flags(struct selector s)
{
    unsigned flags = 0;
    for (const struct action *a = actions; a->name; a++)
        if (selects(s, a->name, true)) flags |= a->flags;
    return flags;
}

static unsigned action_flags(const char *name)
{
    const struct action *a = actions;
    while (a->name && strcmp(a->name, name) != 0) a++;
    return a->flags;
}

bool s3_policy_knows_action(const char *action)
{
    return action_flags(action) != 0;
}

static int check_actions(const struct statement *s, struct s3_failure *failure)
{
    for (size_t i = 0; i < policy_item_cnt(s->actions.items); i++) {
        unsigned flags = selected_flags((struct selector){policy_item(s->actions.items, i), false});
        if (!flags)
            return POLICY_REFUSE(failure, "The action %.100s is not supported.", text_at(s->actions, i));
        if (s->allows && !s->actions.negated && !(flags & GRANTABLE))
            return POLICY_REFUSE(failure,
                                 "A policy can deny %.100s, but only an access key can carry that right.",
                                 text_at(s->actions, i));
    }
    return S3_OK;
}

/* ---- resources ---- */

/* Whether a pattern can match the bucket, its objects, both or neither. */
static unsigned resource_flags(const char *pattern, const char *bucket)
{
    char name[RESOURCE_CAP];
    const char *path = strcmp(pattern, "*") != 0 ? after(pattern, RESOURCE_ARN) : pattern;
    if (!path) return 0;
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(path, "/"), path);
    if (!policy_matches(name, bucket, false)) return 0;
    if (strchr(path, '/')) return OF_OBJECT;
    return strchr(name, '*') ? OF_BUCKET | OF_OBJECT : OF_BUCKET;
}

static int check_resources(const struct statement *s, const char *bucket, struct s3_failure *failure)
{
    unsigned all = 0;
    for (size_t i = 0; i < policy_item_cnt(s->resources.items); i++) {
        unsigned flags = resource_flags(text_at(s->resources, i), bucket);
        if (!flags)
            return POLICY_REFUSE(failure, "The resource %.100s is not within " RESOURCE_ARN "%s.",
                                 text_at(s->resources, i), bucket);
        all |= flags;
    }
    if (s->resources.negated || (all & selected_flags(s->actions))) return S3_OK;
    return POLICY_REFUSE(failure,
                         "No action of a statement applies to its resources. The bucket is " RESOURCE_ARN
                         "%s, and its objects are " RESOURCE_ARN "%s/*.",
                         bucket, bucket);
}

/* ---- principals ---- */

struct principal {
    enum { UNKNOWN, EVERYONE, ACCOUNT, USER, FEDERATED_USER } kind;
    const char *account, *name;
    size_t account_len;
};

static struct principal read_principal(const char *text)
{
    const char *iam = after(text, "arn:aws:iam::"), *sts = after(text, "arn:aws:sts::");
    struct principal p = {.account = iam ? iam : sts ? sts : text};
    p.account_len = strcspn(p.account, ":");
    const char *rest = p.account + p.account_len;
    if (strchr(text, '*'))
        p.kind = text[1] ? UNKNOWN : EVERYONE;
    else if (iam ? !strcmp(rest, ":root") : *text && !text[strspn(text, "0123456789abcdef")])
        p.kind = ACCOUNT;
    else if (iam && (p.name = after(rest, ":user/")))
        p.kind = USER;
    else if (sts && (p.name = after(rest, ":federated-user/")))
        p.kind = FEDERATED_USER;
    return p;
}

static bool key_is_named(const struct s3_key *key, const char *name)
{
    return !strcmp(key->name, name) || !strcmp(key->id, name);
}

static bool has_key(const struct s3_keys *keys, const char *name)
{
    for (size_t i = 0; i < keys->cnt; i++)
        if (key_is_named(&keys->keys[i], name)) return true;
    return false;
}

static int check_principal(const char *text, bool allows, struct s3_policy_place place,
                           struct s3_failure *failure)
{
    const struct principal p = read_principal(text);
    if (p.kind == EVERYONE || (p.kind == ACCOUNT && allows)) return S3_OK;
    bool ours = !place.owner || !p.account_len ||
                (p.account_len == strlen(place.owner) && after(p.account, place.owner));
    if (p.kind == UNKNOWN || !ours)
        return POLICY_REFUSE(failure,
                             "The principal %.140s is not supported. Use *, arn:aws:iam:::user/KEY-NAME or "
                             "arn:aws:sts:::federated-user/SUBJECT.",
                             text);
    if (p.kind == USER && place.keys && !has_key(place.keys, p.name))
        return POLICY_REFUSE(failure, "The gateway has no access key named %.128s.", p.name);
    return S3_OK;
}

/* As in S3, allowing an account leaves it to that account what its users may do.  And an account in
 * NotPrincipal does not exempt them. */
static bool is_caller(const struct statement *s, struct principal p, const struct s3_policy_request *r)
{
    switch (p.kind) {
    case EVERYONE: return true;
    case ACCOUNT: return r->user && !s->allows && !s->principals.negated;
    case USER: return r->user && !r->temporary && key_is_named(r->user, p.name);
    case FEDERATED_USER: return r->user && r->temporary && !strcmp(r->user->name, p.name);
    default: return false;
    }
}

static bool names_caller(const struct statement *s, const struct s3_policy_request *r)
{
    for (size_t i = 0; i < policy_item_cnt(s->principals.items); i++)
        if (is_caller(s, read_principal(text_at(s->principals, i)), r)) return !s->principals.negated;
    return s->principals.negated;
}

/* ---- reading ---- */

static int check_members(json_t *object, const char *const *known, struct s3_failure *failure)
{
    if (!json_is_object(object))
        return POLICY_REFUSE(failure, "A policy and its statements must be JSON objects.");
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        const char *const *name = known;
        while (*name && strcmp(*name, json_object_iter_key(at)) != 0) name++;
        if (!*name)
            return POLICY_REFUSE(failure, "The field %.100s is not supported.", json_object_iter_key(at));
    }
    return S3_OK;
}

static int read_selector(json_t *statement, const char *negated_name, struct selector *s,
                         struct s3_failure *failure)
{
    const char *name = negated_name + strlen("Not");
    json_t *plain = json_object_get(statement, name), *negated = json_object_get(statement, negated_name);
    *s = (struct selector){plain ? plain : negated, !plain};
    if (!strcmp(name, "Principal") && json_is_object(s->items)) {
        if (check_members(s->items, (const char *[]){"AWS", NULL}, failure)) return (int)failure->code;
        s->items = json_object_get(s->items, "AWS");
    }
    if ((plain && negated) || !policy_item_cnt(s->items))
        return POLICY_REFUSE(failure, "A statement needs either %s or %s.", name, negated_name);
    for (size_t i = 0; i < policy_item_cnt(s->items); i++) {
        const char *text = text_at(*s, i);
        if (!text) return POLICY_REFUSE(failure, "%s must be a string or a list of strings.", name);
        if (strstr(text, "${"))
            return POLICY_REFUSE(failure, "Policy variables are not supported: %.100s", text);
    }
    return S3_OK;
}

static bool text_is(const json_t *value, const char *text)
{
    return json_is_string(value) && !strcmp(json_string_value(value), text);
}

static int read_statement(json_t *json, struct s3_policy_place place, struct statement *s,
                          struct s3_failure *failure)
{
    static const char *const members[] = {"Sid",       "Effect",   "Principal",   "NotPrincipal", "Action",
                                          "NotAction", "Resource", "NotResource", "Condition",    NULL};
    int rc = check_members(json, members, failure);
    if (rc) return rc;
    s->allows = text_is(json_object_get(json, "Effect"), "Allow");
    s->conditions = json_object_get(json, "Condition");
    if (!s->allows && !text_is(json_object_get(json, "Effect"), "Deny"))
        return POLICY_REFUSE(failure, "Effect must be Allow or Deny.");
    rc = read_selector(json, "NotPrincipal", &s->principals, failure);
    if (!rc) rc = read_selector(json, "NotAction", &s->actions, failure);
    if (!rc) rc = read_selector(json, "NotResource", &s->resources, failure);
    if (!rc && s->allows && s->principals.negated)
        rc = POLICY_REFUSE(failure, "NotPrincipal can be used only with Deny.");
    for (size_t i = 0; !rc && i < policy_item_cnt(s->principals.items); i++)
        rc = check_principal(text_at(s->principals, i), s->allows, place, failure);
    if (!rc) rc = check_actions(s, failure);
    return rc ? rc : check_resources(s, place.bucket, failure);
}

static void add_traits(struct s3_policy_traits *traits, const struct statement *s,
                       struct condition_traits conditions)
{
    traits->reads_tags |= conditions.reads_tags;
    if (!s->allows || !names_caller(s, &(struct s3_policy_request){.user = NULL})) return;
    traits->anonymous = true;
    traits->is_public |= !conditions.restricts;
    traits->anonymous_writes |= (selected_flags(s->actions) & WRITES) != 0;
}

static int read_policy(struct s3_policy *p, struct s3_policy_place place, struct s3_failure *failure)
{
    json_t *root = p->document.root, *version = json_object_get(root, "Version");
    int rc = check_members(root, (const char *[]){"Version", "Id", "Statement", NULL}, failure);
    if (rc) return rc;
    if (version && !text_is(version, "2012-10-17") && !text_is(version, "2008-10-17"))
        return POLICY_REFUSE(failure, "Version must be 2012-10-17 or 2008-10-17.");
    if (!p->cnt) return POLICY_REFUSE(failure, "The policy has no Statement.");
    for (size_t i = 0; !rc && i < p->cnt; i++) {
        struct statement *s = &p->statements[i];
        struct condition_traits conditions = {0};
        rc = read_statement(policy_item(json_object_get(root, "Statement"), i), place, s, failure);
        if (!rc) rc = policy_conditions_check(s->conditions, &conditions, failure);
        if (!rc) add_traits(&p->traits, s, conditions);
    }
    return rc;
}

int s3_policy_parse(const char *text, size_t len, struct s3_policy_place place, struct s3_policy **policy,
                    struct s3_failure *failure)
{
    struct dsdn_json_document document;
    struct dsdn_error error = DSDN_ERROR_INIT;
    *policy = NULL;
    if (len > S3_POLICY_MAX) return POLICY_REFUSE(failure, "A policy has at most %d bytes.", S3_POLICY_MAX);
    int rc = dsdn_json_load(&document, text, len, &error);
    if (rc == DSDN_E_NO_MEMORY) return s3_fail(failure, S3_SLOW_DOWN);
    if (rc) return POLICY_REFUSE(failure, "The policy is not valid JSON: %.200s", error.message);
    size_t cnt = policy_item_cnt(json_object_get(document.root, "Statement"));
    struct s3_policy *p = calloc(1, sizeof *p + cnt * sizeof *p->statements);
    if (!p) {
        dsdn_json_unload(&document);
        return s3_fail(failure, S3_SLOW_DOWN);
    }
    p->document = document;
    p->cnt = cnt;
    if ((rc = read_policy(p, place, failure)))
        s3_policy_free(p);
    else
        *policy = p;
    return rc;
}

void s3_policy_free(struct s3_policy *policy)
{
    if (policy) dsdn_json_unload(&policy->document);
    free(policy);
}

struct s3_policy_traits s3_policy_traits(const struct s3_policy *policy)
{
    return policy ? policy->traits : (struct s3_policy_traits){0};
}

/* ---- judging ---- */

enum s3_verdict s3_policy_judge(const struct s3_policy *policy, const struct s3_policy_request *r)
{
    char resource[RESOURCE_CAP];
    bool allowed = false;
    (void)snprintf(resource, sizeof resource, RESOURCE_ARN "%s%s%s", r->bucket, r->key ? "/" : "",
                   r->key ? r->key : "");
    for (const struct statement *s = policy->statements; s < policy->statements + policy->cnt; s++) {
        if (!selects(s->actions, r->action, true) || !names_caller(s, r) ||
            !selects(s->resources, resource, false) || !policy_conditions_hold(s->conditions, r, s->allows))
            continue;
        if (!s->allows) return S3_POLICY_DENIES;
        allowed = true;
    }
    return allowed && (action_flags(r->action) & GRANTABLE) ? S3_POLICY_ALLOWS : S3_POLICY_SILENT;
}
