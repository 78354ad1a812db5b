/* copy.c: CopyObject and UploadPartCopy.  Within a bucket, whole extents are shared.  Everything else is read and stored again. */
#include "products/storage/s3/call.h"

#define REDIRECT "x-amz-website-redirect-location"

/* Sets c->source and c->original. */
static int find_source(struct call *c)
{
    struct s3_source source;
    if (s3_source_parse(s3_header(c->request, "x-amz-copy-source"), &source, &c->failure)) return TASK_REFUSED;
    if (bucket_key_check(bucket_key_of(source.key), NULL)) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The key of the source is not valid.");
    c->version.copies_named = *source.version;
    int rc = call_permit(c, source.bucket, &c->source, (struct deed){S3_MAY_READ, "s3:GetObject", source.key, source.version, NULL});
    if (rc || (rc = call_find_original(c, source.key, source.version))) return rc;
    if ((rc = call_unwrap(c, &c->encryption.source_key, c->original))) return rc;
    return call_read_conditions(c, "x-amz-copy-source-", c->original) == 200 ? DSDN_OK : call_refuse(c, S3_PRECONDITION_FAILED);
}

static bool within_bucket(const struct call *c)
{
    return !memcmp(bucket_id(c->source), bucket_id(c->bucket), sizeof(struct bucket_id));
}

/* With a customer's key on either side, the key of a shared extent would open the other object too. */
static bool can_share(const struct call *c)
{
    return within_bucket(c) && !c->encryption.key.given && !c->encryption.source_key.given;
}

static int answer(struct task *t)
{
    struct call *c = call_of(t);
    const char *root = c->part ? "CopyPartResult" : "CopyObjectResult";
    call_give_encryption(c, c->upload);
    if (has_versions(c->source)) call_header_version(c, "x-amz-copy-source-version-id", version_id_of(c->original));
    s3_xml_begin(&c->out, root);
    s3_xml_date(&c->out, "LastModified", c->time_ms);
    s3_xml_etag(&c->out, c->etag);
    xml_checksum(&c->out, &c->checksum, c->composite ? c->original->parts : 0);
    if (c->checksum.algorithm && !c->part) s3_xml_string(&c->out, "ChecksumType", checksum_type(c->composite));
    return call_send_xml(c, root);
}

/* ---- moving the bytes ---- */

static bool sum(struct task *t, uint8_t *bytes, size_t *len)
{
    s3_hasher_update(&call_of(t)->hasher, bytes, *len);
    return true;
}

static int write_copy(struct task *t)
{
    struct call *c = call_of(t);
    struct bucket_change change;
    if (c->part) return call_write_part(c, t->stored.extents, t->stored.md5, answer);
    call_set_checksum(c, 0);
    return call_write_object(c, &t->stored, &change, 1, answer);
}

static int end_sum(struct task *t)
{
    s3_hasher_final(&call_of(t)->hasher, &call_of(t)->checksum);
    int rc = call_wrap_stored(call_of(t));
    return rc ? rc : task_then(t, write_copy);
}

static int store(struct task *t)
{
    return task_copy(t, call_of(t)->bucket, sum, end_sum);
}

static int stream(struct call *c, enum s3_algorithm algorithm)
{
    if (c->len > OBJECT_PUT_MAX) return CALL_REFUSE(c, S3_INVALID_REQUEST, "One request can copy at most 5 GiB. Use a multipart upload.");
    c->composite = false;
    s3_hasher_init(&c->hasher, algorithm);
    return task_download(&c->task, c->source, c->original, c->offset, c->len, store);
}

/* ---- CopyObject ---- */

static int read_directive(struct call *c, const char *name, bool *replaces)
{
    const char *value = s3_header(c->request, name);
    *replaces = value && !strcmp(value, "REPLACE");
    return !value || *replaces || !strcmp(value, "COPY") ? DSDN_OK : CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%s must be COPY or REPLACE.", name);
}

/* S3 defines that new metadata and tags count only with REPLACE, and clients send them regardless. */
static void report_overruled(struct call *c, const char *names)
{
    for (size_t i = 0; i < c->request->field_cnt; i++)
        if (name_listed(names, c->request->fields[i].name)) call_ignore(c, c->request->fields[i].name);
}

