/* acl.c: the ACLs of buckets and objects.  The owner always has full control, and a group may have READ. */
#include "products/storage/s3/call.h"

#include "products/storage/buckets/configuration.h"
#include "products/storage/files/format/format.h"

#include <stdio.h>

#define ACL_HEADER  "x-amz-acl"
#define READ_HEADER "x-amz-grant-read"
#define FULL_HEADER "x-amz-grant-full-control"
#define GROUPS      "http://acs.amazonaws.com/groups/global/"

static const char *const groups[S3_ACLS] = {NULL, GROUPS "AuthenticatedUsers", GROUPS "AllUsers"};

static const char stays_public[] =
    "The bucket is public, so anyone can read its objects. Use a private bucket, or publish with the ACL "
    "public-read (rclone: --s3-acl public-read; s3cmd: --acl-public).";
static const char stays_private[] =
    "In a bucket that was created with format 1, the only ACL is private until others are enabled: aws s3api put-public-access-block --bucket NAME "
    "--public-access-block-configuration BlockPublicAcls=false.";
static const char unsupported[] =
    "An ACL gives full control to the owner, and can give READ to all users (public-read) or to all access keys (authenticated-read).";

bool call_bucket_is_plain(const struct call *c)
{
    return (c->bucket ? bucket_settings(c->bucket) : &c->task.tasks->options.defaults)->enc ==
           DSDN_FILE_PLAIN;
}

/* ---- whether an ACL may be set.  `name` is the header or element that asks for it ---- */

static int accept_acl(struct call *c, enum s3_acl acl)
{
    c->permission.sets_acl = true;
    c->permission.acl = acl;
    return DSDN_OK;
}

/* After a copy between buckets, s3cmd sends the source's ACL.  It goes on only if the refusal is a 501. */
static int decline(struct call *c, const char *name, const char *why)
{
    return call_decline(c, strcmp(name, "Grant") != 0 ? S3_ACL_NOT_SUPPORTED : S3_NOT_IMPLEMENTED, name, why);
}

static int rules_of(struct call *c, struct s3_rules *flags)
{
    const char *ownership = s3_header(c->request, "x-amz-object-ownership");
    const struct s3_rules *rules =
        &(struct s3_rules){.owner_enforced = ownership && !strcmp(ownership, S3_OWNER_ENFORCED)};
    int rc = c->bucket ? call_rules(c, c->bucket, &rules) : DSDN_OK;
    *flags = *rules;
    return rc;
}

/* Clients of an older bucket may have sent public-read for years, without effect. */
static bool expects_sharing(const struct call *c, const struct s3_rules *rules)
{
    return !c->bucket || !bucket_began_in_format_1(c->bucket) || rules->object_acls || rules->has_block ||
           rules->acl || (!c->request->key && !call_bucket_is_plain(c));
}

static int check_sharing(struct call *c, const char *name, const struct s3_rules *rules)
{
    if (rules->owner_enforced)
        return CALL_REFUSE(c, c->bucket ? S3_ACL_NOT_SUPPORTED : S3_INVALID_BUCKET_ACL,
                           "The object ownership " S3_OWNER_ENFORCED " disables ACLs.");
    return expects_sharing(c, rules) ? call_permit_sharing(c) : decline(c, name, stays_private);
}

/* `acl` S3_ACLS: one that lets anyone write. */
static int choose(struct call *c, const char *name, enum s3_acl acl)
{
    struct s3_rules rules;
    bool plain = call_bucket_is_plain(c);
    if (plain && acl != S3_ACL_PUBLIC) return decline(c, name, stays_public);
    if (acl == S3_ACL_PRIVATE) return accept_acl(c, acl);
    if (name_listed_any_case(c->task.tasks->options.tolerated, name)) return call_ignore(c, name);
    int rc = rules_of(c, &rules);
    if (rc) return rc;
    if (rules.block[S3_BLOCK_ACLS])
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "The bucket's public access block has BlockPublicAcls.");
    if (acl == S3_ACLS) return decline(c, name, unsupported);
    if (!(rc = check_sharing(c, name, &rules))) return accept_acl(c, acl);
    /* In a public bucket the ACL is true even if the gateway does not serve the object. */
    return plain && rc == TASK_REFUSED ? DSDN_OK : rc;
}

