/* registry.c: takes a request to the registry from its head to its operation, and has what the operations share. */
#include "products/storage/s3/registry_private.h"

#include "log/text/paths.h"
#include "net/clock.h"
#include "net/server/file_headers.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { ROUNDS_MAX = 2000, CHANGES_MAX = 4, TEXT_MAX = 8 << 20 };

/* ---- answers ---- */

int oci_refuse(struct oci_call *c, unsigned status, const char *code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->refusal.message, sizeof c->refusal.message, format, arguments);
    va_end(arguments);
    c->refusal.status = status;
    c->refusal.code = code;
    return TASK_REFUSED;
}

void oci_header(struct oci_call *c, const char *name, const char *format, ...)
{
    char value[2048];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(value, sizeof value, format, arguments);
    va_end(arguments);
    dsdn_answer_header(c->task.request, name, value);
}

static void answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message)
{
    struct dsdn_text t;
    dsdn_text_init(&t, 8192, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_key(&t, "errors");
    dsdn_text_open(&t, '[');
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "code", code);
    dsdn_text_member_string(&t, "message", message);
    dsdn_text_close(&t, '}');
    dsdn_text_close(&t, ']');
    dsdn_text_close(&t, '}');
    if (status == 429 || status == 503) dsdn_answer_header(r, "Retry-After", "5");
    dsdn_answer_text(r, status, "application/json", &t);
}

void registry_unavailable(struct dsdn_request *r, const char *why)
{
    answer_error(r, 503, "UNAVAILABLE", why);
}

int oci_answer_202(struct task *t)
{
    return task_answer(t, 202, NULL, NULL, 0);
}

static int send_content(struct task *t)
{
    struct oci_call *c = oci_of(t);
    unsigned status = c->partial ? 206 : 200;
    oci_header(c, "Content-Type", "%s", c->type);
    oci_header(c, "Docker-Content-Digest", "%s", c->digest);
    oci_header(c, "ETag", "\"%s\"", c->digest);
    oci_header(c, "Accept-Ranges", "bytes");
    if (c->partial) oci_header(c, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, c->offset, c->offset + c->len - 1, c->entry->size);
    return t->request->head ? task_answer_head(t, status, c->len) : task_send(t, status);
}

static int download(struct task *t)
{
    struct oci_call *c = oci_of(t);
    return task_download(t, c->bucket, c->entry, c->offset, c->len, send_content);
}

static bool names_digest(const char *condition, const char *digest)
{
    return digest && (!strcmp(condition, "*") || strstr(condition, digest));
}

static int refuse_condition(struct oci_call *c)
{
    return oci_refuse(c, 412, "DENIED", "the condition of If-Match or If-None-Match does not hold");
}

int oci_check_conditions(struct oci_call *c, const char *digest)
{
    const char *match = s3_header(c->request, "if-match"), *none_match = s3_header(c->request, "if-none-match");
    return (match && !names_digest(match, digest)) || (none_match && names_digest(none_match, digest)) ? refuse_condition(c) : DSDN_OK;
}

int oci_send_content(struct oci_call *c)
{
    const char *match = s3_header(c->request, "if-match"), *none_match = s3_header(c->request, "if-none-match");
    if (match && !names_digest(match, c->digest)) return refuse_condition(c);
    if (none_match && names_digest(none_match, c->digest)) {
        oci_header(c, "ETag", "\"%s\"", c->digest);
        return task_answer_head(&c->task, 304, c->entry->size);
    }
    const char *condition = s3_header(c->request, "if-range");
    bool applies = !condition || strstr(condition, c->digest);
    c->len = c->entry->size;
    enum dsdn_http_range range = dsdn_http_range(applies ? s3_header(c->request, "range") : NULL, c->entry->size, &c->offset, &c->len);
    c->partial = range == DSDN_RANGE_PART;
    if (range != DSDN_RANGE_BEHIND) return task_then(&c->task, c->task.request->head ? send_content : download);
    oci_header(c, "Content-Range", "bytes */%" PRIu64, c->entry->size);
    return oci_refuse(c, 416, "SIZE_INVALID", "the range begins after the end of the content");
}

/* ---- the bucket ---- */

struct raw_key oci_key(const char *name, const char *kind, const char *rest)
{
    struct raw_key key = {0};
    raw_key_add(&key, name, strlen(name));
    raw_key_add(&key, kind, strlen(kind));
    raw_key_add(&key, rest, strlen(rest));
    return key;
}

