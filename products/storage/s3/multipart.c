/* multipart.c: starts multipart uploads, and stores and lists their parts. */
#include "products/storage/s3/call.h"

#include <sodium.h>
#include <strings.h>

static struct raw_key upload_key(const struct call *c)
{
    struct raw_key key = {0};
    raw_key_add(&key, UPLOAD_KEYS, strlen(UPLOAD_KEYS));
    raw_key_add(&key, c->request->key, strlen(c->request->key) + 1);
    raw_key_add(&key, c->upload_id, UPLOAD_ID_LEN);
    return key;
}

void call_part_keys(const struct call *c, struct raw_key *prefix)
{
    prefix->len = 0;
    raw_key_add(prefix, PART_KEYS, strlen(PART_KEYS));
    raw_key_add(prefix, c->upload_id, UPLOAD_ID_LEN);
}

static struct raw_key part_key(const struct call *c, uint64_t number)
{
    struct raw_key key;
    const uint8_t bytes[2] = {(uint8_t)(number >> 8), (uint8_t)number};
    call_part_keys(c, &key);
    raw_key_add(&key, bytes, sizeof bytes);
    return key;
}

uint16_t part_number(const struct bucket_entry *entry)
{
    if (entry->key.len != PART_KEY_LEN || entry->extent_cnt != 1) return 0;
    unsigned number = (unsigned)entry->key.bytes[PART_KEY_LEN - 2] << 8 | entry->key.bytes[PART_KEY_LEN - 1];
    return number <= PARTS_MAX ? (uint16_t)number : 0;
}

void part_checksum(const struct call *c, const struct bucket_entry *part, struct s3_checksum *checksum)
{
    if (entry_algorithm(part))
        entry_checksum(part, checksum);
    else
        note_read(part->extents, NULL, checksum);
    bool hidden = bucket_entry_needs_key(c->upload) && !c->encryption.key.given;
    *checksum = hidden ? (struct s3_checksum){0} : call_mask_checksum(c, part->md5, *checksum);
}

/* The object's key is part of the upload's, so an ID gives no access to the upload of another key. */
int call_find_upload(struct call *c)
{
    const char *id = s3_param(c->request, "uploadId");
    if (strlen(id) != UPLOAD_ID_LEN) return call_refuse(c, S3_NO_SUCH_UPLOAD);
    memcpy(c->upload_id, id, UPLOAD_ID_LEN);
    const struct raw_key key = upload_key(c);
    int rc = call_find(c, c->bucket, raw_key_view(&key), &c->upload);
    return rc || c->upload ? rc : call_refuse(c, S3_NO_SUCH_UPLOAD);
}

static int check_repeated(struct call *c, const char *header, const char *attribute, const char *value)
{
    const char *stored = bucket_entry_attribute(c->upload, attribute);
    if (!*value || (stored && !strcmp(stored, value))) return DSDN_OK;
    return call_decline(c, S3_INVALID_ARGUMENT, header, "Only CreateMultipartUpload can set the metadata and tags of an upload.");
}

int call_continue_upload(struct call *c)
{
    const struct s3_request *r = c->request;
    int rc = call_find_upload(c);
    for (const struct dsdn_pair *h = r->fields; !rc && h < r->fields + r->field_cnt; h++)
        if (name_listed("x-amz-meta-* x-amz-website-redirect-location", h->name)) rc = check_repeated(c, h->name, h->name, h->value);
    if (rc || (rc = call_take_tags(c))) return rc;
    return c->tags.len ? check_repeated(c, "x-amz-tagging", ATTRIBUTE_TAGS, c->tags.bytes) : DSDN_OK;
}

void call_xml_upload(struct call *c, const struct bucket_entry *upload)
{
    enum s3_algorithm algorithm = entry_algorithm(upload);
    call_xml_owner(c, &c->out, "Initiator");
    call_xml_owner(c, &c->out, "Owner");
    s3_xml_string(&c->out, "StorageClass", "STANDARD");
    if (!algorithm) return;
    s3_xml_string(&c->out, "ChecksumAlgorithm", s3_algorithms[algorithm].name);
    s3_xml_string(&c->out, "ChecksumType", bucket_entry_attribute(upload, ATTRIBUTE_TYPE));
}

