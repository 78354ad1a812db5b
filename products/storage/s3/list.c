/* list.c: the listings of objects, versions and multipart uploads, which are one walk over the index. */
#include "products/storage/s3/call.h"

#include <stdlib.h>

struct listing {
    const char *prefix, *delimiter; /* the delimiter may be NULL */
    struct raw_key within;          /* what all keys begin with: `base`, then the prefix */
    size_t base;                    /* bytes of a key that precede its name */
    bool url, owner, truncated;
    uint64_t max, cnt;
    void (*item)(struct call *c, struct dsdn_view name);
    task_step *finish;
    struct raw_key last; /* the name of the last item or common prefix */
    char last_id[UPLOAD_ID_LEN + 1]; /* of the last upload or version */
};
_Static_assert(VERSION_TEXT_CAP <= UPLOAD_ID_LEN + 1, "last_id holds both");

/* The length of the common prefix that holds a name with the listing's prefix, or 0. */
static size_t common_len(const struct listing *l, struct dsdn_view name)
{
    size_t skip = l->within.len - l->base;
    if (!l->delimiter || name.len < skip) return 0;
    const uint8_t *at = memmem(name.bytes + skip, name.len - skip, l->delimiter, strlen(l->delimiter));
    return at ? (size_t)(at - name.bytes) + strlen(l->delimiter) : 0;
}

/* Moves behind all names that begin with `common`.  No name has the byte 0xff. */
static int skip_common(struct call *c, struct dsdn_view common)
{
    const struct listing *l = c->memory;
    struct raw_key key = {0};
    raw_key_add(&key, l->within.bytes, l->base);
    raw_key_add(&key, common.bytes, common.len);
    raw_key_add(&key, "\377", 1);
    return call_seek(c, raw_key_view(&key));
}

/* Items go into c->out, and common prefixes into c->prefixes. */
static int walk(struct task *t)
{
    struct call *c = call_of(t);
    struct listing *l = c->memory;
    while (l->max) {
        int rc = call_next(c, raw_key_view(&l->within));
        if (rc) return rc;
        if (!c->entry || (!l->base && c->entry->key.bytes[0] == BUCKET_INTERNAL)) break;
        l->truncated = l->cnt == l->max;
        if (l->truncated) break;
        struct dsdn_view name = bucket_key_of((const char *)c->entry->key.bytes + l->base);
        size_t common = common_len(l, name);
        l->last_id[0] = 0;
        if (common) {
            name.len = common;
            s3_xml_open(&c->prefixes, "CommonPrefixes");
            s3_xml_key(&c->prefixes, "Prefix", name, l->url);
            s3_xml_close(&c->prefixes, "CommonPrefixes");
            if ((rc = skip_common(c, name))) return rc;
        } else {
            l->item(c, name);
        }
        l->last.len = 0;
        raw_key_add(&l->last, name.bytes, name.len);
        l->cnt++;
        task_progress(t);
    }
    if (c->prefixes.failed) return call_no_memory(c);
    if (c->prefixes.len) dsdn_text_put(&c->out, c->prefixes.bytes, c->prefixes.len);
    s3_xml_bool(&c->out, "IsTruncated", l->truncated);
    return l->finish(t);
}

static int prepare(struct call *c, const char *base, const char *max_name)
{
    const char *encoding = s3_param(c->request, "encoding-type");
    struct listing *l = c->memory = calloc(1, sizeof *l);
    if (!l) return call_no_memory(c);
    if (encoding && strcmp(encoding, "url") != 0) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The only encoding type is url.");
    l->url = encoding;
    l->prefix = s3_param(c->request, "prefix") ? s3_param(c->request, "prefix") : "";
    l->delimiter = s3_param(c->request, "delimiter");
    if (l->delimiter && !*l->delimiter) l->delimiter = NULL;
    l->base = strlen(base);
    raw_key_add(&l->within, base, l->base);
    raw_key_add(&l->within, l->prefix, strlen(l->prefix));
    l->max = PAGE_MAX;
    int rc = call_number(c, max_name, s3_param(c->request, max_name), &l->max);
    if (l->max > PAGE_MAX) l->max = PAGE_MAX;
    return rc;
}

