/* complete.c: ends a multipart upload.  One transaction writes the object from the extents of the parts, and deletes upload and parts. */
#include "products/storage/s3/call.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <strings.h>

/* All parts of an upload, in the order of their numbers.  They are read again after a wait, so that the transaction sees one state. */
struct parts {
    uint32_t cnt;
    struct bucket_entry **entries;
    struct bucket_entry *tombstones;
    struct bucket_change *changes; /* [0] is for the object, [1] deletes the upload */
    struct bucket_extent *extents;
    uint8_t (*md5s)[16];
    struct s3_checksum *checksums;
};

static void parts_free(struct parts *p)
{
    for (uint32_t i = 0; i < p->cnt; i++) free(p->entries[i]);
    free((void *)p->entries);
    free(p->tombstones);
    free(p->changes);
    free(p->extents);
    free(p->md5s);
    free(p->checksums);
}

static int parts_read(struct call *c, struct parts *p)
{
    struct raw_key prefix;
    call_part_keys(c, &prefix);
    if (!(p->entries = calloc(PARTS_MAX, sizeof(struct bucket_entry *)))) return call_no_memory(c);
    int rc = call_seek(c, raw_key_view(&prefix));
    while (!rc && !(rc = call_next(c, raw_key_view(&prefix))) && c->entry) {
        if (!part_number(c->entry)) continue;
        p->entries[p->cnt++] = c->entry;
        c->entry = NULL;
    }
    if (rc) return rc;
    p->tombstones = calloc(p->cnt + 1, sizeof *p->tombstones);
    p->changes = calloc(p->cnt + 2, sizeof *p->changes);
    p->extents = calloc(p->cnt + 1, sizeof *p->extents);
    p->md5s = calloc(p->cnt + 1, sizeof *p->md5s);
    p->checksums = calloc(p->cnt + 1, sizeof *p->checksums);
    if (!p->tombstones || !p->changes || !p->extents || !p->md5s || !p->checksums) return call_no_memory(c);
    for (uint32_t i = 0; i <= p->cnt; i++) {
        p->tombstones[i] = (struct bucket_entry){.key = i ? p->entries[i - 1]->key : c->upload->key, .kind = BUCKET_DELETED};
        p->changes[i + 1].entry = &p->tombstones[i];
    }
    return DSDN_OK;
}

int op_abort_upload(struct task *t)
{
    struct call *c = call_of(t);
    struct parts p = {0};
    const char *initiated = s3_header(c->request, "x-amz-if-match-initiated-time");
    int rc = call_find_upload(c);
    if (!rc && initiated && !time_matches(initiated, c->upload)) rc = call_refuse(c, S3_PRECONDITION_FAILED);
    if (!rc) rc = parts_read(c, &p);
    if (!rc) rc = call_write(c, p.changes + 1, p.cnt + 1, answer_204);
    parts_free(&p);
    return rc;
}

/* ---- the client's list ---- */

static int check_list(struct call *c)
{
    const struct s3_xml *first = s3_xml_child(c->document, "Part");
    uint64_t number, previous = 0;
    if (!first) return call_refuse(c, S3_MALFORMED_XML);
    for (const struct s3_xml *x = first; x; x = s3_xml_next(x), previous = number) {
        if (!parse_number(s3_xml_child_text(x, "PartNumber"), &number) || !s3_xml_child_text(x, "ETag")) return call_refuse(c, S3_MALFORMED_XML);
        if (x != first && number <= previous) return call_refuse(c, S3_INVALID_PART_ORDER);
    }
    return DSDN_OK;
}

/* A checksum that the part was not uploaded with cannot be confirmed. */
static bool checksums_match(const struct s3_xml *listed, const struct s3_checksum *stored)
{
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++) {
        const char *text = s3_xml_child_text(listed, s3_algorithms[a].element);
        struct s3_checksum claimed;
        if (text && *text && !(s3_checksum_parse(a, text, &claimed, NULL) && s3_checksum_equal(stored, &claimed))) return false;
    }
    return true;
}

/* Some clients repeat all that ListParts has told them. */
static bool part_matches(const struct s3_xml *listed, const struct bucket_entry *part)
{
    const char *etag = s3_xml_child_text(listed, "ETag"), *time = s3_xml_child_text(listed, "LastModified");
    uint64_t size;
    if (parse_number(s3_xml_child_text(listed, "Size"), &size) && size != part->size) return false;
    return !strchr(etag, '*') && etag_listed(etag, part, false) && (!time || time_matches(time, part));
}