/* ---- headers ---- */

static const char *given(const struct call *c, const char *name)
{
    const char *value = s3_header(c->request, name);
    return value && *value ? value : NULL;
}

/* KIND=VALUE, where the value may be quoted. */
static bool is_grantee(const char *header, const char *kind, const char *value)
{
    char bare[128], quoted[128];
    (void)snprintf(bare, sizeof bare, "%s=%s", kind, value);
    (void)snprintf(quoted, sizeof quoted, "%s=\"%s\"", kind, value);
    return !strcmp(header, bare) || !strcmp(header, quoted);
}

static int check_grants(struct call *c)
{
    const char *read = given(c, READ_HEADER), *full = given(c, FULL_HEADER);
    if (full && !is_grantee(full, "id", c->task.tasks->options.owner) && decline(c, FULL_HEADER, unsupported))
        return TASK_REFUSED;
    if (!read) return full ? choose(c, FULL_HEADER, S3_ACL_PRIVATE) : DSDN_OK;
    for (enum s3_acl acl = S3_ACL_AUTHENTICATED; acl < S3_ACLS; acl++)
        if (is_grantee(read, "uri", groups[acl])) return choose(c, READ_HEADER, acl);
    return decline(c, READ_HEADER, unsupported);
}

static int check_canned(struct call *c, const char *canned, bool sets)
{
    bool writable = !strcmp(canned, "public-read-write");
    enum s3_acl acl = writable ? S3_ACLS : s3_acl_find(canned);
    if (!acl && !name_listed("private bucket-owner-read bucket-owner-full-control", canned))
        return decline(c, ACL_HEADER, unsupported);
    if (sets) return choose(c, ACL_HEADER, acl);
    /* Some clients send their ACL with every request. */
    bool stores =
        !strcmp(c->request->method, "PUT") || (!strcmp(c->request->method, "POST") && c->request->key);
    if (call_bucket_is_plain(c))
        return stores && acl != S3_ACL_PUBLIC ? decline(c, ACL_HEADER, stays_public) : DSDN_OK;
    return acl ? call_ignore(c, ACL_HEADER) : DSDN_OK;
}

int call_check_acl(struct call *c)
{
    const char *canned = given(c, ACL_HEADER), *grant = given(c, READ_HEADER)   ? READ_HEADER
                                                        : given(c, FULL_HEADER) ? FULL_HEADER
                                                                                : NULL;
    if (!canned && !grant) return DSDN_OK;
    bool sets = name_listed(c->operation->headers, READ_HEADER);
    if (!canned) return sets ? check_grants(c) : DSDN_OK;
    if (grant &&
        call_decline(c, S3_INVALID_REQUEST, grant, "A request cannot have both a canned ACL and grants."))
        return TASK_REFUSED;
    return check_canned(c, canned, sets);
}

/* The setting spares other buckets the lookup for a stranger's request, and tells `bucket status`.  The write
 * of the object comes later, so it is not durable before this one. */
static int note_object_acl(struct call *c, enum s3_acl acl)
{
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc || rules->object_acls >= acl) return rc;
    const struct raw_key key = setting_key(S3_SETTING_OBJECT_ACLS);
    const struct bucket_entry entry = {.key = raw_key_view(&key),
                                       .kind = BUCKET_OBJECT,
                                       .attribute_cnt = 1,
                                       .attributes = &(struct bucket_attribute){":value", s3_acl_names[acl]}};
    return bucket_write(c->bucket, &(struct bucket_change){.entry = &entry}, 1, 0, NULL, &c->task.error);
}

int call_take_acl(struct call *c)
{
    attributes_set(&c->attributes, ATTRIBUTE_ACL, s3_acl_names[c->permission.acl]);
    return c->permission.acl ? note_object_acl(c, c->permission.acl) : DSDN_OK;
}

/* ---- documents ---- */

#define GRANT_TO(type)                                                                                       \
    "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"" type "\">"

/* For an object, it sets c->entry. */
static int find_acl(struct call *c, const struct s3_rules **rules, enum s3_acl *acl)
{
    int rc = call_rules(c, c->bucket, rules);
    if (!rc && c->request->key) rc = call_find_object(c);
    if (!rc)
        *acl = c->request->key ? s3_acl_find(bucket_entry_attribute(c->entry, ATTRIBUTE_ACL)) : (*rules)->acl;
    return rc;
}

