/* registry_manifests.c: manifests, indexes and their tags. */
#include "products/storage/s3/registry_private.h"

#include <inttypes.h>

static bool by_digest(const struct oci_call *c)
{
    return strchr(c->path.reference, ':');
}

static int refuse_unknown(struct oci_call *c)
{
    return oci_refuse(c, 404, "MANIFEST_UNKNOWN", "the repository has no manifest %.140s", c->path.reference);
}

/* Sets c->digest. */
static int resolve(struct oci_call *c)
{
    if (by_digest(c)) return oci_take_digest(c, c->path.reference);
    if (!oci_tag_valid(c->path.reference)) return refuse_unknown(c);
    const struct raw_key key = oci_key(c->path.name, TAG_KEYS, c->path.reference);
    int rc = oci_find(c, &key);
    const char *target = c->entry ? bucket_entry_attribute(c->entry, OCI_TARGET) : NULL;
    return rc ? rc : oci_digest_valid(target) ? oci_take_digest(c, target) : refuse_unknown(c);
}

static int find_manifest(struct oci_call *c)
{
    int rc = resolve(c);
    if (rc || (rc = oci_find_content(c, c->path.name, MANIFEST_KEYS, c->digest))) return rc;
    return c->entry ? DSDN_OK : refuse_unknown(c);
}

int oci_get_manifest(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_manifest(c);
    if (rc) return rc;
    c->type = oci_manifest_type(bucket_entry_attribute(c->entry, OCI_TYPE));
    return oci_send_content(c);
}

/* ---- PUT ---- */

/* NULL: the manifest gets no tag. */
static const char *new_tag(const struct oci_call *c)
{
    return by_digest(c) ? s3_param(c->request, "tag") : c->path.reference;
}

static int check_replaced(struct oci_call *c)
{
    if (!s3_header(c->request, "if-match") && !s3_header(c->request, "if-none-match")) return DSDN_OK;
    int rc = find_manifest(c);
    return rc && rc != TASK_REFUSED ? rc : oci_check_conditions(c, rc ? NULL : c->digest);
}

static int answer_created(struct task *t)
{
    struct oci_call *c = oci_of(t);
    oci_header(c, "Location", "/v2/%s/manifests/%s", c->path.name, c->manifest.digest);
    oci_header(c, "Docker-Content-Digest", "%s", c->manifest.digest);
    if (*c->manifest.subject) oci_header(c, "OCI-Subject", "%s", c->manifest.subject);
    if (s3_param(c->request, "tag")) oci_header(c, "OCI-Tag", "%s", new_tag(c));
    return task_answer(t, 201, NULL, NULL, 0);
}

static int write_manifest(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const struct oci_manifest *m = &c->manifest;
    const char *name = c->path.name, *tag_name = new_tag(c);
    int rc = check_replaced(c);
    if (rc) return rc;
    const struct raw_key key = oci_key(name, MANIFEST_KEYS, m->digest), listed = oci_key(CATALOG_KEYS, name, ""),
                         tag = oci_key(name, TAG_KEYS, tag_name ? tag_name : ""), referrer = oci_referrer_key(name, m->subject, m->digest);
    const struct bucket_attribute own[] = {{"content-type", m->type}, {OCI_DIGEST, m->digest}, {OCI_TYPE, m->type}, {OCI_SUBJECT, m->subject}},
                                  target = {OCI_TARGET, m->digest},
                                  described[] = {{OCI_DESCRIPTOR, m->descriptor.bytes}, {OCI_TYPE, m->artifact_type}};
    struct bucket_entry entries[4] = {t->stored, oci_empty_entry(&listed, NULL, 0)};
    uint32_t cnt = 2;
    entries[0].key = raw_key_view(&key);
    entries[0].attributes = own;
    entries[0].attribute_cnt = *m->subject ? 4 : 3;
    if (tag_name) entries[cnt++] = oci_empty_entry(&tag, &target, 1);
    if (*m->subject) entries[cnt++] = oci_empty_entry(&referrer, described, 2);
    c->task.rests_on_earlier = true;
    return oci_write(c, entries, cnt, answer_created);
}

static int check_references(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const struct oci_manifest *m = &c->manifest;
    for (; c->cnt < m->reference_cnt; c->cnt++) {
        const struct oci_reference *r = &m->references[c->cnt];
        int rc = oci_pause(c);
        if (rc || (rc = oci_find_content(c, c->path.name, m->is_index ? MANIFEST_KEYS : BLOB_KEYS, r->digest))) return rc;
        if (!c->entry) return oci_refuse(c, 400, "MANIFEST_BLOB_UNKNOWN", "the repository has no %s %s", m->is_index ? "manifest" : "blob", r->digest);
        if (c->entry->size != r->size)
            return oci_refuse(c, 400, "MANIFEST_INVALID", "%s has %" PRIu64 " bytes, not %" PRIu64, r->digest, c->entry->size, r->size);
        task_progress(t);
    }
    return task_then(t, write_manifest);
}

