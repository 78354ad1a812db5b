/* registry_private.h: one request to the registry, and its keys in the bucket (docs/formats/registry.md). */
#ifndef DSDN_STORAGE_S3_REGISTRY_PRIVATE_H
#define DSDN_STORAGE_S3_REGISTRY_PRIVATE_H

#include "products/storage/s3/call.h"
#include "products/storage/s3/registry.h"
#include "products/storage/formats/oci/manifest.h"
#include "products/storage/formats/oci/request.h"

/* These follow the repository's name. */
#define BLOB_KEYS     "/_blobs/"
#define MANIFEST_KEYS "/_manifests/"
#define TAG_KEYS      "/_tags/"
#define REFERRER_KEYS "/_referrers/" /* then SUBJECT/DIGEST */
/* The repository's name follows this one. */
#define CATALOG_KEYS "\377coci/"

/* S3 requests cannot set attributes that begin with a colon. */
#define OCI_DIGEST     ":oci-digest" /* of the entry's bytes, as verified by the registry */
#define OCI_TYPE       ":oci-type"
#define OCI_SUBJECT    ":oci-subject"
#define OCI_DESCRIPTOR ":oci-descriptor"
#define OCI_NAME       ":oci-name"
#define OCI_STATE      ":oci-state"
#define OCI_TARGET     "x-amz-meta-digest" /* of a tag */

struct oci_call {
    struct task task;
    const char *bucket_name;
    struct s3_request *request;
    struct oci_path path;
    struct s3_scope scope;
    const struct oci_operation *operation;
    struct {
        unsigned status;
        const char *code;
        char message[400];
    } refusal;

    struct bucket *bucket; /* NULL: it does not exist, and the request does not create it */
    uint64_t created_ms;
    struct bucket_version version; /* of the manifest whose tags are being deleted */
    struct bucket_entry *entry, *listed;
    struct bucket_cursor *cursor, *probe;
    struct raw_key within; /* of the cursor */
    unsigned rounds;       /* since the last pause */

    char digest[OCI_DIGEST_CAP]; /* of the blob or manifest */
    const char *type;            /* its media type */
    bool partial;
    uint64_t offset, len; /* of a download, or of a chunk */

    char upload_id[UPLOAD_ID_LEN + 1];
    char state[OCI_STATE_CAP]; /* of the upload before the chunk */
    struct oci_hasher hasher;
    struct oci_manifest manifest;

    struct dsdn_text text; /* a manifest that is received, or a list that is sent */
    uint64_t cnt, max;
    char last[OCI_NAME_MAX + 1];
    char filter[OCI_TYPE_CAP + 1];
};

static inline struct oci_call *oci_of(struct task *task)
{
    return (struct oci_call *)(void *)task;
}

/* ---- registry.c ---- */

/* Returns TASK_REFUSED.  It touches only the call, so a filter may use it. */
int oci_refuse(struct oci_call *c, unsigned status, const char *code, const char *format, ...) __attribute__((format(printf, 4, 5)));
void oci_header(struct oci_call *c, const char *name, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Checks a digest from the client, and copies it to c->digest. */
int oci_take_digest(struct oci_call *c, const char *text);
bool oci_may(const struct oci_call *c, enum s3_action action, const char *name);
int oci_answer_202(struct task *t);

struct raw_key oci_key(const char *name, const char *kind, const char *rest);
struct raw_key oci_referrer_key(const char *name, const char *subject, const char *digest);
/* These set c->entry, to NULL if there is none.  oci_find_content passes over entries whose digest the registry has not verified. */
int oci_find(struct oci_call *c, const struct raw_key *key);
int oci_find_content(struct oci_call *c, const char *name, const char *kind, const char *digest);

/* oci_seek starts a scan of the keys that begin with c->within: all of them, or those whose rest sorts after `after`. */
int oci_seek(struct oci_call *c, const char *after);
/* oci_scan calls `each` with c->listed and the rest of its key, until the end or until that returns SCAN_STOP.  Any other failure is
 * returned, and the same entry comes again when the step is repeated. */
enum { SCAN_STOP = -100 };
int oci_scan(struct oci_call *c, int (*each)(struct oci_call *c, const char *rest));
/* oci_pause is called in each round of a long loop.  Now and then it returns TASK_PAUSED, so that other requests are served. */
int oci_pause(struct oci_call *c);

/* At most four entries, as one transaction. */
int oci_write(struct oci_call *c, const struct bucket_entry *entries, uint32_t cnt, task_step *then);
struct bucket_entry oci_empty_entry(const struct raw_key *key, const struct bucket_attribute *attributes, uint32_t cnt);
struct bucket_entry oci_tombstone(const struct raw_key *key);
/* Answers with c->entry, which has c->digest and c->type. */
int oci_send_content(struct oci_call *c);
/* oci_check_conditions judges If-Match and If-None-Match of a write.  `digest` is what the path names now, or NULL. */
int oci_check_conditions(struct oci_call *c, const char *digest);

/* ---- registry_blobs.c, registry_manifests.c, registry_lists.c ---- */

task_step oci_get_blob, oci_delete_blob, oci_post_upload, oci_get_upload, oci_patch_upload, oci_put_upload, oci_delete_upload;
task_step oci_get_manifest, oci_put_manifest, oci_delete_manifest;
task_step oci_list_tags, oci_list_repositories, oci_list_referrers;

#endif
