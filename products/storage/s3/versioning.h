/* versioning.h: versions, object lock and lifecycle in S3's operations (docs/reference/s3-versions.md).
 * Results are as in call.h. */
#ifndef DSDN_STORAGE_S3_VERSIONING_H
#define DSDN_STORAGE_S3_VERSIONING_H

#include "products/storage/s3/task.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/versions.h"

#define NEEDS_ADMIN "needs an access key with the admin right; `dsdn s3 key add NAME --admin` creates one."
#define BYPASSING   "GOVERNANCE can be bypassed with x-amz-bypass-governance-retention, which " NEEDS_ADMIN

struct call;

/* Of the version that a request writes or changes. */
struct call_version {
    struct version_id id;
    uint64_t size;
    struct lock_text lock;
    task_step *answer;
    bool copies_named; /* x-amz-copy-source has a version ID */
};

/* ---- versioning.c ---- */

/* True also while versioning is suspended. */
bool has_versions(const struct bucket *bucket);
/* `what` begins the message of the refusal. */
int call_need_admin(struct call *c, const char *what);
/* Changes the named settings of c->bucket to these features, and answers with 200. */
int call_configure(struct call *c, unsigned which, const struct bucket_features *features);

/* call_find_version replaces *entry, with NULL if there is no such version.  id NULL: the latest. */
int call_find_version(struct call *c, struct bucket *bucket, const char *key, const struct version_id *id,
                      struct bucket_entry **entry);
/* Sets c->entry to the request's object, or to the version that versionId names.  It must exist. */
int call_find_object(struct call *c);
/* Sets c->original from c->source.  `version` "": the current one. */
int call_find_original(struct call *c, const char *key, const char *version);

void call_header_version(struct call *c, const char *name, struct version_id id);
/* Adds x-amz-version-id for c->entry, if the bucket has versions. */
void call_give_version(struct call *c);
/* Likewise for the one that call_write_version has written. */
void call_give_new_version(struct call *c);
/* call_describe_object also adds its lock and its expiry.  call_await_description reads what that needs. */
int call_await_description(struct call *c);
void call_describe_object(struct call *c);

/* As call_write, where changes[0] is an object with c->attributes.  The answer describes the new version. */
int call_write_version(struct call *c, const struct bucket_change *changes, uint32_t cnt, task_step *then);
/* Gives c->entry, which call_find_object has just found, c->attributes instead of its own, under the
 * request's conditions.  It stays the same version. */
int call_update_object(struct call *c, task_step *then);

/* ---- object_lock.c ---- */

/* The request asks to bypass GOVERNANCE, and its key may. */
bool call_bypasses(const struct call *c);
/* Refuses with task.error, which says that `entry` is locked. */
int call_refuse_locked(struct call *c, const struct bucket_entry *entry);
/* call_plan_lock precedes the storing of bytes that will have this lock, or else the bucket's default. */
int call_plan_lock(struct call *c, struct version_lock lock, uint64_t size);
/* call_take_lock does that for the request's lock, and puts it into c->attributes in place of a copied one.
 */
int call_take_lock(struct call *c, uint64_t size);
/* The following two need call_await_seal first. */
int call_await_seal(struct call *c, const struct bucket_entry *entry);
void call_give_lock(struct call *c, const struct bucket_entry *entry);
void call_give_sealed(struct call *c, const struct bucket_entry *entry);

/* ---- lifecycle.c ---- */

/* Refuses new tags for c->entry that would let a key without the admin right remove an old version early. */
int call_check_retagging(struct call *c, const char *tags);
/* Waits until the bucket's rules have been read once, or cannot be.  The next two never wait. */
int call_await_lifecycle(struct call *c);
void call_give_expiration(struct call *c, const struct bucket_entry *current);
void call_give_abort_date(struct call *c, uint64_t initiated_ms);

task_step op_get_versioning, op_put_versioning;
task_step op_get_lock_rule, op_put_lock_rule, op_get_retention, op_put_retention, op_get_hold, op_put_hold;
task_step op_get_lifecycle, op_put_lifecycle, op_delete_lifecycle;

#endif
