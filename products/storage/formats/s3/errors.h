/* errors.h: the errors of the S3 API.  Functions of this folder that take a `failure` return 0 or an enum s3_code. */
#ifndef DSDN_STORAGE_FORMATS_S3_ERRORS_H
#define DSDN_STORAGE_FORMATS_S3_ERRORS_H

#include "log/json.h"

/* name in C, name in XML, HTTP status, default message */
#define S3_ERROR_LIST(X)                                                                                                             \
    X(ACCESS_DENIED, AccessDenied, 403, "Access Denied")                                                                             \
    X(ACCESS_FORBIDDEN, AccessForbidden, 403, "This CORS request is not allowed.")                                                   \
    X(ACCOUNT_PROBLEM, AccountProblem, 403, "The balance does not cover the write.")                                                 \
    X(ACL_NOT_SUPPORTED, AccessControlListNotSupported, 400, "The bucket does not allow ACLs.")                                      \
    X(AUTHORIZATION_HEADER_MALFORMED, AuthorizationHeaderMalformed, 400, "The Authorization header is malformed.")                   \
    X(AUTHORIZATION_QUERY_MALFORMED, AuthorizationQueryParametersError, 400, "The signature parameters of the query are malformed.") \
    X(BAD_DIGEST, BadDigest, 400, "The checksum you specified did not match what was received.")                                     \
    X(BAD_REQUEST, BadRequest, 400, "The request is not valid.")                                                                     \
    X(BUCKET_ALREADY_EXISTS, BucketAlreadyExists, 409, "The bucket name is not available.")                                          \
    X(BUCKET_ALREADY_OWNED, BucketAlreadyOwnedByYou, 409, "You already own a bucket of this name.")                                  \
    X(BUCKET_NOT_EMPTY, BucketNotEmpty, 409, "The bucket is not empty.")                                                             \
    X(CONDITIONAL_CONFLICT, ConditionalRequestConflict, 409, "A conflicting write occurred. Try again.")                             \
    X(CONTENT_SHA256_MISMATCH, XAmzContentSHA256Mismatch, 400, "x-amz-content-sha256 does not match what was received.")             \
    X(ENTITY_TOO_LARGE, EntityTooLarge, 400, "The upload exceeds the maximum size.")                                                 \
    X(ENTITY_TOO_SMALL, EntityTooSmall, 400, "A part is smaller than the minimum size.")                                             \
    X(EXPIRED_TOKEN, ExpiredToken, 400, "The provided token has expired.")                                                           \
    X(INCOMPLETE_BODY, IncompleteBody, 400, "The body does not have the announced length.")                                          \
    X(INTERNAL_ERROR, InternalError, 500, "An internal error occurred. Try again.")                                                  \
    X(INVALID_ACCESS_KEY, InvalidAccessKeyId, 403, "The access key ID does not exist.")                                              \
    X(INVALID_ARGUMENT, InvalidArgument, 400, "An argument is not valid.")                                                           \
    X(INVALID_BUCKET_ACL, InvalidBucketAclWithObjectOwnership, 400, "BucketOwnerEnforced needs a private bucket ACL.")               \
    X(INVALID_BUCKET_NAME, InvalidBucketName, 400, "The bucket name is not valid.")                                                  \
    X(INVALID_BUCKET_STATE, InvalidBucketState, 409, "The request is not valid in the current state of the bucket.")                 \
    X(INVALID_DIGEST, InvalidDigest, 400, "The Content-MD5 you specified is not valid.")                                             \
    X(INVALID_ENCRYPTION, InvalidEncryptionAlgorithmError, 400, "The only encryption algorithm is AES256.")                          \
    X(INVALID_IDENTITY_TOKEN, InvalidIdentityToken, 400, "The web identity token is not valid.")                                     \
    X(INVALID_PART, InvalidPart, 400, "A part was not found, or its entity tag does not match.")                                     \
    X(INVALID_PART_NUMBER, InvalidPartNumber, 416, "The object has no part of this number.")                                         \
    X(INVALID_PART_ORDER, InvalidPartOrder, 400, "The parts are not in ascending order.")                                            \
    X(INVALID_POLICY_DOCUMENT, InvalidPolicyDocument, 400, "The policy of the form is not valid.")                                   \
    X(INVALID_RANGE, InvalidRange, 416, "The requested range is not satisfiable.")                                                   \
    X(INVALID_REQUEST, InvalidRequest, 400, "The request is not valid.")                                                             \
    X(INVALID_RETENTION_PERIOD, InvalidRetentionPeriod, 400, "The default retention period is not valid.")                           \
    X(INVALID_STORAGE_CLASS, InvalidStorageClass, 400, "The storage class is not valid.")                                            \
    X(INVALID_TAG, InvalidTag, 400, "A tag is not valid.")                                                                           \
    X(INVALID_TOKEN, InvalidToken, 400, "The provided token is not valid.")                                                          \
    X(INVALID_URI, InvalidURI, 400, "Couldn't parse the specified URI.")                                                             \
    X(KEY_TOO_LONG, KeyTooLongError, 400, "The key is longer than 1024 bytes.")                                                      \
    X(MALFORMED_POLICY, MalformedPolicy, 400, "The policy is not valid.")                                                            \
    X(MALFORMED_POST, MalformedPOSTRequest, 400, "The body is not well-formed multipart/form-data.")                                 \
    X(MALFORMED_TRAILER, MalformedTrailerError, 400, "The trailer of the request is malformed.")                                     \
    X(MALFORMED_XML, MalformedXML, 400, "The XML is not well-formed or does not match the schema.")                                  \
    X(MESSAGE_TOO_LONG, MaxMessageLengthExceeded, 400, "The request is too large.")                                                  \
    X(METADATA_TOO_LARGE, MetadataTooLarge, 400, "The metadata exceeds the maximum size.")                                           \
    X(METHOD_NOT_ALLOWED, MethodNotAllowed, 405, "The method is not allowed for this resource.")                                     \
    X(MISSING_CONTENT_LENGTH, MissingContentLength, 411, "The Content-Length header is required.")                                   \
    X(NO_SUCH_BUCKET, NoSuchBucket, 404, "The specified bucket does not exist.")                                                     \
    X(NO_SUCH_CORS, NoSuchCORSConfiguration, 404, "The bucket has no CORS configuration.")                                           \
    X(NO_SUCH_ENCRYPTION, ServerSideEncryptionConfigurationNotFoundError, 404, "The bucket has no encryption configuration.")        \
    X(NO_SUCH_KEY, NoSuchKey, 404, "The specified key does not exist.")                                                              \
    X(NO_SUCH_LIFECYCLE, NoSuchLifecycleConfiguration, 404, "The bucket has no lifecycle configuration.")                            \
    X(NO_SUCH_OBJECT_LOCK, ObjectLockConfigurationNotFoundError, 404, "The bucket has no object lock configuration.")                \
    X(NO_SUCH_OWNERSHIP, OwnershipControlsNotFoundError, 404, "The bucket has no ownership controls.")                               \
    X(NO_SUCH_POLICY, NoSuchBucketPolicy, 404, "The bucket has no policy.")                                                          \
    X(NO_SUCH_PUBLIC_ACCESS_BLOCK, NoSuchPublicAccessBlockConfiguration, 404, "The bucket has no public access block.")              \
    X(NO_SUCH_REPLICATION, ReplicationConfigurationNotFoundError, 404, "The bucket has no replication configuration.")               \
    X(NO_SUCH_RETENTION, NoSuchObjectLockConfiguration, 404, "The specified object does not have an ObjectLock configuration.")      \
    X(NO_SUCH_TAG_SET, NoSuchTagSet, 404, "The bucket has no tags.")                                                                 \
    X(NO_SUCH_UPLOAD, NoSuchUpload, 404, "The specified multipart upload does not exist.")                                           \
    X(NO_SUCH_VERSION, NoSuchVersion, 404, "The specified version does not exist.")                                                  \
    X(NO_SUCH_WEBSITE, NoSuchWebsiteConfiguration, 404, "The bucket has no website configuration.")                                  \
    X(NOT_IMPLEMENTED, NotImplemented, 501, "This feature is not implemented.")                                                      \
    X(OPERATION_ABORTED, OperationAborted, 409, "A conflicting operation is in progress. Try again.")                                \
    X(POST_FIELDS_TOO_LONG, MaxPostPreDataLengthExceededError, 400, "The fields of the form are too large.")                         \
    X(PRECONDITION_FAILED, PreconditionFailed, 412, "At least one of the preconditions did not hold.")                               \
    X(SERVICE_UNAVAILABLE, ServiceUnavailable, 503, "The service is unavailable. Try again.")                                        \
    X(SIGNATURE_MISMATCH, SignatureDoesNotMatch, 403, "The signature does not match. Check the secret key and the signing method.")  \
    X(SLOW_DOWN, SlowDown, 503, "Reduce your request rate.")                                                                         \
    X(TIME_TOO_SKEWED, RequestTimeTooSkewed, 403, "The request time differs from the server's by more than 15 minutes.")             \
    X(TOO_MANY_BUCKETS, TooManyBuckets, 400, "No more buckets can be created.")

enum s3_code {
    S3_OK,
#define X(name, xml, status, message) S3_##name,
    S3_ERROR_LIST(X)
#undef X
};

struct s3_failure {
    enum s3_code code;
    char message[400];
};

/* Both fill *failure and return the code.  s3_fail takes the message from the list. */
int s3_fail(struct s3_failure *failure, enum s3_code code);
int s3_fail_with(struct s3_failure *failure, enum s3_code code, const char *format, ...) __attribute__((format(printf, 3, 4)));

const char *s3_code_name(enum s3_code code);
unsigned s3_code_status(enum s3_code code);

/* s3_failure_xml writes the whole <Error> document.  `resource` and `request_id` may be NULL. */
void s3_failure_xml(struct dsdn_text *out, const struct s3_failure *failure, const char *resource, const char *request_id);

#endif