static int assemble(struct call *c, struct parts *p, struct bucket_entry *object)
{
    uint32_t at = 0, cnt = 0;
    for (const struct s3_xml *x = s3_xml_child(c->document, "Part"); x; x = s3_xml_next(x), at++, cnt++) {
        uint64_t number = 0;
        (void)parse_number(s3_xml_child_text(x, "PartNumber"), &number); /* checked before */
        while (at < p->cnt && part_number(p->entries[at]) < number) at++;
        if (at == p->cnt || part_number(p->entries[at]) != number || !part_matches(x, p->entries[at])) return call_refuse(c, S3_INVALID_PART);
        part_checksum(c, p->entries[at], &p->checksums[cnt]);
        if (!checksums_match(x, &p->checksums[cnt]))
            return CALL_REFUSE(c, S3_INVALID_PART, "Part %u was not uploaded with the checksum that the list gives for it.", (unsigned)number);
        p->extents[cnt] = p->entries[at]->extents[0];
        memcpy(p->md5s[cnt], p->entries[at]->md5, 16);
        object->size += p->extents[cnt].size;
    }
    for (uint32_t i = 0; i + 1 < cnt; i++)
        if (p->extents[i].size < PART_MIN) return CALL_REFUSE(c, S3_ENTITY_TOO_SMALL, "Every part but the last must have at least 5 MiB.");
    object->extents = p->extents;
    object->extent_cnt = cnt;
    object->parts = (uint16_t)cnt;
    return EVP_Digest(p->md5s, 16 * (size_t)cnt, object->md5, NULL, EVP_md5(), NULL) ? DSDN_OK : call_no_memory(c);
}

/* ---- the object's checksum ---- */

static int choose_checksum(struct call *c, enum s3_algorithm *algorithm, const char **claim)
{
    const char *stored = bucket_entry_attribute(c->upload, ATTRIBUTE_TYPE), *type = s3_header(c->request, "x-amz-checksum-type");
    enum s3_algorithm named = *algorithm = entry_algorithm(c->upload);
    if (call_algorithm(c, &named)) return TASK_REFUSED;
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++) {
        const char *text = s3_header(c->request, s3_algorithms[a].header);
        if (!text) continue;
        if (*algorithm && *algorithm != a) return CALL_REFUSE(c, S3_INVALID_REQUEST, "The upload has the checksum %s.", s3_algorithms[*algorithm].name);
        *algorithm = a;
        *claim = text;
    }
    if (named && named != *algorithm) call_ignore(c, "x-amz-checksum-algorithm");
    if (stored && type && strcasecmp(stored, type) != 0) return CALL_REFUSE(c, S3_BAD_DIGEST, "The upload has another checksum type.");
    c->composite = stored ? !strcmp(stored, checksum_type(true)) : *claim && strchr(*claim, '-');
    c->composite |= !s3_algorithms[*algorithm].full_object;
    return DSDN_OK;
}

static int sum_parts(struct call *c, const struct parts *p, const struct bucket_entry *object)
{
    enum s3_algorithm algorithm;
    struct s3_checksum checksum;
    const char *claim = NULL;
    unsigned parts = 0;
    int rc = choose_checksum(c, &algorithm, &claim);
    if (rc || !algorithm) return rc;
    s3_hasher_init(&c->hasher, algorithm);
    for (const struct bucket_extent *x = object->extents; x < object->extents + object->extent_cnt; x++) {
        checksum = p->checksums[x - object->extents];
        if (checksum.algorithm != algorithm)
            return CALL_REFUSE(c, S3_INVALID_REQUEST, "Part %u has no checksum %s.", x->part, s3_algorithms[algorithm].name);
        if (c->composite)
            s3_hasher_add_composite(&c->hasher, &checksum);
        else
            s3_hasher_add_full(&c->hasher, &checksum, x->size);
    }
    s3_hasher_final(&c->hasher, &c->checksum);
    if (!claim) return DSDN_OK;
    bool same = s3_checksum_parse(algorithm, claim, &checksum, &parts) && s3_checksum_equal(&checksum, &c->checksum);
    return same && (!parts || parts == object->parts) ? DSDN_OK : call_refuse(c, S3_BAD_DIGEST);
}

/* ---- CompleteMultipartUpload ---- */

static void write_location(struct call *c)
{
    struct dsdn_text url;
    dsdn_text_init(&url, 8 << 10, 0);
    call_write_url(c, &url);
    s3_xml_string(&c->out, "Location", url.failed ? NULL : url.bytes);
    dsdn_text_free(&url);
}

