/* policy.h: bucket policies (docs/reference/s3-access.md#bucket-policies).  Pure functions. */
#ifndef DSDN_STORAGE_FORMATS_S3_POLICY_H
#define DSDN_STORAGE_FORMATS_S3_POLICY_H

#include "products/storage/formats/s3/access.h"

enum { S3_POLICY_MAX = 20 << 10 };

struct s3_policy;

/* Where a policy is set. */
struct s3_policy_place {
    const char *bucket;
    const char *owner;          /* the account in ARNs; NULL: any is accepted */
    const struct s3_keys *keys; /* that principals can name; NULL: any name is accepted */
};

/* s3_policy_parse refuses whatever s3_policy_judge would not obey. */
int s3_policy_parse(const char *text, size_t len, struct s3_policy_place place, struct s3_policy **policy,
                    struct s3_failure *failure);
void s3_policy_free(struct s3_policy *policy);

struct s3_policy_traits {
    bool anonymous;        /* it allows something to the principal "*" */
    bool is_public;        /* ... and does not limit that to fixed addresses or users */
    bool anonymous_writes; /* it allows "*" to write */
    bool reads_tags;       /* a condition needs the tags of the existing object */
};
/* `policy` may be NULL. */
struct s3_policy_traits s3_policy_traits(const struct s3_policy *policy);

struct s3_policy_request {
    const char *action;        /* "s3:GetObject" */
    const char *bucket, *key;  /* key NULL: the bucket itself */
    const struct s3_key *user; /* NULL: anonymous */
    bool temporary;            /* user->name is the subject of a token */
    /* The rest is for conditions.  Strings may be NULL. */
    const struct s3_request *http;
    const char *prefix, *version, *copy_source, *auth_type, *signature_version;
    const char *existing_tags, *request_tags; /* as in x-amz-tagging */
    uint8_t address[16];
    uint64_t time_ms;
    bool secure;
    bool continues_upload; /* conditions on the new object were judged when its multipart upload began */
    bool prepares_upload;  /* it begins a multipart upload or adds a part, and so creates no object yet */
};

enum s3_verdict { S3_POLICY_SILENT, S3_POLICY_ALLOWS, S3_POLICY_DENIES };
/* It never allows an action that configures a bucket or needs the admin right. */
enum s3_verdict s3_policy_judge(const struct s3_policy *policy, const struct s3_policy_request *request);

bool s3_policy_knows_action(const char *action);

#endif