static int keep_headers(struct call *c)
{
    const char *redirect = s3_header(c->request, REDIRECT);
    int rc = redirect ? call_take_headers(c) : DSDN_OK; /* for its limit on the size */
    attributes_copy(&c->attributes, c->original);
    if (redirect && *redirect) attributes_set(&c->attributes, REDIRECT, redirect);
    report_overruled(c, "x-amz-meta-* cache-control content-disposition content-encoding content-language "
                        "content-type expires");
    return rc;
}

static int choose_attributes(struct call *c)
{
    static const char *const reasons[] = {"x-amz-storage-class", "x-amz-server-side-encryption", "x-amz-checksum-algorithm", REDIRECT};
    bool headers, tags;
    int rc = read_directive(c, "x-amz-metadata-directive", &headers);
    if (rc || (rc = read_directive(c, "x-amz-tagging-directive", &tags))) return rc;
    bool changes = headers || tags || !can_share(c) || bucket_key_compare(c->original->key, bucket_key_of(c->request->key));
    for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++) changes |= s3_header(c->request, reasons[i]) != NULL;
    changes |= c->version.copies_named && has_versions(c->bucket); /* this is how a client restores a version */
    if (!changes) return CALL_REFUSE(c, S3_INVALID_REQUEST, "A copy of an object onto itself must change its metadata.");
    if ((rc = headers ? call_take_headers(c) : keep_headers(c))) return rc;
    if (!tags) report_overruled(c, "x-amz-tagging");
    if ((rc = call_take_protection(c))) return rc;
    attributes_set(&c->attributes, ATTRIBUTE_UPLOAD, NULL);
    attributes_set(&c->attributes, ATTRIBUTE_TAGS, bucket_entry_attribute(c->original, ATTRIBUTE_TAGS));
    return tags ? call_take_tags(c) : DSDN_OK;
}

int op_copy_object(struct task *t)
{
    struct call *c = call_of(t);
    struct bucket_change change;
    if (s3_header(c->request, "x-amz-copy-source-range")) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "Only UploadPartCopy takes a range.");
    int rc = find_source(c);
    if (rc || (rc = choose_attributes(c)) || (rc = call_write_conditions(c, &change))) return rc;
    if ((rc = call_take_lock(c, c->original->size))) return rc;
    unsigned parts = entry_checksum(c->original, &c->checksum);
    enum s3_algorithm algorithm = c->checksum.algorithm;
    if ((rc = call_algorithm(c, &algorithm))) return rc;
    c->len = c->original->size;
    if (!can_share(c) || algorithm != c->checksum.algorithm) return stream(c, algorithm);
    c->composite = parts;
    call_set_checksum(c, parts);
    return call_write_object(c, c->original, &change, 1, answer);
}

/* ---- UploadPartCopy ---- */

/* The extent that is exactly the range, if its MD5 is known.  It sets c->checksum. */
static const struct bucket_extent *whole_extent(struct call *c, uint8_t md5[16])
{
    const struct bucket_entry *e = c->original;
    const struct bucket_extent *x = e->extents, *end = x + e->extent_cnt;
    uint64_t at = 0;
    while (x < end && at < c->offset) at += x++->size;
    if (x == end || at != c->offset || x->size != c->len) return NULL;
    if (e->parts) return note_read(x, md5, &c->checksum) ? x : NULL;
    memcpy(md5, e->md5, 16);
    return e->extent_cnt == 1 && !entry_checksum(e, &c->checksum) ? x : NULL;
}

int op_copy_part(struct task *t)
{
    struct call *c = call_of(t);
    const char *range = s3_header(c->request, "x-amz-copy-source-range");
    uint8_t md5[16];
    int rc = call_start_part(c);
    if (rc || (rc = find_source(c))) return rc;
    c->len = c->original->size;
    if (range && s3_copy_range(range, c->original->size, &c->offset, &c->len, &c->failure)) return TASK_REFUSED;
    enum s3_algorithm algorithm = entry_algorithm(c->upload);
    const struct bucket_extent *extent = can_share(c) ? whole_extent(c, md5) : NULL;
    if (!extent || (algorithm && algorithm != c->checksum.algorithm)) return stream(c, algorithm);
    if (!algorithm) c->checksum = (struct s3_checksum){0};
    return call_write_part(c, extent, md5, answer);
}
