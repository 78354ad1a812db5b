/* registry_lists.c: the lists of tags, repositories and referrers.  c->partial is set when a page is full and more follows. */
#include "products/storage/s3/registry_private.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAMES_MAX = 10000 };

static int read_page_size(struct oci_call *c)
{
    const char *text = s3_param(c->request, "n");
    c->max = NAMES_MAX;
    if (text && !parse_number(text, &c->max)) return oci_refuse(c, 400, "UNSUPPORTED", "n must be a number that is not negative");
    if (c->max > NAMES_MAX) c->max = NAMES_MAX;
    return DSDN_OK;
}

static void open_list(struct oci_call *c, const char *key)
{
    dsdn_text_key(&c->text, key);
    dsdn_text_open(&c->text, '[');
}

static int add_name(struct oci_call *c, const char *name)
{
    c->partial = c->cnt == c->max;
    if (c->partial) return SCAN_STOP;
    c->cnt++;
    dsdn_text_string(&c->text, name);
    (void)snprintf(c->last, sizeof c->last, "%s", name);
    return DSDN_OK;
}

static int send_list(struct oci_call *c, const char *type)
{
    dsdn_text_close(&c->text, ']');
    dsdn_text_close(&c->text, '}');
    int rc = dsdn_text_status(&c->text, &c->task.error);
    return rc ? rc : task_answer(&c->task, 200, type, c->text.bytes, c->text.len);
}

