/* registry_blobs.c: blobs and their uploads.  An open upload is one entry, with an extent for each chunk and the state of its hash. */
#include "products/storage/s3/registry_private.h"

#include "net/clock.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <sodium.h>
#include <stdlib.h>

static int find_blob(struct oci_call *c)
{
    int rc = oci_take_digest(c, c->path.reference);
    if (rc || (rc = oci_find_content(c, c->path.name, BLOB_KEYS, c->digest))) return rc;
    return c->entry ? DSDN_OK : oci_refuse(c, 404, "BLOB_UNKNOWN", "the repository has no blob %s", c->digest);
}

int oci_get_blob(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_blob(c);
    c->type = "application/octet-stream";
    return rc ? rc : oci_send_content(c);
}

int oci_delete_blob(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_blob(c);
    if (rc || (rc = oci_check_conditions(c, c->digest))) return rc;
    const struct raw_key key = oci_key(c->path.name, BLOB_KEYS, c->digest);
    const struct bucket_entry gone = oci_tombstone(&key);
    return oci_write(c, &gone, 1, oci_answer_202);
}

/* ---- the entries ---- */

/* That of part 0 of a multipart upload: S3 never shows it, and it expires as other parts do. */
static struct raw_key upload_key(const struct oci_call *c)
{
    struct raw_key key = oci_key(PART_KEYS, c->upload_id, "");
    raw_key_add(&key, "\0", 2);
    return key;
}

static int find_upload(struct oci_call *c)
{
    if (strlen(c->path.reference) == UPLOAD_ID_LEN) memcpy(c->upload_id, c->path.reference, UPLOAD_ID_LEN);
    const struct raw_key key = upload_key(c);
    int rc = oci_find(c, &key);
    const char *name = c->entry ? bucket_entry_attribute(c->entry, OCI_NAME) : NULL;
    if (rc || (name && !strcmp(name, c->path.name))) return rc;
    return oci_refuse(c, 404, "BLOB_UPLOAD_UNKNOWN", "the repository has no such upload");
}

static void give_upload(struct oci_call *c, uint64_t size)
{
    oci_header(c, "Location", "/v2/%s/blobs/uploads/%s", c->path.name, c->upload_id);
    oci_header(c, "Docker-Upload-UUID", "%s", c->upload_id);
    oci_header(c, "Range", "0-%" PRIu64, size ? size - 1 : 0);
}

static int answer_open(struct task *t)
{
    struct oci_call *c = oci_of(t);
    give_upload(c, c->offset + t->stored.size);
    return oci_answer_202(t);
}

static int answer_created(struct task *t)
{
    struct oci_call *c = oci_of(t);
    oci_header(c, "Location", "/v2/%s/blobs/%s", c->path.name, c->digest);
    oci_header(c, "Docker-Content-Digest", "%s", c->digest);
    return task_answer(t, 201, NULL, NULL, 0);
}

static int write_upload(struct oci_call *c, struct bucket_entry entry)
{
    char state[OCI_STATE_CAP];
    const struct raw_key key = upload_key(c);
    const struct bucket_attribute attributes[] = {{OCI_NAME, c->path.name}, {OCI_STATE, state}};
    oci_hasher_save(&c->hasher, state);
    entry.key = raw_key_view(&key);
    entry.kind = BUCKET_OBJECT;
    entry.attributes = attributes;
    entry.attribute_cnt = 2;
    c->task.is_part = true;
    return oci_write(c, &entry, 1, answer_open);
}

/* It also ends the upload, if there is one. */
static int write_blob(struct oci_call *c, const struct bucket_entry *content)
{
    const struct raw_key key = oci_key(c->path.name, BLOB_KEYS, c->digest), upload = upload_key(c);
    const struct bucket_attribute attribute = {OCI_DIGEST, c->digest};
    struct bucket_entry entries[] = {*content, oci_tombstone(&upload)};
    entries[0].key = raw_key_view(&key);
    entries[0].kind = BUCKET_OBJECT;
    entries[0].time_ms = 0;
    entries[0].attributes = &attribute;
    entries[0].attribute_cnt = 1;
    return oci_write(c, entries, *c->upload_id ? 2 : 1, answer_created);
}

/* ---- chunks ---- */

/* Gives the entry the ETag that S3 gives an object with these parts. */
static bool set_etag(struct bucket_entry *e)
{
    struct s3_checksum unused;
    uint8_t(*md5s)[16] = calloc(e->extent_cnt + 1, sizeof *md5s);
    if (!md5s) return false;
    for (uint32_t i = 0; i < e->extent_cnt; i++) note_read(&e->extents[i], md5s[i], &unused);
    e->parts = e->extent_cnt > 1 ? (uint16_t)e->extent_cnt : 0;
    memcpy(e->md5, md5s[0], 16);
    bool done = e->extent_cnt == 1 || EVP_Digest(md5s, 16 * (size_t)e->extent_cnt, e->md5, NULL, EVP_md5(), NULL);
    free(md5s);
    return done;
}