static int parse(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const struct dsdn_view bytes = {(const uint8_t *)c->text.bytes, c->text.len};
    int rc = oci_manifest_parse(bytes, s3_header(c->request, "content-type"), &c->manifest, &t->error);
    if (rc == DSDN_E_NO_MEMORY) return rc;
    if (rc) return oci_refuse(c, rc == DSDN_E_TOO_LARGE ? 413 : 400, "MANIFEST_INVALID", "%.340s", t->error.message);
    if (by_digest(c) && strcmp(c->digest, c->manifest.digest) != 0)
        return oci_refuse(c, 400, "DIGEST_INVALID", "the manifest has the digest %s", c->manifest.digest);
    return task_then(t, check_references);
}

static bool keep_piece(struct task *t, uint8_t *bytes, size_t *len) /* NOLINT(readability-non-const-parameter): a task_filter */
{
    struct oci_call *c = oci_of(t);
    if (*len > OCI_MANIFEST_MAX - c->text.len) return !oci_refuse(c, 413, "MANIFEST_INVALID", "the manifest exceeds 4 MiB");
    dsdn_text_put(&c->text, bytes, *len);
    return !c->text.failed || !oci_refuse(c, 503, "UNAVAILABLE", "out of memory for a manifest");
}

int oci_put_manifest(struct task *t)
{
    struct oci_call *c = oci_of(t);
    uint64_t len = BUCKET_SIZE_UNKNOWN;
    if (by_digest(c) && oci_take_digest(c, c->path.reference)) return TASK_REFUSED;
    if (!by_digest(c) && s3_param(c->request, "tag")) return oci_refuse(c, 400, "UNSUPPORTED", "the parameter tag needs a digest in the path");
    if (new_tag(c) && !oci_tag_valid(new_tag(c)))
        return oci_refuse(c, 400, "MANIFEST_INVALID", "a tag has at most 128 letters, digits, _ . or -, and does not begin with . or -");
    if (parse_number(s3_header(c->request, "content-length"), &len) && len > OCI_MANIFEST_MAX)
        return oci_refuse(c, 413, "MANIFEST_INVALID", "the manifest exceeds 4 MiB");
    return task_receive(t, c->bucket, len, keep_piece, parse);
}

/* ---- DELETE ---- */

static task_step remove_tags;

/* c->entry is the manifest. */
static int start_removing_tags(struct oci_call *c)
{
    c->version = c->entry->version;
    c->within = oci_key(c->path.name, TAG_KEYS, "");
    int rc = oci_seek(c, NULL);
    return rc ? rc : task_then(&c->task, remove_tags);
}

static int remove_manifest(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_manifest(c);
    if (rc) return rc;
    /* A push during the scan may have added a tag that the cursor had passed. */
    if (c->entry->version.origin != c->version.origin || c->entry->version.serial != c->version.serial)
        return start_removing_tags(c);
    const char *subject = bucket_entry_attribute(c->entry, OCI_SUBJECT);
    const struct raw_key key = oci_key(c->path.name, MANIFEST_KEYS, c->digest),
                         referrer = oci_referrer_key(c->path.name, subject ? subject : "", c->digest);
    const struct bucket_entry gone[] = {oci_tombstone(&key), oci_tombstone(&referrer)};
    return oci_write(c, gone, oci_digest_valid(subject) ? 2 : 1, oci_answer_202);
}

static int remove_if_its_tag(struct oci_call *c, const char *tag)
{
    const char *target = bucket_entry_attribute(c->listed, OCI_TARGET);
    const struct bucket_entry gone = {.key = c->listed->key, .kind = BUCKET_DELETED};
    if (!oci_tag_valid(tag) || !target || strcmp(target, c->digest) != 0) return DSDN_OK;
    return bucket_write(c->bucket, &(struct bucket_change){.entry = &gone}, 1, 0, NULL, &c->task.error);
}

/* The tags go first, so that an interrupted deletion can be repeated. */
static int remove_tags(struct task *t)
{
    int rc = oci_scan(oci_of(t), remove_if_its_tag);
    return rc ? rc : task_then(t, remove_manifest);
}

int oci_delete_manifest(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = by_digest(c) ? find_manifest(c) : resolve(c);
    if (rc || (rc = oci_check_conditions(c, c->digest))) return rc;
    if (by_digest(c)) return start_removing_tags(c);
    const struct raw_key key = oci_key(c->path.name, TAG_KEYS, c->path.reference);
    const struct bucket_entry gone = oci_tombstone(&key);
    return oci_write(c, &gone, 1, oci_answer_202);
}
