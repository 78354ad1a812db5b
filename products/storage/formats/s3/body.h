/* body.h: decodes the body of a request and checks it against all that the head and the trailer claim.
 *
 *     s3_body_init(&body, request, &caller, 0, &failure);       before 100 Continue
 *     for each piece:  s3_body_decode(&body, bytes, &len, &failure), then use bytes[0, len)
 *     s3_body_finish(&body, md5, &failure);                     also if there was no piece
 *
 * Nothing that was decoded may take effect before s3_body_finish has succeeded.  The payload may be plain (with its SHA-256 or
 * UNSIGNED-PAYLOAD) or aws-chunked (signed, signed with a trailer, unsigned with a trailer).  A body is plain memory and points to
 * nothing, so a job may work on it. */
#ifndef DSDN_STORAGE_FORMATS_S3_BODY_H
#define DSDN_STORAGE_FORMATS_S3_BODY_H

#include "products/storage/formats/s3/checksum.h"
#include "products/storage/formats/s3/sigv4.h"

#define S3_SIZE_UNKNOWN UINT64_MAX

enum s3_body_flags {
    S3_BODY_OBJECT_CHECKSUM = 1, /* CompleteMultipartUpload: x-amz-checksum-* describes the object.  It is left to the caller */
};

struct s3_body {
    uint64_t size;               /* of the payload, as announced; S3_SIZE_UNKNOWN with plain HTTP chunking */
    uint64_t decoded;            /* bytes of the payload so far */
    enum s3_algorithm algorithm; /* of the checksum that is computed */
    struct s3_checksum checksum; /* set by s3_body_finish */
    bool has_md5;                /* the request has Content-MD5 */

    /* private */
    bool chunked, signed_chunks, has_trailer, has_sha256, has_checksum, checksum_in_trailer, trailer_signed;
    uint8_t state, md5[16], sha256[32];
    struct s3_checksum claimed;
    struct s3_hasher hasher;
    struct dsdn_sha256 sha; /* of the payload, the chunk or the trailer */
    struct s3_chain chain;
    uint64_t chunk_left, trailer_len;
    size_t line_len;
    char line[160], signature[65];
    struct s3_failure failure;
};

int s3_body_init(struct s3_body *body, const struct s3_request *request, const struct s3_caller *caller, unsigned flags,
                 struct s3_failure *failure);

/* s3_body_use has a checksum computed even if the client sends none, as for a part of an upload that has an algorithm.  Call it before
 * the first piece.  INVALID_REQUEST: the client uses another algorithm. */
int s3_body_use(struct s3_body *body, enum s3_algorithm algorithm, struct s3_failure *failure);

/* s3_body_decode takes all *len bytes, which may end anywhere.  It leaves their payload at the start of `bytes`, and its length, which
 * may be 0, in *len.  After a failure every call fails in the same way. */
int s3_body_decode(struct s3_body *body, uint8_t *bytes, size_t *len, struct s3_failure *failure);

/* `md5` is that of the payload.  It may be NULL unless `has_md5`. */
int s3_body_finish(struct s3_body *body, const uint8_t md5[16], struct s3_failure *failure);

/* s3_body_whole decodes and finishes a body that is in memory, and computes the MD5 itself. */
int s3_body_whole(struct s3_body *body, uint8_t *bytes, size_t *len, struct s3_failure *failure);

#endif