/* Writes the extents of c->entry and the chunk: as the blob if its digest has been given, and otherwise as the upload. */
static int write_joined(struct oci_call *c)
{
    const struct bucket_entry *chunk = &c->task.stored;
    uint32_t cnt = c->entry ? c->entry->extent_cnt : 0;
    uint8_t note[BUCKET_NOTE_MAX];
    if (chunk->size && cnt == BUCKET_EXTENTS_MAX) return oci_refuse(c, 400, "BLOB_UPLOAD_INVALID", "an upload has at most %d chunks", BUCKET_EXTENTS_MAX);
    struct bucket_extent *extents = calloc(cnt + 1, sizeof *extents);
    if (extents && cnt) memcpy(extents, c->entry->extents, cnt * sizeof *extents);
    if (extents && chunk->size) {
        extents[cnt] = chunk->extents[0];
        extents[cnt].note = note_write(chunk->md5, &(struct s3_checksum){0}, note);
        extents[cnt].part = (uint16_t)(cnt + 1);
        cnt++;
    }
    struct bucket_entry entry = {.size = c->offset + chunk->size, .extent_cnt = cnt, .extents = extents};
    int rc = extents && set_etag(&entry) ? DSDN_OK : dsdn_fail(&c->task.error, DSDN_E_NO_MEMORY, "out of memory for an upload");
    if (!rc) rc = *c->digest ? write_blob(c, &entry) : write_upload(c, entry);
    free(extents);
    return rc;
}

static int refuse_order(struct oci_call *c)
{
    give_upload(c, c->entry->size);
    return oci_refuse(c, 416, "BLOB_UPLOAD_INVALID", "the next chunk must begin at byte %" PRIu64, c->entry->size);
}

static int add_chunk(struct task *t)
{
    struct oci_call *c = oci_of(t);
    char digest[OCI_DIGEST_CAP];
    if (c->len && c->len != t->stored.size) return oci_refuse(c, 400, "SIZE_INVALID", "the length of the chunk differs from its Content-Range");
    if (c->path.resource == OCI_UPLOAD) { /* another request may have extended or ended it meanwhile */
        int rc = find_upload(c);
        if (rc) return rc;
        const char *state = bucket_entry_attribute(c->entry, OCI_STATE);
        if (c->entry->size != c->offset || !state || strcmp(state, c->state) != 0) return refuse_order(c);
    }
    oci_hasher_digest(&c->hasher, digest);
    if (*c->digest && strcmp(digest, c->digest) != 0) return oci_refuse(c, 400, "DIGEST_INVALID", "the uploaded bytes have the digest %s", digest);
    return write_joined(c);
}

static bool hash_piece(struct task *t, uint8_t *bytes, size_t *len) /* NOLINT(readability-non-const-parameter): a task_filter */
{
    oci_hasher_update(&oci_of(t)->hasher, bytes, *len);
    return true;
}

static int receive_chunk(struct task *t)
{
    struct oci_call *c = oci_of(t);
    uint64_t len = 0;
    if (s3_header(c->request, "transfer-encoding"))
        len = BUCKET_SIZE_UNKNOWN;
    else
        (void)parse_number(s3_header(c->request, "content-length"), &len);
    return len ? task_receive(t, c->bucket, len, hash_piece, add_chunk) : task_collect(t, 0, add_chunk);
}

/* ---- uploads ---- */

/* A repository that the caller may not read looks like one without the blob. */
static int mount_or_open(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const char *digest = s3_param(c->request, "mount"), *from = s3_param(c->request, "from");
    if (oci_digest_valid(digest) && from && oci_name_valid(from) && oci_may(c, S3_MAY_READ, from)) {
        int rc = oci_find_content(c, from, BLOB_KEYS, digest);
        if (rc) return rc;
    }
    *c->upload_id = 0;
    if (c->entry) return oci_take_digest(c, digest) ? TASK_REFUSED : write_blob(c, c->entry);
    uint64_t now = clock_time();
    uint8_t id[UPLOAD_ID_LEN / 2];
    randombytes_buf(id, sizeof id);
    for (int i = 0; i < 6; i++) id[i] = (uint8_t)(now >> (40 - 8 * i));
    dsdn_hex_encode(id, sizeof id, c->upload_id);
    return write_upload(c, (struct bucket_entry){0});
}

int oci_post_upload(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const char *digest = s3_param(c->request, "digest");
    oci_hasher_init(&c->hasher);
    if (!digest) return task_collect(t, 0, mount_or_open);
    return oci_take_digest(c, digest) ? TASK_REFUSED : task_then(t, receive_chunk);
}

int oci_patch_upload(struct task *t)
{
    struct oci_call *c = oci_of(t);
    const char *range = s3_header(c->request, "content-range");
    int rc = find_upload(c);
    if (rc) return rc;
    c->offset = c->entry->size;
    if (range && (!oci_range_parse(range, &c->offset, &c->len) || c->offset != c->entry->size)) return refuse_order(c);
    if (!oci_hasher_load(&c->hasher, bucket_entry_attribute(c->entry, OCI_STATE), c->offset))
        return oci_refuse(c, 400, "BLOB_UPLOAD_INVALID", "the state of the upload is damaged; start a new one");
    oci_hasher_save(&c->hasher, c->state);
    return task_then(t, receive_chunk);
}

int oci_put_upload(struct task *t)
{
    struct oci_call *c = oci_of(t);
    return oci_take_digest(c, s3_param(c->request, "digest")) ? TASK_REFUSED : task_then(t, oci_patch_upload);
}

int oci_get_upload(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_upload(c);
    if (rc) return rc;
    give_upload(c, c->entry->size);
    return answer_204(t);
}

int oci_delete_upload(struct task *t)
{
    struct oci_call *c = oci_of(t);
    int rc = find_upload(c);
    if (rc) return rc;
    const struct raw_key key = upload_key(c);
    const struct bucket_entry gone = oci_tombstone(&key);
    return oci_write(c, &gone, 1, answer_204);
}
