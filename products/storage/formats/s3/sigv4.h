/* sigv4.h: who signed a request.  Signature version 4 in the header or the query, for any region; version 2 in an object's presigned URL. */
#ifndef DSDN_STORAGE_FORMATS_S3_SIGV4_H
#define DSDN_STORAGE_FORMATS_S3_SIGV4_H

#include "products/storage/formats/s3/access.h"

#define S3_UNSIGNED_PAYLOAD "UNSIGNED-PAYLOAD"
#define S3_EMPTY_SHA256     "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

enum { S3_SKEW_SECONDS = 900, S3_PRESIGNED_SECONDS = 7 * 86400, S3_SCOPE_CAP = 96 };

/* What the signatures of a body's chunks continue from. */
struct s3_chain {
    bool present;
    uint8_t key[32], signature[32];
    char time[17], scope[S3_SCOPE_CAP]; /* 20130524T000000Z, 20130524/us-east-1/s3/aws4_request */
};

/* Plain memory. */
struct s3_caller {
    bool anonymous;    /* the request has no signature.  The scope is empty then, and allows nothing */
    bool presigned;    /* the signature is in the query, or in a form */
    struct s3_key key; /* without its secret */
    struct s3_chain chain;
};

/* Signing keys of recent requests.  All zero at first; for one thread.  It stays correct when access keys change. */
struct s3_key_cache {
    struct s3_cached_key {
        char secret[S3_SECRET_CAP], scope[S3_SCOPE_CAP];
        uint8_t key[32];
    } slots[32];
};

/* s3_authenticate checks the head of a request; body.h checks the body against it.  Every x-amz-* header must be signed.
 * `cache` may be NULL.  After a failure the caller's scope allows nothing. */
int s3_authenticate(const struct s3_request *request, const struct s3_keys *keys, struct s3_key_cache *cache, uint64_t now_seconds,
                    struct s3_caller *caller, struct s3_failure *failure);

/* s3_authenticate_form checks the signature of a POST form's policy, of version 4 or 2.  `fields` are sorted by their lower-case names. */
int s3_authenticate_form(const struct dsdn_pair *fields, size_t cnt, const struct s3_keys *keys, uint64_t now_seconds,
                         struct s3_caller *caller, struct s3_failure *failure);

/* These check the signature (64 hex digits) of the next chunk or of the trailer, given its SHA-256, and advance the chain. */
bool s3_chain_chunk(struct s3_chain *chain, const uint8_t sha256[32], const char *signature);
bool s3_chain_trailer(struct s3_chain *chain, const uint8_t sha256[32], const char *signature);

/* s3_presign appends "PATH?X-Amz-...", a target that is valid for `seconds` at `host` (as in the Host header).  `path` is not encoded. */
void s3_presign(struct dsdn_text *out, const struct s3_key *key, const char *method, const char *host, const char *path,
                uint64_t now_seconds, uint32_t seconds);

#endif
