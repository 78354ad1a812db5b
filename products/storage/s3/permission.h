/* permission.h: who may do what: the scope of a key, ACLs, the bucket's policy, and requests without a
 * signature (docs/reference/s3-access.md).  Results are as in call.h. */
#ifndef DSDN_STORAGE_S3_PERMISSION_H
#define DSDN_STORAGE_S3_PERMISSION_H

#include "products/storage/s3/task.h"
#include "products/storage/formats/s3/rules.h"

#define ATTRIBUTE_ACL ":acl" /* one of s3_acl_names */

struct call;
struct operation;

/* ---- rules_cache.c ---- */

enum { RULES_SLOTS = 1024 };

struct rules_cache {
    struct cached_rules {
        char bucket[BUCKET_NAME_MAX + 1];
        uint64_t stamp;
        struct s3_rules rules;
    } slots[RULES_SLOTS];
};

/* *rules is valid until the step ends, writes, or asks for those of another bucket. */
int call_rules(struct call *c, struct bucket *bucket, const struct s3_rules **rules);
/* Anyone could list the bucket when it was last seen, so its name is no secret. */
bool rules_were_public(struct rules_cache *cache, const char *bucket);
void rules_cache_free(struct rules_cache *cache);

/* ---- anonymous.c ---- */

enum { ANONYMOUS_MAX = 256, ANONYMOUS_SHARE = 64, ANONYMOUS_HOSTS = 4096 };

struct anonymous_load {
    uint32_t active;
    uint8_t by_host[ANONYMOUS_HOSTS];
    uint64_t day_began_ms, bytes;
};

/* Counts a request without a signature among those in progress. */
int call_admit_anonymous(struct call *c);
/* Counts the body of an answer toward the limit of the day, once; or with 0, the request itself.  It does
 * nothing for a signed request. */
int call_charge_anonymous(struct call *c, uint64_t bytes);
void call_release_anonymous(struct call *c);

/* ---- permission.c ---- */

struct call_permission {
    bool
        provisional; /* it depends on the object or the body, and is judged again when the operation starts */
    bool started;
    bool sets_acl;
    enum s3_acl acl;
    /* of an anonymous request */
    uint8_t *host_share;
    uint64_t charged, charged_day_ms;
};

/* Something that a request does. */
struct deed {
    enum s3_action right; /* that the key's scope must give, unless a policy or an ACL does */
    const char *action;   /* its name in policies, for the current version */
    const char *key;      /* NULL: the bucket */
    const char *version;  /* NULL or "": the current one */
    const char *prefix;   /* of a listing */
};

/* The client's connection, to the gateway or its proxy, has TLS. */
bool call_is_secure(const struct call *c);
/* call_permit opens the bucket and refuses with ACCESS_DENIED, also if the caller must not learn that it or
 * the object is missing. */
int call_permit(struct call *c, const char *name, struct bucket **bucket, struct deed deed);
/* That for all that the request's head asks of c->bucket. */
int call_permit_operation(struct call *c);
/* That for one key of DeleteObjects. */
int call_permit_deletion(struct call *c, const char *key, const char *version);
/* Refuses a key that would gain by letting others read the request's bucket or object. */
int call_permit_sharing(struct call *c);

enum { ACTION_CAP = 64 };
/* NULL: no bucket policy applies to it. */
const char *operation_action(const struct operation *op, char buffer[ACTION_CAP]);

/* ---- acl.c ---- */

/* The network lets anyone read c->bucket, or if that is NULL, a new bucket. */
bool call_bucket_is_plain(const struct call *c);
/* call_check_acl reads the request's ACL headers into c->permission. */
int call_check_acl(struct call *c);
/* call_take_acl puts that ACL into c->attributes, in place of a copied one. */
int call_take_acl(struct call *c);

task_step op_get_acl, op_put_acl;

/* ---- policy.c ---- */

#define OWNERSHIPS "BucketOwnerEnforced, BucketOwnerPreferred, ObjectWriter"

task_step op_get_policy, op_put_policy, op_delete_policy, op_get_policy_status;
task_step op_get_block, op_put_block, op_delete_block, op_get_ownership, op_put_ownership,
    op_delete_ownership;

#endif