/* Starts behind the name `marker`, or with `id` behind that upload or version of it.  A marker within a common prefix stands for all of it. */
static int start(struct call *c, const char *marker, const char *id)
{
    const struct listing *l = c->memory;
    struct raw_key from = {0};
    const struct dsdn_view name = bucket_key_of(marker ? marker : "");
    raw_key_add(&from, l->within.bytes, l->base);
    raw_key_add(&from, name.bytes, name.len);
    bool before = !name.len || bucket_key_compare(raw_key_view(&from), raw_key_view(&l->within)) < 0;
    size_t common = !before && key_begins(name, bucket_key_of(l->prefix)) ? common_len(l, name) : 0;
    if (id && *id && c->versions && !before && !common) {
        version_cursor_seek(c->versions, name, &c->version.id);
        return task_then(&c->task, walk);
    }
    if (id && *id) {
        raw_key_add(&from, "", 1);
        raw_key_add(&from, id, strlen(id));
    }
    raw_key_add(&from, "\1", 1);
    int rc = common ? skip_common(c, (struct dsdn_view){name.bytes, common}) : call_seek(c, raw_key_view(before ? &l->within : &from));
    return rc ? rc : task_then(&c->task, walk);
}

static void echo(struct call *c, const char *element, const char *text)
{
    s3_xml_key(&c->out, element, bucket_key_of(text ? text : ""), ((const struct listing *)c->memory)->url);
}

static void write_head(struct call *c, const char *root, const char *name_element, const char *max_element, bool encodes_prefix)
{
    const struct listing *l = c->memory;
    s3_xml_begin(&c->out, root);
    s3_xml_string(&c->out, name_element, c->request->bucket);
    s3_xml_key(&c->out, "Prefix", bucket_key_of(l->prefix), l->url && encodes_prefix);
    if (l->delimiter) echo(c, "Delimiter", l->delimiter);
    s3_xml_number(&c->out, max_element, l->max);
    if (l->url) s3_xml_string(&c->out, "EncodingType", "url");
}

/* ---- objects ---- */

static void write_fields(struct call *c, struct dsdn_view name)
{
    const struct listing *l = c->memory;
    struct s3_checksum checksum;
    unsigned parts = entry_checksum(c->entry, &checksum);
    bucket_entry_etag(c->entry, c->etag);
    s3_xml_key(&c->out, "Key", name, l->url);
    s3_xml_date(&c->out, "LastModified", c->entry->time_ms);
    s3_xml_etag(&c->out, c->etag);
    if (checksum.algorithm) {
        s3_xml_string(&c->out, "ChecksumAlgorithm", s3_algorithms[checksum.algorithm].name);
        s3_xml_string(&c->out, "ChecksumType", checksum_type(parts));
    }
    s3_xml_number(&c->out, "Size", c->entry->size);
    if (l->owner) call_xml_owner(c, &c->out, "Owner");
    s3_xml_string(&c->out, "StorageClass", "STANDARD");
}

static void write_object(struct call *c, struct dsdn_view name)
{
    s3_xml_open(&c->out, "Contents");
    write_fields(c, name);
    s3_xml_close(&c->out, "Contents");
}

static int finish_v1(struct task *t)
{
    struct call *c = call_of(t);
    const struct listing *l = c->memory;
    if (l->truncated && l->delimiter) s3_xml_key(&c->out, "NextMarker", raw_key_view(&l->last), l->url);
    return call_send_xml(c, "ListBucketResult");
}

/* A continuation token is the last name in hex. */
static int finish_v2(struct task *t)
{
    struct call *c = call_of(t);
    const struct listing *l = c->memory;
    char token[2 * sizeof l->last.bytes + 1];
    dsdn_hex_encode(l->last.bytes, l->last.len, token);
    s3_xml_number(&c->out, "KeyCount", l->cnt);
    if (l->truncated) s3_xml_string(&c->out, "NextContinuationToken", token);
    return call_send_xml(c, "ListBucketResult");
}

static int list_v2(struct call *c)
{
    struct listing *l = c->memory;
    const char *token = s3_param(c->request, "continuation-token"), *after = s3_param(c->request, "start-after");
    const char *owner = s3_param(c->request, "fetch-owner");
    char name[BUCKET_RAW_KEY_MAX + 1] = "";
    size_t len = token ? strlen(token) : 0;
    if (len % 2 || len / 2 >= sizeof name || (len && !dsdn_hex_decode(token, len / 2, (uint8_t *)name)))
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "The continuation token is not valid.");
    l->owner = owner && name_listed("true True 1", owner);
    l->finish = finish_v2;
    write_head(c, "ListBucketResult", "Name", "MaxKeys", true);
    s3_xml_string(&c->out, "ContinuationToken", token);
    if (after) echo(c, "StartAfter", after);
    return start(c, len ? name : after, NULL);
}