/* ---- CreateMultipartUpload ---- */

static int choose_checksum(struct call *c)
{
    const char *type = s3_header(c->request, "x-amz-checksum-type");
    int rc = call_algorithm(c, &c->checksum.algorithm);
    if (rc) return rc;
    const struct s3_algorithm_info *info = &s3_algorithms[c->checksum.algorithm];
    if (!c->checksum.algorithm) return type ? CALL_REFUSE(c, S3_INVALID_REQUEST, "x-amz-checksum-type needs x-amz-checksum-algorithm.") : DSDN_OK;
    c->composite = type ? !strcasecmp(type, checksum_type(true)) : info->composite;
    if (type && (strcasecmp(type, checksum_type(c->composite)) != 0 || !(c->composite ? info->composite : info->full_object)))
        return CALL_REFUSE(c, S3_INVALID_REQUEST, "This checksum type cannot be used with %s.", info->name);
    attributes_set(&c->attributes, ATTRIBUTE_ALGORITHM, info->name);
    attributes_set(&c->attributes, ATTRIBUTE_TYPE, checksum_type(c->composite));
    return DSDN_OK;
}

static int answer_created(struct task *t)
{
    struct call *c = call_of(t);
    if (c->checksum.algorithm) {
        call_header(c, "x-amz-checksum-algorithm", s3_algorithms[c->checksum.algorithm].name);
        call_header(c, "x-amz-checksum-type", checksum_type(c->composite));
    }
    call_give_encryption(c, NULL);
    call_give_abort_date(c, c->time_ms);
    s3_xml_begin(&c->out, "InitiateMultipartUploadResult");
    s3_xml_string(&c->out, "Bucket", c->request->bucket);
    s3_xml_string(&c->out, "Key", c->request->key);
    s3_xml_string(&c->out, "UploadId", c->upload_id);
    return call_send_xml(c, "InitiateMultipartUploadResult");
}

int op_create_upload(struct task *t)
{
    struct call *c = call_of(t);
    uint64_t now = c->time_ms = call_time_ms(c);
    uint8_t id[UPLOAD_ID_LEN / 2];
    int rc = call_take_headers(c);
    if (!rc) rc = call_take_lock(c, 0);
    if (rc || (rc = call_take_tags(c)) || (rc = choose_checksum(c)) || (rc = call_write_conditions(c, NULL))) return rc;
    if ((rc = call_take_protection(c))) return rc;
    randombytes_buf(id, sizeof id);
    for (int i = 0; i < 6; i++) id[i] = (uint8_t)(now >> (40 - 8 * i));
    dsdn_hex_encode(id, sizeof id, c->upload_id);
    const struct raw_key key = upload_key(c);
    const struct bucket_entry entry = {.key = raw_key_view(&key), .kind = BUCKET_OBJECT, .time_ms = now,
                                       .attribute_cnt = c->attributes.cnt, .attributes = c->attributes.items};
    return call_write(c, &(struct bucket_change){.entry = &entry}, 1, answer_created);
}

/* ---- UploadPart ---- */

int call_start_part(struct call *c)
{
    uint64_t number;
    if (!parse_number(s3_param(c->request, "partNumber"), &number) || !number || number > PARTS_MAX)
        return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "partNumber must be an integer from 1 to %d.", PARTS_MAX);
    c->part = (uint16_t)number;
    int rc = call_continue_upload(c);
    if (!rc) rc = call_check_upload_key(c, true);
    if (!rc) rc = call_plan_lock(c, lock_of(c->upload), c->body.size);
    return rc ? rc : call_write_conditions(c, NULL);
}

