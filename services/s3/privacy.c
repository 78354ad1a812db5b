/* privacy.c: ACLs and server-side encryption.  Both follow from whether the bucket is public, which no
 * request can change. */
#include "services/s3/call.h"

#include "sinks/files/format.h"

#include <strings.h>

#define ACL_HEADER        "x-amz-acl"
#define ENCRYPTION_HEADER "x-amz-server-side-encryption"
#define ENCRYPTION        "AES256"
#define ALL_USERS         "http://acs.amazonaws.com/groups/global/AllUsers"

static const char stays_public[] =
    "The bucket is public, so anyone can read its objects. Use a private bucket, or publish with the ACL "
    "public-read (rclone: --s3-acl public-read; s3cmd: --acl-public).";
static const char stays_private[] = "The only ACL is private. Give others an access key or a presigned URL.";

/* Without a bucket, it is about one that would be created. */
static bool is_public(const struct call *c)
{
    return (c->bucket ? bucket_settings(c->bucket) : &c->task.tasks->options.defaults)->enc ==
           DSDN_FILE_PLAIN;
}

static bool asks_for_encryption(const struct call *c)
{
    const char *value = s3_header(c->request, ENCRYPTION_HEADER);
    return value && !strcasecmp(value, ENCRYPTION);
}

static int check_canned_acl(struct call *c)
{
    const char *acl = s3_header(c->request, ACL_HEADER);
    if (!acl || !*acl) return DSDN_OK;
    bool owner_only = name_listed("private bucket-owner-read bucket-owner-full-control", acl);
    bool stores =
        !strcmp(c->request->method, "PUT") || (!strcmp(c->request->method, "POST") && c->request->key);
    if (!is_public(c))
        return owner_only ? DSDN_OK : call_decline(c, S3_ACL_NOT_SUPPORTED, ACL_HEADER, stays_private);
    return !strcmp(acl, "public-read") || (owner_only && !stores)
               ? DSDN_OK
               : call_decline(c, S3_ACL_NOT_SUPPORTED, ACL_HEADER, stays_public);
}

int call_check_privacy(struct call *c)
{
    int rc = check_canned_acl(c);
    if (rc || !asks_for_encryption(c) || !is_public(c)) return rc;
    return call_decline(c, S3_INVALID_REQUEST, ENCRYPTION_HEADER,
                        "The bucket is public, so its objects cannot be encrypted.");
}

/* ---- encryption ---- */

void call_take_encryption(struct call *c)
{
    attributes_set(&c->attributes, ATTRIBUTE_ENCRYPTION,
                   asks_for_encryption(c) && !is_public(c) ? ENCRYPTION : NULL);
}

void call_give_encryption(struct call *c, const struct bucket_entry *entry)
{
    bool asked = asks_for_encryption(c) || (entry && bucket_entry_attribute(entry, ATTRIBUTE_ENCRYPTION));
    if (asked && !is_public(c)) call_header(c, ENCRYPTION_HEADER, ENCRYPTION);
}

/* ---- ACL documents: the owner has full control, and all users can read a public bucket ---- */

#define GRANT_TO(type)                                                                                       \
    "<Grant><Grantee xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"" type "\">"

int op_get_acl(struct task *t)
{
    struct call *c = call_of(t);
    int rc = c->request->key ? call_find_object(c) : DSDN_OK;
    if (rc) return rc;
    s3_xml_begin(&c->out, "AccessControlPolicy");
    call_xml_owner(c, &c->out, "Owner");
    dsdn_text_format(&c->out, "<AccessControlList>" GRANT_TO("CanonicalUser"));
    s3_xml_string(&c->out, "ID", t->tasks->options.owner);
    s3_xml_string(&c->out, "DisplayName", OWNER_NAME);
    dsdn_text_format(&c->out, "</Grantee><Permission>FULL_CONTROL</Permission></Grant>");
    if (is_public(c))
        dsdn_text_format(&c->out, GRANT_TO("Group") "<URI>" ALL_USERS
                                                    "</URI></Grantee><Permission>READ</Permission></Grant>");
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
    unsigned cnt = 0, to_owner = 0, to_all = 0;
    for (const struct s3_xml *x = s3_xml_child(s3_xml_child(c->document, "AccessControlList"), "Grant"); x;
         x = s3_xml_next(x), cnt++) {
        to_owner += grants(x, id, "", "FULL_CONTROL");
        to_all += grants(x, "", ALL_USERS, "READ");
    }
    if (to_owner != 1 || to_owner + to_all != cnt)
        return CALL_REFUSE(
            c, S3_ACL_NOT_SUPPORTED,
            "The only ACL is full control for the owner, and in a public bucket READ for all users.");
    if (!child_is(owner, "ID", id) && !child_is(owner, "ID", "") &&
        call_decline(c, S3_ACL_NOT_SUPPORTED, "Owner", "The owner cannot change."))
        return TASK_REFUSED;
    if ((to_all > 0) == is_public(c)) return DSDN_OK;
    /* After a copy between buckets, s3cmd sends the source's ACL.  It goes on only if the refusal is a 501.
     */
    return call_decline(c, S3_NOT_IMPLEMENTED, "Grant", is_public(c) ? stays_public : stays_private);
}

int op_put_acl(struct task *t)
{
    struct call *c = call_of(t);
    int rc = c->request->key ? call_find_object(c) : DSDN_OK;
    if (!rc && c->request->key) rc = call_entry_conditions(c, NULL);
    if (!rc && (t->body.len || !s3_header(c->request, ACL_HEADER))) rc = call_parse(c, "AccessControlPolicy");
    if (!rc && c->document) rc = check_document(c);
    return rc ? rc : call_write(c, NULL, 0, answer_200);
}
