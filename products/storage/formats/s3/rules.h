/* rules.h: the settings of a bucket that bear on every request, parsed (docs/formats/s3-entries.md). */
#ifndef DSDN_STORAGE_FORMATS_S3_RULES_H
#define DSDN_STORAGE_FORMATS_S3_RULES_H

#include "products/storage/buckets/space.h"
#include "products/storage/formats/s3/policy.h"
#include "products/storage/formats/s3/xml.h"

#define S3_SETTING_ACL         "acl"
#define S3_SETTING_CORS        "cors"
#define S3_SETTING_ENCRYPTION  "encryption"
#define S3_SETTING_OBJECT_ACLS "object-acls"
#define S3_SETTING_OWNERSHIP   "ownership"
#define S3_SETTING_POLICY      "policy"
#define S3_SETTING_BLOCK       "public-access-block"

enum { S3_CORS_MAX = 128 << 10 };

/* Who may read besides the keys whose scope allows it.  Each includes the one before. */
enum s3_acl { S3_ACL_PRIVATE, S3_ACL_AUTHENTICATED, S3_ACL_PUBLIC, S3_ACLS };
/* The canned ACL; NULL for the private one, which is not stored. */
extern const char *const s3_acl_names[S3_ACLS];
/* NULL and unknown names are private. */
enum s3_acl s3_acl_find(const char *name);

enum s3_block { S3_BLOCK_ACLS, S3_IGNORE_ACLS, S3_BLOCK_POLICY, S3_RESTRICT_POLICY, S3_BLOCKS };
extern const char *const s3_block_names[S3_BLOCKS];

/* The words of S3_SETTING_ENCRYPTION. */
#define S3_DEFAULT_ENCRYPTION "AES256"
#define S3_BUCKET_KEY         "BucketKeyEnabled"
#define S3_BLOCKED_ENCRYPTION "SSE-C"

#define S3_OWNER_ENFORCED "BucketOwnerEnforced"

struct s3_rules {
    enum s3_acl acl;
    enum s3_acl object_acls; /* the widest that an object was ever given */
    bool owner_enforced;
    bool has_block, block[S3_BLOCKS];
    bool has_encryption, encrypts, bucket_key, blocks_customer_keys;
    struct s3_policy *policy;
    bool policy_unreadable; /* there is one that this release cannot obey */
    struct s3_xml *cors;    /* the gateway adds it, so that other programs need no XML parser */
};

/* s3_rules_load fails as bucket_get does, and then leaves nothing to free. */
int s3_rules_load(struct bucket *bucket, struct s3_rules *rules, struct dsdn_error *error);
void s3_rules_free(struct s3_rules *rules);

/* What is left of an ACL under the ownership controls and the public access block. */
enum s3_acl s3_rules_effective(const struct s3_rules *rules, enum s3_acl acl);

/* The ways in which a request without a signature may be allowed. */
enum s3_exposure { S3_PUBLIC_LISTING = 1, S3_PUBLIC_OBJECTS = 2, S3_PUBLIC_POLICY = 4 };
unsigned s3_rules_exposure(const struct s3_rules *rules);

#endif
