/* route.c: the operations, with all that each of them handles.  screen.c refuses the rest.
 * test_s3_screen compares this table with docs/reference/s3-requests.md. */
#include "products/storage/s3/call.h"

const char s3_common_headers[] =
    /* the signature and the framing */
    "x-amz-date x-amz-content-sha256 x-amz-security-token x-amz-algorithm x-amz-credential x-amz-expires x-amz-signedheaders x-amz-signature "
    "x-amz-decoded-content-length x-amz-sdk-checksum-algorithm "
    /* what the client is, and what it would accept */
    "x-amz-user-agent x-amz-api-version x-amz-sdk-invocation-id x-amz-sdk-request x-amz-te x-amz-checksum-mode x-amz-request-payer "
    /* what must be true of the bucket */
    "x-amz-expected-bucket-owner x-amz-acl x-amz-storage-class x-amz-server-side-encryption x-amz-bucket-object-lock-enabled";

/* parameters */
#define LISTING "prefix delimiter encoding-type "
#define READING "partNumber versionId response-cache-control response-content-disposition response-content-encoding " \
                "response-content-language response-content-type response-expires "
/* headers */
#define CONDITIONS "if-match if-none-match if-modified-since if-unmodified-since "
#define CHECKSUMS  "x-amz-checksum-* x-amz-trailer "
#define METADATA   "x-amz-meta-* x-amz-tagging x-amz-website-redirect-location "
#define SOURCE     "x-amz-copy-source x-amz-copy-source-if-match x-amz-copy-source-if-none-match x-amz-copy-source-if-modified-since " \
                   "x-amz-copy-source-if-unmodified-since x-amz-copy-source-range x-amz-source-expected-bucket-owner " \
                   SOURCE_HEADERS "algorithm " SOURCE_HEADERS "key " SOURCE_HEADERS "key-md5 "
#define SSE_C      CUSTOMER_HEADERS "algorithm " CUSTOMER_HEADERS "key " CUSTOMER_HEADERS "key-md5 "
#define GRANTS     "x-amz-grant-read x-amz-grant-full-control "
#define DELETING   "x-amz-bypass-governance-retention "
#define LOCKING    "x-amz-object-lock-mode x-amz-object-lock-retain-until-date x-amz-object-lock-legal-hold "
#define RESTORES   "x-amz-optional-object-attributes "
/* elements */
#define TAG     "Tag/Key Tag/Value "
#define RULES   "/Rule+ Rule/ID Rule/Status Rule/Prefix Rule/Filter Filter/Prefix Filter/Tag Filter/ObjectSizeGreaterThan " \
                "Filter/ObjectSizeLessThan Filter/And And/Prefix And/Tag+ And/ObjectSizeGreaterThan And/ObjectSizeLessThan " TAG \
                "Rule/Expiration Expiration/Days Expiration/Date Expiration/ExpiredObjectDeleteMarker Rule/NoncurrentVersionExpiration " \
                "NoncurrentVersionExpiration/NoncurrentDays NoncurrentVersionExpiration/NewerNoncurrentVersions " \
                "Rule/AbortIncompleteMultipartUpload AbortIncompleteMultipartUpload/DaysAfterInitiation "
#define TAGGING "/TagSet TagSet/Tag+ " TAG
#define POLICY  "/Owner Owner/ID Owner/DisplayName /AccessControlList AccessControlList/Grant+ Grant/Grantee Grant/Permission Grantee/ID " \
                "Grantee/DisplayName Grantee/URI Grantee/EmailAddress Grantee/Type "

#define ON(target_, method_, subresource_, action_) \
    .target = ON_##target_, .method = method_, .subresource = subresource_, .action = S3_MAY_##action_
#define ABSENT(subresource_, code) ON(BUCKET, "GET", subresource_, SEE), .start = op_absent, .absent = code