static int answer(struct task *t)
{
    struct call *c = call_of(t);
    call_give_encryption(c, c->upload ? c->upload : c->entry);
    s3_xml_begin(&c->out, "CompleteMultipartUploadResult");
    write_location(c);
    s3_xml_string(&c->out, "Bucket", c->request->bucket);
    s3_xml_string(&c->out, "Key", c->request->key);
    s3_xml_etag(&c->out, c->etag);
    if (c->checksum.algorithm) {
        s3_xml_string(&c->out, s3_algorithms[c->checksum.algorithm].element, c->checksum_text);
        s3_xml_string(&c->out, "ChecksumType", checksum_type(c->composite));
    }
    return call_send_xml(c, "CompleteMultipartUploadResult");
}

static void answer_early(struct task *t)
{
    struct call *c = call_of(t);
    call_give_encryption(c, c->upload ? c->upload : c->entry);
    if (c->upload)
        call_give_new_version(c);
    task_answer_early(t, S3_XML_TYPE, S3_XML_DECLARATION);
}

/* With SSE-C, only the customer's key shows the checksums of the parts. */
static bool needs_checksums(const struct call *c)
{
    const struct s3_xml *first = s3_xml_child(c->document, "Part");
    for (enum s3_algorithm a = S3_CRC32; a < S3_ALGORITHMS; a++) {
        const char *listed = s3_xml_child_text(first, s3_algorithms[a].element);
        if ((listed && *listed) || s3_header(c->request, s3_algorithms[a].header)) return true;
    }
    return entry_algorithm(c->upload);
}

static int complete(struct call *c, struct parts *p)
{
    struct bucket_entry object = {0};
    const char *size = s3_header(c->request, "x-amz-mp-object-size");
    int rc = check_list(c);
    if (!rc) rc = call_check_upload_key(c, needs_checksums(c));
    if (rc || (rc = parts_read(c, p)) || (rc = assemble(c, p, &object)) || (rc = sum_parts(c, p, &object))) return rc;
    uint64_t expected = object.size;
    if ((rc = call_number(c, "x-amz-mp-object-size", size, &expected))) return rc;
    if (expected != object.size) return CALL_REFUSE(c, S3_INVALID_REQUEST, "x-amz-mp-object-size is not the size of the parts.");
    attributes_copy(&c->attributes, c->upload);
    attributes_set(&c->attributes, ATTRIBUTE_TYPE, NULL);
    attributes_set(&c->attributes, ATTRIBUTE_UPLOAD, c->upload_id);
    call_set_checksum(c, c->composite ? object.parts : 0);
    return call_write_object(c, &object, p->changes, p->cnt + 2, answer);
}

/* A client that missed the answer asks again, and gets the same one as long as the object has not been replaced. */
static int repeat(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_find(c, c->bucket, bucket_key_of(c->request->key), &c->entry);
    if (rc) return rc;
    const char *id = c->entry ? bucket_entry_attribute(c->entry, ATTRIBUTE_UPLOAD) : NULL;
    if (!id || !*id || strcmp(id, c->upload_id) != 0) return call_refuse(c, S3_NO_SUCH_UPLOAD);
    if ((c->encryption.key.given || entry_algorithm(c->entry)) && (rc = call_unwrap(c, &c->encryption.key, c->entry))) return rc;
    unsigned parts = entry_checksum(c->entry, &c->checksum);
    c->composite = parts;
    call_set_checksum(c, parts);
    bucket_entry_etag(c->entry, c->etag);
    call_give_version(c);
    bool conditional = call_is_conditional(c);
    /* An object under the head may still lack copies.  Its serial may be from another spool, so this one may
     * never reach it, or may have lost an unrelated write with that serial. */
    uint64_t serial = c->entry->version.serial, newest = space_serial(t->tasks->options.space);
    if (serial > newest) serial = newest;
    rc = task_settle(t, c->bucket, serial, conditional ? TASK_CONDITIONAL : TASK_PLAIN, answer);
    if (c->entry->version.generation) t->write = TASK_UNCHANGED;
    return rc;
}

int op_complete_upload(struct task *t)
{
    struct call *c = call_of(t);
    struct parts p = {0};
    t->keeps_alive = answer_early;
    int rc = call_continue_upload(c);
    if (rc == TASK_REFUSED && c->failure.code == S3_NO_SUCH_UPLOAD) return task_then(t, repeat);
    if (!rc) rc = call_parse(c, "CompleteMultipartUpload");
    if (!rc) rc = complete(c, &p);
    parts_free(&p);
    return rc;
}
