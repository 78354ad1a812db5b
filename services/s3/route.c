/* route.c: finds the operation of a request, and refuses what the gateway does not implement. */
#include "services/s3/call.h"

#include "sinks/files/format.h"

#include <strings.h>

#define LISTING " prefix delimiter encoding-type "
#define READING " partNumber versionId response-cache-control response-content-disposition response-content-encoding " \
                "response-content-language response-content-type response-expires "
#define ON(target_, method_, subresource_, action_) \
    .target = ON_##target_, .method = method_, .subresource = subresource_, .action = S3_MAY_##action_
#define ABSENT(subresource_, code) ON(BUCKET, "GET", subresource_, SEE), .start = op_absent, .absent = code

/* The first match counts, so an operation with a subresource comes before the one without. */
const struct operation s3_operations[] = {
    {"ListBuckets", ON(SERVICE, "GET", NULL, SEE), op_list_buckets, .params = " prefix max-buckets continuation-token ", .without_bucket = true},

    {"GetBucketLocation", ON(BUCKET, "GET", "location", SEE), .start = op_get_location},
    {"GetBucketVersioning", ON(BUCKET, "GET", "versioning", SEE), .start = op_get_versioning},
    {"GetBucketAcl", ON(BUCKET, "GET", "acl", SEE), .start = op_get_acl},
    {"GetBucketTagging", ON(BUCKET, "GET", "tagging", SEE), .start = op_get_tags},
    {"GetBucketCors", ON(BUCKET, "GET", "cors", SEE), .start = op_get_cors},
    {"GetBucketEncryption", ABSENT("encryption", S3_NO_SUCH_ENCRYPTION)},
    {"GetBucketLifecycleConfiguration", ABSENT("lifecycle", S3_NO_SUCH_LIFECYCLE)},
    {"GetBucketOwnershipControls", ABSENT("ownershipControls", S3_NO_SUCH_OWNERSHIP)},
    {"GetBucketPolicy", ABSENT("policy", S3_NO_SUCH_POLICY)},
    {"GetBucketReplication", ABSENT("replication", S3_NO_SUCH_REPLICATION)},
    {"GetBucketWebsite", ABSENT("website", S3_NO_SUCH_WEBSITE)},
    {"GetObjectLockConfiguration", ABSENT("object-lock", S3_NO_SUCH_OBJECT_LOCK)},
    {"GetPublicAccessBlock", ABSENT("publicAccessBlock", S3_NO_SUCH_PUBLIC_ACCESS_BLOCK)},
    {"ListMultipartUploads", ON(BUCKET, "GET", "uploads", LIST), op_list_uploads, .params = LISTING "max-uploads key-marker upload-id-marker "},
    {"ListObjectVersions", ON(BUCKET, "GET", "versions", LIST), op_list_versions, .params = LISTING "max-keys key-marker version-id-marker "},
    {"ListObjectsV2", ON(BUCKET, "GET", "list-type", LIST), op_list_objects,
     .params = LISTING "max-keys continuation-token start-after fetch-owner "},
    {"ListObjects", ON(BUCKET, "GET", NULL, LIST), op_list_objects, .params = LISTING "max-keys marker "},
    {"HeadBucket", ON(BUCKET, "HEAD", NULL, SEE), .start = answer_200},
    {"PutBucketAcl", ON(BUCKET, "PUT", "acl", MANAGE), op_put_acl, .body = BODY_XML},
    {"PutBucketTagging", ON(BUCKET, "PUT", "tagging", MANAGE), op_put_tags, .body = BODY_XML},
    {"PutBucketCors", ON(BUCKET, "PUT", "cors", MANAGE), op_put_cors, .body = BODY_XML},
    {"CreateBucket", ON(BUCKET, "PUT", NULL, SEE), op_create_bucket, .body = BODY_XML, .without_bucket = true},
    {"DeleteBucketTagging", ON(BUCKET, "DELETE", "tagging", MANAGE), .start = op_delete_tags},
    {"DeleteBucketCors", ON(BUCKET, "DELETE", "cors", MANAGE), .start = op_delete_cors},
    {"DeleteBucket", ON(BUCKET, "DELETE", NULL, MANAGE), .start = op_delete_bucket},
    {"DeleteObjects", ON(BUCKET, "POST", "delete", SEE), op_delete_objects, .body = BODY_LIST},

    {"GetObjectAcl", ON(OBJECT, "GET", "acl", READ), op_get_acl, .params = " versionId "},
    {"GetObjectTagging", ON(OBJECT, "GET", "tagging", READ), op_get_tags, .params = " versionId "},
    {"GetObjectAttributes", ON(OBJECT, "GET", "attributes", READ), op_get_attributes, .params = " versionId "},
    {"ListParts", ON(OBJECT, "GET", "uploadId", WRITE), op_list_parts, .params = " max-parts part-number-marker "},
    {"GetObject", ON(OBJECT, "GET", NULL, READ), op_get_object, .params = READING},
    {"HeadObject", ON(OBJECT, "HEAD", NULL, READ), op_get_object, .params = READING},
    {"PutObjectAcl", ON(OBJECT, "PUT", "acl", WRITE), op_put_acl, .body = BODY_XML, .params = " versionId "},
    {"PutObjectTagging", ON(OBJECT, "PUT", "tagging", WRITE), op_put_tags, .body = BODY_XML, .params = " versionId "},
    {"UploadPartCopy", ON(OBJECT, "PUT", "uploadId", WRITE), op_copy_part, .params = " partNumber ", .copies = true},
    {"UploadPart", ON(OBJECT, "PUT", "uploadId", WRITE), op_upload_part, .body = BODY_OBJECT, .params = " partNumber "},
    {"CopyObject", ON(OBJECT, "PUT", NULL, WRITE), op_copy_object, .copies = true},
    {"PutObject", ON(OBJECT, "PUT", NULL, WRITE), op_put_object, .body = BODY_OBJECT},
    {"DeleteObjectTagging", ON(OBJECT, "DELETE", "tagging", WRITE), op_delete_tags, .params = " versionId "},
    {"AbortMultipartUpload", ON(OBJECT, "DELETE", "uploadId", WRITE), .start = op_abort_upload},
    {"DeleteObject", ON(OBJECT, "DELETE", NULL, WRITE), op_delete_object, .params = " versionId "},
    {"CreateMultipartUpload", ON(OBJECT, "POST", "uploads", WRITE), .start = op_create_upload},
    {"CompleteMultipartUpload", ON(OBJECT, "POST", "uploadId", WRITE), op_complete_upload, .body = BODY_COMPLETE},
    {.name = NULL},
};
_Static_assert(sizeof s3_operations / sizeof *s3_operations <= OPERATIONS_MAX, "each operation has a counter");