int call_write_part(struct call *c, const struct bucket_extent *content, const uint8_t md5[16], task_step *then)
{
    uint8_t note[BUCKET_NOTE_MAX];
    int rc = call_find_upload(c);
    if (rc) return rc;
    const struct raw_key key = part_key(c, c->part);
    struct bucket_extent extent = *content;
    extent.part = c->part;
    const struct s3_checksum stored = call_mask_checksum(c, md5, c->checksum);
    extent.note = note_write(md5, &stored, note);
    c->attributes.cnt = 0;
    if (!note_holds(c->checksum.algorithm)) call_set_checksum(c, 0);
    c->time_ms = call_time_ms(c);
    struct bucket_entry entry = {.key = raw_key_view(&key), .kind = BUCKET_OBJECT, .size = extent.size, .time_ms = c->time_ms,
                                 .extent_cnt = 1, .extents = &extent, .attribute_cnt = c->attributes.cnt, .attributes = c->attributes.items};
    memcpy(entry.md5, md5, 16);
    bucket_entry_etag(&entry, c->etag);
    c->task.is_part = true;
    return call_write(c, &(struct bucket_change){.entry = &entry}, 1, then);
}

static int answer_part(struct task *t)
{
    struct call *c = call_of(t);
    call_give_encryption(c, c->upload);
    call_header_etag(c, c->etag);
    call_header_checksum(c, &c->checksum, 0);
    return answer_200(t);
}

static int write_part(struct task *t)
{
    return call_write_part(call_of(t), t->stored.extents, t->stored.md5, answer_part);
}

static int receive_part(struct task *t)
{
    return call_receive(call_of(t), write_part);
}

int op_upload_part(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_start_part(c);
    if (rc) return rc;
    enum s3_algorithm algorithm = entry_algorithm(c->upload);
    if (algorithm && s3_body_use(&c->body, algorithm, &c->failure)) return TASK_REFUSED;
    return task_then(t, receive_part);
}

/* ---- ListParts ---- */

static void write_listed(struct call *c)
{
    struct s3_checksum checksum;
    part_checksum(c, c->entry, &checksum);
    bucket_entry_etag(c->entry, c->etag);
    s3_xml_open(&c->out, "Part");
    s3_xml_number(&c->out, "PartNumber", part_number(c->entry));
    s3_xml_date(&c->out, "LastModified", c->entry->time_ms);
    s3_xml_etag(&c->out, c->etag);
    s3_xml_number(&c->out, "Size", c->entry->size);
    if (checksum.algorithm == entry_algorithm(c->upload)) xml_checksum(&c->out, &checksum, 0);
    s3_xml_close(&c->out, "Part");
}

int op_list_parts(struct task *t)
{
    struct call *c = call_of(t);
    struct raw_key prefix;
    uint64_t marker = 0, max = PAGE_MAX, last = 0;
    int rc = call_number(c, "max-parts", s3_param(c->request, "max-parts"), &max);
    if (!rc) rc = call_number(c, "part-number-marker", s3_param(c->request, "part-number-marker"), &marker);
    if (rc || (rc = call_find_upload(c)) || (rc = call_check_upload_key(c, false))) return rc;
    if (max > PAGE_MAX) max = PAGE_MAX;
    const struct raw_key from = part_key(c, (marker < PARTS_MAX ? marker : PARTS_MAX) + 1);
    call_part_keys(c, &prefix);
    if ((rc = call_seek(c, raw_key_view(&from)))) return rc;

    dsdn_text_clear(&c->out);
    s3_xml_begin(&c->out, "ListPartsResult");
    s3_xml_string(&c->out, "Bucket", c->request->bucket);
    s3_xml_string(&c->out, "Key", c->request->key);
    s3_xml_string(&c->out, "UploadId", c->upload_id);
    call_xml_upload(c, c->upload);
    for (uint64_t cnt = 0; !(rc = call_next(c, raw_key_view(&prefix))) && c->entry && cnt < max; cnt++) {
        if (!part_number(c->entry)) continue;
        last = part_number(c->entry);
        write_listed(c);
    }
    if (rc) return rc;
    s3_xml_number(&c->out, "PartNumberMarker", marker);
    s3_xml_number(&c->out, "NextPartNumberMarker", last);
    s3_xml_number(&c->out, "MaxParts", max);
    s3_xml_bool(&c->out, "IsTruncated", c->entry && max);
    call_give_abort_date(c, c->upload->time_ms);
    return call_send_xml(c, "ListPartsResult");
}