struct raw_key oci_referrer_key(const char *name, const char *subject, const char *digest)
{
    struct raw_key key = oci_key(name, REFERRER_KEYS, subject);
    raw_key_add(&key, "/", 1);
    raw_key_add(&key, digest, strlen(digest));
    return key;
}

int oci_find(struct oci_call *c, const struct raw_key *key)
{
    free(c->entry);
    c->entry = NULL;
    int rc = c->bucket ? bucket_get(c->bucket, raw_key_view(key), &c->entry, &c->task.error) : DSDN_OK;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

int oci_find_content(struct oci_call *c, const char *name, const char *kind, const char *digest)
{
    const struct raw_key key = oci_key(name, kind, digest);
    int rc = oci_find(c, &key);
    const char *verified = c->entry ? bucket_entry_attribute(c->entry, OCI_DIGEST) : NULL;
    if (verified && !strcmp(verified, digest) && (strcmp(kind, MANIFEST_KEYS) != 0 || oci_manifest_type(bucket_entry_attribute(c->entry, OCI_TYPE))))
        return DSDN_OK;
    free(c->entry);
    c->entry = NULL;
    return rc;
}

static void on_resumed(struct dsdn_request *r)
{
    task_run(r->state);
}

int oci_pause(struct oci_call *c)
{
    if (++c->rounds < ROUNDS_MAX) return DSDN_OK;
    c->rounds = 0;
    task_progress(&c->task);
    dsdn_request_after(c->task.request, 1, on_resumed);
    return TASK_PAUSED;
}

int oci_seek(struct oci_call *c, const char *after)
{
    struct raw_key from = c->within;
    if (!c->bucket) return DSDN_OK;
    if (!c->cursor && !(c->cursor = bucket_cursor_new(c->bucket))) return dsdn_fail(&c->task.error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    if (after) raw_key_add(&from, after, strlen(after) + 1);
    bucket_cursor_seek(c->cursor, raw_key_view(&from));
    return DSDN_OK;
}

int oci_scan(struct oci_call *c, int (*each)(struct oci_call *c, const char *rest))
{
    int rc = DSDN_OK;
    while (c->cursor && !rc && !(rc = oci_pause(c))) {
        free(c->listed);
        c->listed = NULL;
        if ((rc = bucket_cursor_next(c->cursor, &c->listed, &c->task.error))) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        struct dsdn_view key = c->listed->key;
        if (key.len < c->within.len || memcmp(key.bytes, c->within.bytes, c->within.len) != 0) break;
        if ((rc = each(c, (const char *)key.bytes + c->within.len)))
            bucket_cursor_seek(c->cursor, key);
        else
            task_progress(&c->task);
    }
    return rc == SCAN_STOP ? DSDN_OK : rc;
}

int oci_write(struct oci_call *c, const struct bucket_entry *entries, uint32_t cnt, task_step *then)
{
    struct bucket_change changes[CHANGES_MAX] = {0};
    if (bucket_settings(c->bucket)->created_ms != c->created_ms)
        return dsdn_fail(&c->task.error, DSDN_E_NOT_FOUND, "the bucket was deleted during the request");
    for (uint32_t i = 0; i < cnt; i++) changes[i].entry = &entries[i];
    return task_write(&c->task, c->bucket, changes, cnt, then);
}

struct bucket_entry oci_empty_entry(const struct raw_key *key, const struct bucket_attribute *attributes, uint32_t cnt)
{
    return (struct bucket_entry){.key = raw_key_view(key),
                                 .kind = BUCKET_OBJECT,
                                 .md5 = {0xd4, 0x1d, 0x8c, 0xd9, 0x8f, 0x00, 0xb2, 0x04, 0xe9, 0x80, 0x09, 0x98, 0xec, 0xf8, 0x42, 0x7e},
                                 .attribute_cnt = cnt,
                                 .attributes = attributes};
}

struct bucket_entry oci_tombstone(const struct raw_key *key)
{
    return (struct bucket_entry){.key = raw_key_view(key), .kind = BUCKET_DELETED};
}

/* ---- the request ---- */

int oci_take_digest(struct oci_call *c, const char *text)
{
    if (!oci_digest_valid(text)) return oci_refuse(c, 400, "DIGEST_INVALID", "a digest must be sha256: and 64 lower-case hex digits");
    memcpy(c->digest, text, OCI_DIGEST_CAP);
    return DSDN_OK;
}

/* The scope must cover every key of the repository. */
bool oci_may(const struct oci_call *c, enum s3_action action, const char *name)
{
    char prefix[OCI_NAME_MAX + 2];
    (void)snprintf(prefix, sizeof prefix, "%s/", name);
    return s3_scope_allows(&c->scope, action, c->bucket_name, prefix);
}

static int ping(struct task *t)
{
    return task_answer(t, 200, "application/json", "{}", 2);
}

static const struct oci_operation {
    enum oci_resource resource;
    const char *method, *name;
    enum s3_action action;
    bool stores; /* it reads the body itself, and needs the bucket */
    task_step *start;
    const char *params, *headers; /* that a write handles, for name_listed */
} operations[] = {
    {OCI_PING, "GET", "registry ping", S3_MAY_SEE, false, ping, NULL, NULL},
    {OCI_CATALOG, "GET", "registry catalog", S3_MAY_SEE, false, oci_list_repositories, NULL, NULL},
    {OCI_TAGS, "GET", "tag listing", S3_MAY_LIST, false, oci_list_tags, NULL, NULL},
    {OCI_REFERRERS, "GET", "referrer listing", S3_MAY_LIST, false, oci_list_referrers, NULL, NULL},
    {OCI_BLOB, "GET", "blob download", S3_MAY_READ, false, oci_get_blob, NULL, NULL},
    {OCI_BLOB, "DELETE", "blob deletion", S3_MAY_WRITE, false, oci_delete_blob, NULL, "if-match if-none-match"},
    {OCI_UPLOADS, "POST", "blob upload", S3_MAY_WRITE, true, oci_post_upload, "digest digest-algorithm mount from origin", NULL},
    {OCI_UPLOAD, "GET", "blob upload", S3_MAY_WRITE, false, oci_get_upload, NULL, NULL},
    {OCI_UPLOAD, "PATCH", "blob upload", S3_MAY_WRITE, true, oci_patch_upload, NULL, "content-range"},
    {OCI_UPLOAD, "PUT", "blob upload", S3_MAY_WRITE, true, oci_put_upload, "digest", "content-range"},
    {OCI_UPLOAD, "DELETE", "blob upload", S3_MAY_WRITE, false, oci_delete_upload, NULL, NULL},
    {OCI_MANIFEST, "GET", "manifest download", S3_MAY_READ, false, oci_get_manifest, NULL, NULL},
    {OCI_MANIFEST, "PUT", "manifest upload", S3_MAY_WRITE, true, oci_put_manifest, "tag", "if-match if-none-match"},
    {OCI_MANIFEST, "DELETE", "manifest deletion", S3_MAY_WRITE, false, oci_delete_manifest, NULL, "if-match if-none-match"},
    {OCI_NOTHING, NULL, NULL, S3_MAY_SEE, false, NULL, NULL, NULL},
};

static int open_bucket(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    int rc = space_find(o->space, c->bucket_name, &c->bucket, &t->error);
    if (rc == DSDN_E_NOT_FOUND && c->operation->stores) {
        struct bucket_settings settings = o->defaults;
        (void)snprintf(settings.name, sizeof settings.name, "%s", c->bucket_name);
        rc = space_create(o->space, &settings, &c->bucket, NULL, &t->error);
    } else if (rc == DSDN_E_NOT_FOUND) {
        rc = DSDN_OK;
    }
    if (rc) return rc;
    if (c->bucket) c->created_ms = bucket_settings(c->bucket)->created_ms;
    return c->operation->stores ? task_then(t, c->operation->start) : task_collect(t, 0, c->operation->start);
}

static int decline(struct oci_call *c, const char *kind, const char *name)
{
    if (!name_listed_any_case(c->task.tasks->options.tolerated, name))
        return oci_refuse(c, 400, "UNSUPPORTED", "a %s does not take the %s %.64s; to have it ignored, start dsdn-s3 with --tolerate %.64s",
                          c->operation->name, kind, name, name);
    answer_ignored(c->task.request, name);
    return DSDN_OK;
}

/* containerd adds the registry's name to its requests, as `ns`. */
static int screen_write(struct oci_call *c)
{
    const struct s3_request *r = c->request;
    int rc = DSDN_OK;
    for (const struct dsdn_pair *p = r->params; !rc && p < r->params + r->param_cnt; p++)
        if (strcmp(p->name, "ns") != 0 && !name_listed(c->operation->params, p->name)) rc = decline(c, "parameter", p->name);
    for (const struct dsdn_pair *h = r->headers; !rc && h < r->headers + r->header_cnt; h++)
        if (name_listed("if-* content-range", h->name) && !name_listed(c->operation->headers, h->name)) rc = decline(c, "header", h->name);
    return rc;
}

static int route(struct oci_call *c)
{
    const char *method = strcmp(c->request->method, "HEAD") != 0 ? c->request->method : "GET";
    const struct oci_operation *op = operations;
    oci_path_parse(c->request->path, &c->path);
    if (!c->path.resource) return oci_refuse(c, 404, "UNSUPPORTED", "the registry has no such path");
    while (op->method && (op->resource != c->path.resource || strcmp(op->method, method) != 0)) op++;
    if (!op->method) return oci_refuse(c, 405, "UNSUPPORTED", "this path does not take this method");
    if (op->action != S3_MAY_SEE && !*c->path.name)
        return oci_refuse(c, 400, "NAME_INVALID", "a repository name has at most 255 lower-case letters and digits, with . _ - or / between them");
    if (!oci_may(c, op->action, c->path.name)) return oci_refuse(c, 403, "DENIED", "the scope of the access key does not allow this request");
    c->operation = op;
    c->task.name = op->name;
    return strcmp(method, "GET") != 0 ? screen_write(c) : DSDN_OK;
}

static int start(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    const struct dsdn_http_head *head = dsdn_request_head(t->request);
    struct s3_failure failure;
    struct s3_key key;
    if (!head) return dsdn_fail(&t->error, DSDN_E_NO_MEMORY, "out of memory for a request");
    oci_header(c, "Docker-Distribution-API-Version", "registry/2.0");
    oci_header(c, "X-Content-Type-Options", "nosniff");
    if (!oci_authenticate(dsdn_request_header(t->request, "Authorization"), o->keys(o->self), clock_time() / 1000, &key)) {
        oci_header(c, "WWW-Authenticate", "Basic realm=\"dsdn\"");
        return oci_refuse(c, 401, "UNAUTHORIZED", "log in with the ID and the secret of an access key");
    }
    if (s3_request_parse(head, NULL, &c->request, &failure)) return oci_refuse(c, 400, "UNSUPPORTED", "the path, the query or a header is malformed");
    c->scope = key.scope;
    int rc = route(c);
    if (rc) return rc;
    if (!task_admit(t, &key, NULL)) return oci_refuse(c, 429, "TOOMANYREQUESTS", "this access key may have %d requests in progress", TASK_SHARE);
    return task_then(t, open_bucket);
}

static void fail(struct task *t, int code)
{
    struct oci_call *c = oci_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    bool denied = code == DSDN_E_LOCKED || (code == DSDN_E_INCOMPLETE && c->operation && c->operation->action == S3_MAY_WRITE && !t->written);
    if (code != TASK_REFUSED)
        oci_refuse(c, denied ? 403 : code == DSDN_E_AGAIN ? 429 : 503, denied ? "DENIED" : code == DSDN_E_AGAIN ? "TOOMANYREQUESTS" : "UNAVAILABLE",
                   "%s%.340s", t->written ? "the write is not confirmed, but may still take effect: " : "", WITHOUT_PATHS(t->error.message));
    if (code != TASK_REFUSED && !denied && o->failed) o->failed(o->self, t->name, t->error.message);
    t->tasks->stats.slowed += code == DSDN_E_AGAIN;
    t->tasks->stats.unfunded += denied && code == DSDN_E_INCOMPLETE;
    t->status = c->refusal.status;
    answer_error(t->request, c->refusal.status, c->refusal.code, c->refusal.message);
}

static void release(struct task *t)
{
    struct oci_call *c = oci_of(t);
    if (c->cursor) bucket_cursor_free(c->cursor);
    if (c->probe) bucket_cursor_free(c->probe);
    if (c->bucket) bucket_release(c->bucket);
    oci_manifest_free(&c->manifest);
    dsdn_text_free(&c->text);
    free(c->entry);
    free(c->listed);
    free(c->request);
    free(c);
}

bool registry_begin(struct s3_api *api, const char *bucket, struct dsdn_request *r)
{
    static const struct task_protocol protocol = {.fail = fail, .free = release};
    struct oci_call *c = calloc(1, sizeof *c);
    if (!c) {
        registry_unavailable(r, "out of memory for a request");
        return true;
    }
    c->bucket_name = bucket;
    c->task.name = "registry request";
    dsdn_text_init(&c->text, TEXT_MAX, 0);
    return task_begin(&c->task, s3_api_tasks(api), &protocol, r, start);
}