static bool is_listed(const char *list, const char *word)
{
    size_t len = strlen(word);
    if (!list || !len || strchr(word, ' ')) return false;
    for (const char *at = list; (at = strstr(at, word)); at++)
        if (at[-1] == ' ' && at[len] == ' ') return true;
    return false;
}

static bool begins(const char *text, const char *prefix)
{
    return !strncasecmp(text, prefix, strlen(prefix));
}

/* A parameter without a value is taken for a subresource.  Others are ignored in a read, such as those that defeat a cache. */
static int check_params(struct call *c)
{
    const struct s3_request *r = c->request;
    const struct operation *op = c->operation;
    for (size_t i = 0; i < r->param_cnt; i++) {
        const char *name = r->params[i].name;
        if ((op->subresource && !strcmp(name, op->subresource)) || is_listed(op->params, name)) continue;
        if (begins(name, "x-amz-") || !strcmp(name, "x-id") || (call_reads(c) && *r->params[i].value)) continue;
        return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "%s with the parameter \"%.64s\" is not implemented.", r->method, name);
    }
    const char *version = s3_param(r, "versionId");
    if (version && strcmp(version, "null") != 0) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "Buckets have no versions: the only version ID is null.");
    return DSDN_OK;
}

int call_route(struct call *c)
{
    const struct s3_request *r = c->request;
    enum target target = r->key ? ON_OBJECT : r->bucket ? ON_BUCKET : ON_SERVICE;
    for (const struct operation *op = s3_operations; op->name; op++) {
        if (op->target != target || strcmp(op->method, r->method) != 0) continue;
        if ((op->subresource && !s3_param(r, op->subresource)) || (op->copies && !s3_header(r, "x-amz-copy-source"))) continue;
        c->operation = op;
        return check_params(c);
    }
    return call_refuse(c, strcmp(r->method, "POST") != 0 ? S3_METHOD_NOT_ALLOWED : S3_NOT_IMPLEMENTED);
}

static int check_encryption(struct call *c, const char *value)
{
    if (strcmp(value, "AES256") != 0) return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "Encryption with a key management service is not implemented.");
    if (c->bucket && bucket_settings(c->bucket)->enc == DSDN_FILE_PLAIN)
        return CALL_REFUSE(c, S3_INVALID_REQUEST, "The bucket is public, so its objects cannot be encrypted.");
    call_header(c, "x-amz-server-side-encryption", value);
    return DSDN_OK;
}

int call_check_headers(struct call *c)
{
    static const char *const missing[] = {"server-side-encryption-", "copy-source-server-side-encryption-", "object-lock-", "write-offset-bytes"};
    for (size_t i = 0; i < c->request->field_cnt; i++) {
        const char *name = c->request->fields[i].name, *value = c->request->fields[i].value;
        if (!begins(name, "x-amz-") || !*value) continue;
        const char *rest = name + strlen("x-amz-");
        bool lacks = !strcmp(rest, "bucket-object-lock-enabled") && strcasecmp(value, "false") != 0;
        for (size_t j = 0; j < sizeof missing / sizeof *missing; j++) lacks |= begins(rest, missing[j]);
        if (lacks) return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "The header %.64s is not implemented.", name);
        if (begins(rest, "grant-") || (!strcmp(rest, "acl") && !is_listed(" private bucket-owner-read bucket-owner-full-control ", value)))
            return CALL_REFUSE(c, S3_ACL_NOT_SUPPORTED, "The only ACL is private. Give others an access key or a presigned URL.");
        if (!strcmp(rest, "storage-class") && strcmp(value, "STANDARD") != 0)
            return CALL_REFUSE(c, S3_INVALID_STORAGE_CLASS, "The only storage class is STANDARD.");
        if (!strcmp(rest, "server-side-encryption") && check_encryption(c, value)) return TASK_REFUSED;
    }
    return DSDN_OK;
}