int op_get_acl(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    enum s3_acl acl = S3_ACL_PRIVATE;
    int rc = find_acl(c, &rules, &acl);
    if (rc) return rc;
    acl = call_bucket_is_plain(c) ? S3_ACL_PUBLIC : s3_rules_effective(rules, acl);
    if (c->request->key) call_give_version(c);
    s3_xml_begin(&c->out, "AccessControlPolicy");
    call_xml_owner(c, &c->out, "Owner");
    s3_xml_open(&c->out, "AccessControlList");
    if (acl)
        dsdn_text_format(&c->out,
                         GRANT_TO("Group") "<URI>%s</URI></Grantee><Permission>READ</Permission></Grant>",
                         groups[acl]);
    dsdn_text_format(&c->out, GRANT_TO("CanonicalUser"));
    s3_xml_string(&c->out, "ID", t->tasks->options.owner);
    s3_xml_string(&c->out, "DisplayName", OWNER_NAME);
    dsdn_text_format(&c->out, "</Grantee><Permission>FULL_CONTROL</Permission></Grant>");
    s3_xml_close(&c->out, "AccessControlList");
    return call_send_xml(c, "AccessControlPolicy");
}

/* A missing child counts as an empty one. */
static bool child_is(const struct s3_xml *parent, const char *name, const char *expected)
{
    const char *text = s3_xml_child_text(parent, name);
    return !strcmp(text ? text : "", expected);
}

static bool grants(const struct s3_xml *grant, const char *id, const char *uri, const char *permission)
{
    const struct s3_xml *to = s3_xml_child(grant, "Grantee");
    return child_is(to, "ID", id) && child_is(to, "URI", uri) && child_is(to, "EmailAddress", "") &&
           child_is(grant, "Permission", permission);
}

static int check_document(struct call *c)
{
    const char *id = c->task.tasks->options.owner;
    const struct s3_xml *owner = s3_xml_child(c->document, "Owner");
    unsigned cnt = 0, to_owner = 0, to_keys = 0, to_all = 0;
    for (const struct s3_xml *x = s3_xml_child(s3_xml_child(c->document, "AccessControlList"), "Grant"); x;
         x = s3_xml_next(x), cnt++) {
        to_owner += grants(x, id, "", "FULL_CONTROL");
        to_keys += grants(x, "", groups[S3_ACL_AUTHENTICATED], "READ");
        to_all += grants(x, "", groups[S3_ACL_PUBLIC], "READ");
    }
    if (to_owner != 1 || to_owner + to_keys + to_all != cnt)
        return CALL_REFUSE(c, S3_ACL_NOT_SUPPORTED, "%s", unsupported);
    if (!child_is(owner, "ID", id) && !child_is(owner, "ID", "") &&
        call_decline(c, S3_ACL_NOT_SUPPORTED, "Owner", "The owner cannot change."))
        return TASK_REFUSED;
    enum s3_acl acl = to_all ? S3_ACL_PUBLIC : to_keys ? S3_ACL_AUTHENTICATED : S3_ACL_PRIVATE;
    if (c->permission.sets_acl && c->permission.acl != acl)
        return decline(c, "Grant", "The headers and the body have different ACLs.");
    return choose(c, "Grant", acl);
}

int op_put_acl(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    enum s3_acl present = S3_ACL_PRIVATE;
    bool in_headers = s3_header(c->request, ACL_HEADER) || given(c, READ_HEADER) || given(c, FULL_HEADER);
    int rc = find_acl(c, &rules, &present);
    if (!rc && (t->body.len || !in_headers)) rc = call_parse(c, "AccessControlPolicy");
    if (!rc && c->document) rc = check_document(c);
    if (rc) return rc;
    if (!c->permission.sets_acl || (!present && !c->permission.acl)) {
        rc = c->request->key ? call_write_conditions(c, NULL) : DSDN_OK;
        return rc ? rc : call_write(c, NULL, 0, answer_200);
    }
    if (!c->request->key)
        return call_put_setting(c, S3_SETTING_ACL, s3_acl_names[c->permission.acl], answer_200);
    attributes_copy(&c->attributes, c->entry);
    return (rc = call_take_acl(c)) ? rc : call_update_object(c, answer_200);
}