/* The first match counts, so an operation with a subresource comes before the one without. */
const struct operation s3_operations[] = {
    {"ListBuckets", ON(SERVICE, "GET", NULL, SEE), op_list_buckets, .params = "prefix max-buckets continuation-token bucket-region",
     .without_bucket = true},

    {"GetBucketLocation", ON(BUCKET, "GET", "location", SEE), .start = op_get_location},
    {"GetBucketVersioning", ON(BUCKET, "GET", "versioning", SEE), .start = op_get_versioning},
    {"GetBucketAcl", ON(BUCKET, "GET", "acl", SEE), .start = op_get_acl},
    {"GetBucketTagging", ON(BUCKET, "GET", "tagging", SEE), .start = op_get_tags},
    {"GetBucketCors", ON(BUCKET, "GET", "cors", SEE), .start = op_get_cors},
    {"GetBucketEncryption", ON(BUCKET, "GET", "encryption", SEE), .start = op_get_encryption},
    {"GetBucketLifecycleConfiguration", ON(BUCKET, "GET", "lifecycle", SEE), .start = op_get_lifecycle},
    {"GetBucketOwnershipControls", ON(BUCKET, "GET", "ownershipControls", SEE), .start = op_get_ownership},
    {"GetBucketPolicy", ON(BUCKET, "GET", "policy", SEE), .start = op_get_policy},
    {"GetBucketPolicyStatus", ON(BUCKET, "GET", "policyStatus", SEE), .start = op_get_policy_status},
    {"GetBucketReplication", ABSENT("replication", S3_NO_SUCH_REPLICATION)},
    {"GetBucketWebsite", ABSENT("website", S3_NO_SUCH_WEBSITE)},
    {"GetObjectLockConfiguration", ON(BUCKET, "GET", "object-lock", SEE), .start = op_get_lock_rule},
    {"GetPublicAccessBlock", ON(BUCKET, "GET", "publicAccessBlock", SEE), .start = op_get_block},
    {"ListMultipartUploads", ON(BUCKET, "GET", "uploads", LIST), op_list_uploads, .params = LISTING "max-uploads key-marker upload-id-marker"},
    {"ListObjectVersions", ON(BUCKET, "GET", "versions", LIST), op_list_versions, .params = LISTING "max-keys key-marker version-id-marker",
     .headers = RESTORES},
    {"ListObjectsV2", ON(BUCKET, "GET", "list-type", LIST), op_list_objects,
     .params = LISTING "max-keys continuation-token start-after fetch-owner",
     .headers = RESTORES},
    {"ListObjects", ON(BUCKET, "GET", NULL, LIST), op_list_objects, .params = LISTING "max-keys marker",
     .headers = RESTORES},
    {"HeadBucket", ON(BUCKET, "HEAD", NULL, SEE), .start = answer_200},
    {"PutBucketAcl", ON(BUCKET, "PUT", "acl", MANAGE), op_put_acl, .body = BODY_XML,
     .headers = GRANTS CHECKSUMS, .elements = POLICY},
    {"PutBucketVersioning", ON(BUCKET, "PUT", "versioning", MANAGE), op_put_versioning, .body = BODY_XML,
     .headers = CHECKSUMS, .elements = "/Status /MfaDelete"},
    {"PutObjectLockConfiguration", ON(BUCKET, "PUT", "object-lock", MANAGE), op_put_lock_rule, .body = BODY_XML,
     .headers = CHECKSUMS "x-amz-bucket-object-lock-token",
     .elements = "/ObjectLockEnabled /Rule Rule/DefaultRetention DefaultRetention/Mode DefaultRetention/Days DefaultRetention/Years"},
    {"PutBucketLifecycleConfiguration", ON(BUCKET, "PUT", "lifecycle", MANAGE), op_put_lifecycle, .body = BODY_LIST,
     .headers = CHECKSUMS "x-amz-transition-default-minimum-object-size", .elements = RULES},
    {"PutBucketTagging", ON(BUCKET, "PUT", "tagging", MANAGE), op_put_tags, .body = BODY_XML,
     .headers = CHECKSUMS, .elements = TAGGING},
    {"PutBucketCors", ON(BUCKET, "PUT", "cors", MANAGE), op_put_cors, .body = BODY_XML,
     .headers = CHECKSUMS,
     .elements = "/CORSRule+ CORSRule/ID CORSRule/AllowedHeader+ CORSRule/AllowedMethod+ CORSRule/AllowedOrigin+ "
                 "CORSRule/ExposeHeader+ CORSRule/MaxAgeSeconds"},
    {"PutBucketPolicy", ON(BUCKET, "PUT", "policy", MANAGE), op_put_policy, .body = BODY_XML,
     .headers = CHECKSUMS "x-amz-confirm-remove-self-bucket-access"},
    {"PutPublicAccessBlock", ON(BUCKET, "PUT", "publicAccessBlock", MANAGE), op_put_block, .body = BODY_XML,
     .headers = CHECKSUMS, .elements = "/BlockPublicAcls /IgnorePublicAcls /BlockPublicPolicy /RestrictPublicBuckets"},
    {"PutBucketOwnershipControls", ON(BUCKET, "PUT", "ownershipControls", MANAGE), op_put_ownership, .body = BODY_XML,
     .headers = CHECKSUMS, .elements = "/Rule Rule/ObjectOwnership"},
    {"PutBucketEncryption", ON(BUCKET, "PUT", "encryption", MANAGE), op_put_encryption, .body = BODY_XML,
     .headers = CHECKSUMS,
     .elements = "/Rule Rule/ApplyServerSideEncryptionByDefault ApplyServerSideEncryptionByDefault/SSEAlgorithm "
                 "ApplyServerSideEncryptionByDefault/KMSMasterKeyID Rule/BucketKeyEnabled Rule/BlockedEncryptionTypes "
                 "BlockedEncryptionTypes/EncryptionType"},
    {"CreateBucket", ON(BUCKET, "PUT", NULL, SEE), op_create_bucket, .body = BODY_XML, .without_bucket = true,
     .headers = GRANTS CHECKSUMS "x-amz-object-ownership x-amz-bucket-namespace",
     .elements = "/LocationConstraint /Tags Tags/Tag+ " TAG},
    {"DeleteBucketLifecycle", ON(BUCKET, "DELETE", "lifecycle", MANAGE), .start = op_delete_lifecycle},
    {"DeleteBucketTagging", ON(BUCKET, "DELETE", "tagging", MANAGE), .start = op_delete_tags},
    {"DeleteBucketCors", ON(BUCKET, "DELETE", "cors", MANAGE), .start = op_delete_cors},
    {"DeleteBucketPolicy", ON(BUCKET, "DELETE", "policy", MANAGE), .start = op_delete_policy},
    {"DeletePublicAccessBlock", ON(BUCKET, "DELETE", "publicAccessBlock", MANAGE), .start = op_delete_block},
    {"DeleteBucketOwnershipControls", ON(BUCKET, "DELETE", "ownershipControls", MANAGE), .start = op_delete_ownership},
    {"DeleteBucketEncryption", ON(BUCKET, "DELETE", "encryption", MANAGE), .start = op_delete_encryption},
    {"DeleteBucket", ON(BUCKET, "DELETE", NULL, MANAGE), .start = op_delete_bucket},
    {"DeleteObjects", ON(BUCKET, "POST", "delete", SEE), op_delete_objects, .body = BODY_LIST,
     .headers = CHECKSUMS DELETING,
     .elements = "/Object+ Object/Key Object/VersionId Object/ETag Object/Size Object/LastModifiedTime /Quiet"},
    {"PostObject", ON(BUCKET, "POST", NULL, WRITE), op_post_object, .elements = TAGGING},

    {"GetObjectAcl", ON(OBJECT, "GET", "acl", READ), op_get_acl, .params = "versionId"},
    {"GetObjectTagging", ON(OBJECT, "GET", "tagging", READ), op_get_tags, .params = "versionId"},
    {"GetObjectRetention", ON(OBJECT, "GET", "retention", READ), op_get_retention, .params = "versionId"},
    {"GetObjectLegalHold", ON(OBJECT, "GET", "legal-hold", READ), op_get_hold, .params = "versionId"},
    {"GetObjectAttributes", ON(OBJECT, "GET", "attributes", READ), op_get_attributes, .params = "versionId",
     .headers = SSE_C CONDITIONS "x-amz-object-attributes x-amz-max-parts x-amz-part-number-marker"},
    {"ListParts", ON(OBJECT, "GET", "uploadId", WRITE), op_list_parts, .params = "max-parts part-number-marker", .headers = SSE_C},
    {"GetObject", ON(OBJECT, "GET", NULL, READ), op_get_object, .params = READING,
     .headers = SSE_C CONDITIONS "range if-range"},
    {"HeadObject", ON(OBJECT, "HEAD", NULL, READ), op_get_object, .params = READING,
     .headers = SSE_C CONDITIONS "range if-range"},
    {"PutObjectAcl", ON(OBJECT, "PUT", "acl", WRITE), op_put_acl, .body = BODY_XML, .params = "versionId",
     .headers = GRANTS CONDITIONS CHECKSUMS, .elements = POLICY},
    {"PutObjectRetention", ON(OBJECT, "PUT", "retention", WRITE), op_put_retention, .body = BODY_XML, .params = "versionId",
     .headers = CHECKSUMS DELETING, .elements = "/Mode /RetainUntilDate"},
    {"PutObjectLegalHold", ON(OBJECT, "PUT", "legal-hold", WRITE), op_put_hold, .body = BODY_XML, .params = "versionId",
     .headers = CHECKSUMS, .elements = "/Status"},
    {"PutObjectTagging", ON(OBJECT, "PUT", "tagging", WRITE), op_put_tags, .body = BODY_XML, .params = "versionId",
     .headers = CONDITIONS CHECKSUMS, .elements = TAGGING},
    {"UploadPartCopy", ON(OBJECT, "PUT", "uploadId", WRITE), op_copy_part, .params = "partNumber", .copies = true,
     .headers = SSE_C CONDITIONS METADATA SOURCE},
    {"UploadPart", ON(OBJECT, "PUT", "uploadId", WRITE), op_upload_part, .body = BODY_OBJECT, .params = "partNumber",
     .headers = SSE_C CONDITIONS METADATA CHECKSUMS "content-range"},
    {"CopyObject", ON(OBJECT, "PUT", NULL, WRITE), op_copy_object, .copies = true,
     .headers = GRANTS SSE_C CONDITIONS METADATA LOCKING SOURCE "x-amz-metadata-directive x-amz-tagging-directive x-amz-checksum-algorithm"},
    {"PutObject", ON(OBJECT, "PUT", NULL, WRITE), op_put_object, .body = BODY_OBJECT,
     .headers = GRANTS SSE_C CONDITIONS METADATA LOCKING CHECKSUMS "content-range"},
    {"DeleteObjectTagging", ON(OBJECT, "DELETE", "tagging", WRITE), op_delete_tags, .params = "versionId",
     .headers = CONDITIONS},
    {"AbortMultipartUpload", ON(OBJECT, "DELETE", "uploadId", WRITE), .start = op_abort_upload,
     .headers = "x-amz-if-match-initiated-time"},
    {"DeleteObject", ON(OBJECT, "DELETE", NULL, WRITE), op_delete_object, .params = "versionId",
     .headers = DELETING "if-match if-modified-since if-unmodified-since x-amz-if-match-size x-amz-if-match-last-modified-time"},
    {"CreateMultipartUpload", ON(OBJECT, "POST", "uploads", WRITE), .start = op_create_upload,
     .headers = GRANTS SSE_C CONDITIONS METADATA LOCKING "x-amz-checksum-algorithm x-amz-checksum-type"},
    {"CompleteMultipartUpload", ON(OBJECT, "POST", "uploadId", WRITE), op_complete_upload, .body = BODY_COMPLETE,
     .headers = SSE_C CONDITIONS METADATA CHECKSUMS "x-amz-mp-object-size",
     .elements = "/Part+ Part/PartNumber Part/ETag Part/Size Part/LastModified Part/ChecksumCRC32 Part/ChecksumCRC32C "
                 "Part/ChecksumCRC64NVME Part/ChecksumSHA1 Part/ChecksumSHA256 Part/ChecksumSHA512"},
    {.name = NULL},
};
_Static_assert(sizeof s3_operations / sizeof *s3_operations <= OPERATIONS_MAX, "each operation has a counter");

int call_route(struct call *c)
{
    const struct s3_request *r = c->request;
    enum target target = r->key ? ON_OBJECT : r->bucket ? ON_BUCKET : ON_SERVICE;
    for (const struct operation *op = s3_operations; op->name; op++) {
        if (op->target != target || strcmp(op->method, r->method) != 0) continue;
        if ((op->subresource && !s3_param(r, op->subresource)) || (op->copies && !s3_header(r, "x-amz-copy-source"))) continue;
        c->operation = op;
        return call_check_params(c);
    }
    return call_refuse(c, strcmp(r->method, "POST") != 0 ? S3_METHOD_NOT_ALLOWED : S3_NOT_IMPLEMENTED);
}
