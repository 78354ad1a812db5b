/* access.h: the access keys of a gateway, and what each may do (docs/formats/s3-keys.md). */
#ifndef DSDN_STORAGE_FORMATS_S3_ACCESS_H
#define DSDN_STORAGE_FORMATS_S3_ACCESS_H

#include "log/io.h"
#include "products/storage/formats/s3/request.h"

enum { S3_ID_CAP = 129, S3_SECRET_CAP = 129, S3_NAME_CAP = 129, S3_BUCKETS_CAP = 1024, S3_TOKEN_CAP = 3072, S3_KEYS_MAX = 4096 };

/* Plain memory.  All zero allows nothing. */
struct s3_scope {
    char buckets[S3_BUCKETS_CAP]; /* "*" for all, or names with commas between them */
    char prefix[S3_KEY_MAX + 1];  /* of the keys; "" for all */
    bool write;                   /* includes reading */
    /* It may remove versions, bypass GOVERNANCE, and change versioning, lifecycle and lock settings.  Needs `write`. */
    bool admin;
};

enum s3_action {
    S3_MAY_SEE,    /* the bucket: find it in ListBuckets, HeadBucket, read its location and configuration.  `key` is ignored */
    S3_MAY_LIST,   /* `key` is the prefix of the listing, or NULL.  It must begin with the scope's */
    S3_MAY_READ,   /* the object, also as the source of a copy */
    S3_MAY_WRITE,  /* put, delete or tag the object, and all multipart calls */
    S3_MAY_MANAGE, /* create, configure or delete the bucket: needs `write` and no prefix.  `key` is ignored */
};
bool s3_scope_allows(const struct s3_scope *scope, enum s3_action action, const char *bucket, const char *key);

/* Plain memory. */
struct s3_key {
    char id[S3_ID_CAP], secret[S3_SECRET_CAP];
    char name[S3_NAME_CAP]; /* for people; of temporary credentials, the subject */
    struct s3_scope scope;
    uint64_t expires; /* seconds since 1970; 0: never */
};

/* s3_key_generate sets a random id and secret, and leaves the rest. */
void s3_key_generate(struct s3_key *key);

/* All zero is an empty set that accepts no temporary credentials. */
struct s3_keys {
    uint8_t token_key[32]; /* authenticates session tokens; a new one revokes them all */
    size_t cnt;
    struct s3_key *keys; /* sorted by id */
    bool are_brief;      /* they end with one command, so its requests need not expire */
};

/* These return codes of log/error.h.
 * s3_keys_load: a missing file gives an empty set with a new token key.  MALFORMED; USAGE if other users can access the file. */
int s3_keys_load(const char *path, struct s3_keys *keys, struct dsdn_error *error);
int s3_keys_parse(const char *text, size_t len, struct s3_keys *keys, struct dsdn_error *error);
/* s3_keys_save replaces the file atomically and durably, with mode 0600.  The caller keeps other writers out from load to save. */
int s3_keys_save(const char *path, const struct s3_keys *keys, struct dsdn_error *error);
/* s3_keys_add copies the key.  USAGE: a field is not valid.  EXISTS: the id or the name is taken.  TOO_LARGE. */
int s3_keys_add(struct s3_keys *keys, const struct s3_key *key, struct dsdn_error *error);
/* s3_keys_remove takes a name or an id.  NOT_FOUND. */
int s3_keys_remove(struct s3_keys *keys, const char *name, struct dsdn_error *error);
void s3_keys_free(struct s3_keys *keys);
/* s3_keys_find takes an id.  NULL: unknown. */
const struct s3_key *s3_keys_find(const struct s3_keys *keys, const char *id);

/* s3_keys_issue makes temporary credentials, of which the gateway stores nothing.  The caller sets name, scope and expires; this sets
 * id and secret, and writes the session token.  The token's holder can read name and scope.  USAGE. */
int s3_keys_issue(const struct s3_keys *keys, struct s3_key *key, char token[S3_TOKEN_CAP], struct dsdn_error *error);

/* s3_keys_resolve finds the credentials of a request, unless they have expired.  `token` may be NULL.  Returns an enum s3_code. */
int s3_keys_resolve(const struct s3_keys *keys, const char *id, const char *token, uint64_t now_seconds, struct s3_key *key,
                    struct s3_failure *failure);

#endif