int op_list_objects(struct task *t)
{
    struct call *c = call_of(t);
    const char *type = s3_param(c->request, "list-type"), *marker = s3_param(c->request, "marker");
    int rc = prepare(c, "", "max-keys");
    if (rc) return rc;
    struct listing *l = c->memory;
    l->item = write_object;
    if (type) return strcmp(type, "2") != 0 ? CALL_REFUSE(c, S3_INVALID_ARGUMENT, "list-type must be 2.") : list_v2(c);
    l->owner = true;
    l->finish = finish_v1;
    write_head(c, "ListBucketResult", "Name", "MaxKeys", false); /* clients do not decode the prefix of this version */
    echo(c, "Marker", marker);
    return start(c, marker, NULL);
}

/* ---- versions ---- */

static void write_version(struct call *c, struct dsdn_view name)
{
    struct listing *l = c->memory;
    bool marker = version_is_marker(c->entry);
    const char *element = marker ? "DeleteMarker" : "Version";
    version_id_text(version_id_of(c->entry), l->last_id);
    s3_xml_open(&c->out, element);
    if (marker) {
        s3_xml_key(&c->out, "Key", name, l->url);
        s3_xml_date(&c->out, "LastModified", c->entry->time_ms);
        call_xml_owner(c, &c->out, "Owner");
    } else {
        write_fields(c, name);
    }
    s3_xml_string(&c->out, "VersionId", l->last_id);
    s3_xml_bool(&c->out, "IsLatest", !version_replaced_ms(c->entry));
    s3_xml_close(&c->out, element);
}

static int finish_versions(struct task *t)
{
    struct call *c = call_of(t);
    const struct listing *l = c->memory;
    if (l->truncated) {
        s3_xml_key(&c->out, "NextKeyMarker", raw_key_view(&l->last), l->url);
        s3_xml_string(&c->out, "NextVersionIdMarker", *l->last_id ? l->last_id : "null");
    }
    return call_send_xml(c, "ListVersionsResult");
}

int op_list_versions(struct task *t)
{
    struct call *c = call_of(t);
    const char *marker = s3_param(c->request, "key-marker"), *id = s3_param(c->request, "version-id-marker");
    bool has_id = id && *id && has_versions(c->bucket);
    if (has_id && (!marker || !*marker)) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "version-id-marker needs a key-marker.");
    int rc = has_id ? version_id_parse(id, &c->version.id, &t->error) : DSDN_OK;
    if (rc || (rc = prepare(c, "", "max-keys"))) return rc;
    struct listing *l = c->memory;
    if (!(c->versions = version_cursor_new(c->bucket, raw_key_view(&l->within)))) return call_no_memory(c);
    l->owner = true;
    l->item = write_version;
    l->finish = finish_versions;
    write_head(c, "ListVersionsResult", "Name", "MaxKeys", true);
    echo(c, "KeyMarker", marker);
    echo(c, "VersionIdMarker", id);
    return start(c, marker, has_id ? id : NULL);
}

/* ---- multipart uploads ---- */

static void write_upload(struct call *c, struct dsdn_view name)
{
    struct listing *l = c->memory;
    const struct bucket_entry *e = c->entry;
    if (e->key.len == l->base + name.len + 1 + UPLOAD_ID_LEN) memcpy(l->last_id, name.bytes + name.len + 1, UPLOAD_ID_LEN);
    s3_xml_open(&c->out, "Upload");
    s3_xml_key(&c->out, "Key", name, l->url);
    s3_xml_string(&c->out, "UploadId", l->last_id);
    s3_xml_date(&c->out, "Initiated", e->time_ms);
    call_xml_upload(c, e);
    s3_xml_close(&c->out, "Upload");
}

static int finish_uploads(struct task *t)
{
    struct call *c = call_of(t);
    const struct listing *l = c->memory;
    s3_xml_key(&c->out, "NextKeyMarker", raw_key_view(&l->last), l->url);
    s3_xml_string(&c->out, "NextUploadIdMarker", l->last_id);
    return call_send_xml(c, "ListMultipartUploadsResult");
}

int op_list_uploads(struct task *t)
{
    struct call *c = call_of(t);
    const char *marker = s3_param(c->request, "key-marker"), *id = s3_param(c->request, "upload-id-marker");
    int rc = prepare(c, UPLOAD_KEYS, "max-uploads");
    if (rc) return rc;
    struct listing *l = c->memory;
    l->item = write_upload;
    l->finish = finish_uploads;
    write_head(c, "ListMultipartUploadsResult", "Bucket", "MaxUploads", true);
    echo(c, "KeyMarker", marker);
    echo(c, "UploadIdMarker", id);
    return start(c, marker, id);
}