/* A repository exists while it has a manifest. */
static int has_manifest(struct oci_call *c, const char *name, bool *found)
{
    const struct raw_key prefix = oci_key(name, MANIFEST_KEYS, "");
    struct bucket_entry *e = NULL;
    *found = false;
    if (!c->bucket) return DSDN_OK;
    if (!c->probe && !(c->probe = bucket_cursor_new(c->bucket))) return dsdn_fail(&c->task.error, DSDN_E_NO_MEMORY, "out of memory for a listing");
    bucket_cursor_seek(c->probe, raw_key_view(&prefix));
    int rc = bucket_cursor_next(c->probe, &e, &c->task.error);
    *found = !rc && e->key.len > prefix.len && !memcmp(e->key.bytes, prefix.bytes, prefix.len);
    free(e);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- tags ---- */

static int add_tag(struct oci_call *c, const char *tag)
{
    return oci_tag_valid(tag) && oci_digest_valid(bucket_entry_attribute(c->listed, OCI_TARGET)) ? add_name(c, tag) : DSDN_OK;
}

static int scan_tags(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = oci_scan(c, add_tag);
    if (rc) return rc;
    if (c->partial && c->max) oci_header(c, "Link", "</v2/%s/tags/list?n=%" PRIu64 "&last=%s>; rel=\"next\"", c->path.name, c->max, c->last);
    return send_list(c, "application/json");
}

int oci_list_tags(struct task *t)
{
    struct oci_call *c = oci_of(t);
    bool found;
    int rc = read_page_size(c);
    if (rc || (rc = has_manifest(c, c->path.name, &found))) return rc;
    if (!found) return oci_refuse(c, 404, "NAME_UNKNOWN", "there is no repository %s", c->path.name);
    c->within = oci_key(c->path.name, TAG_KEYS, "");
    if ((rc = oci_seek(c, s3_param(c->request, "last")))) return rc;
    dsdn_text_open(&c->text, '{');
    dsdn_text_member_string(&c->text, "name", c->path.name);
    open_list(c, "tags");
    return task_then(t, scan_tags);
}

/* ---- repositories ---- */

static int add_repository(struct oci_call *c, const char *rest)
{
    const char *name = (const char *)c->listed->key.bytes + strlen(CATALOG_KEYS);
    bool found = false;
    (void)rest;
    int rc = oci_name_valid(name) && oci_may(c, S3_MAY_LIST, name) ? has_manifest(c, name, &found) : DSDN_OK;
    return found ? add_name(c, name) : rc;
}

static int scan_repositories(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = oci_scan(c, add_repository);
    if (rc) return rc;
    if (c->partial && c->max) oci_header(c, "Link", "</v2/_catalog?n=%" PRIu64 "&last=%s>; rel=\"next\"", c->max, c->last);
    return send_list(c, "application/json");
}

int oci_list_repositories(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const char *last = s3_param(c->request, "last"), *prefix = c->scope.prefix;
    size_t len = strlen(prefix);
    if (len && prefix[len - 1] == '/') len--; /* the scope a/ covers the repository a */
    c->within = oci_key(CATALOG_KEYS, "", "");
    raw_key_add(&c->within, prefix, len);
    int order = last ? strncmp(last, prefix, len) : -1, rc = read_page_size(c);
    if (rc || (order <= 0 && (rc = oci_seek(c, order ? NULL : last + len)))) return rc;
    dsdn_text_open(&c->text, '{');
    open_list(c, "repositories");
    return task_then(t, scan_repositories);
}

/* ---- referrers ---- */

/* The registry writes a descriptor's digest before any text that a client chooses. */
static bool describes(const char *descriptor, const char *digest)
{
    static const char key[] = "\"digest\":\"";
    const char *first = strstr(descriptor, key);
    return first && !strncmp(first + strlen(key), digest, strlen(digest));
}

static int add_referrer(struct oci_call *c, const char *digest)
{
    const char *descriptor = bucket_entry_attribute(c->listed, OCI_DESCRIPTOR), *type = bucket_entry_attribute(c->listed, OCI_TYPE);
    if (!descriptor || !type || !oci_digest_valid(digest) || !describes(descriptor, digest) ||
        (*c->filter && strcmp(c->filter, type) != 0))
        return DSDN_OK;
    int rc = oci_find_content(c, c->path.name, MANIFEST_KEYS, digest); /* S3 may have deleted it */
    const char *subject = c->entry ? bucket_entry_attribute(c->entry, OCI_SUBJECT) : NULL;
    if (!subject || strcmp(subject, c->digest) != 0) return rc; /* S3 may have copied the entry here */
    c->partial = c->cnt && c->text.len + strlen(descriptor) + 3 > OCI_MANIFEST_MAX;
    if (c->partial) return SCAN_STOP;
    dsdn_text_format(&c->text, "%s%s", c->cnt++ ? "," : "", descriptor);
    memcpy(c->last, digest, OCI_DIGEST_CAP);
    return DSDN_OK;
}

static int scan_referrers(struct task *t)
{
    struct oci_call *c = oci_of(t);
    struct dsdn_text filter;
    int rc = oci_scan(c, add_referrer);
    if (rc) return rc;
    dsdn_text_init(&filter, 4 * sizeof c->filter, 0);
    dsdn_text_format(&filter, "&artifactType=");
    s3_url_encode(&filter, c->filter, strlen(c->filter), false);
    if (!(rc = dsdn_text_status(&filter, &t->error)) && c->partial)
        oci_header(c, "Link", "</v2/%s/referrers/%s?last=%s%s>; rel=\"next\"", c->path.name, c->digest, c->last, *c->filter ? filter.bytes : "");
    dsdn_text_free(&filter);
    if (!rc && *c->filter) oci_header(c, "OCI-Filters-Applied", "artifactType");
    return rc ? rc : send_list(c, OCI_INDEX_TYPE);
}

int oci_list_referrers(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const char *type = s3_param(c->request, "artifactType");
    int rc = oci_take_digest(c, c->path.reference);
    if (rc) return rc;
    (void)snprintf(c->filter, sizeof c->filter, "%s", type ? type : "");
    for (char *at = c->filter; (at = strchr(at, ' '));) *at = '+'; /* media types have no spaces: the client did not encode a plus */
    c->within = oci_referrer_key(c->path.name, c->digest, "");
    if ((rc = oci_seek(c, s3_param(c->request, "last")))) return rc;
    dsdn_text_open(&c->text, '{');
    dsdn_text_member_u64(&c->text, "schemaVersion", 2);
    dsdn_text_member_string(&c->text, "mediaType", OCI_INDEX_TYPE);
    open_list(c, "manifests");
    return task_then(t, scan_referrers);
}
