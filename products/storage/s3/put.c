/* put.c: PutObject, and the receiving and writing that other operations share with it. */
#include "products/storage/s3/call.h"

static bool decode(struct task *t, uint8_t *bytes, size_t *len)
{
    struct call *c = call_of(t);
    if (c->form && s3_form_decode(c->form, bytes, len, &c->failure)) return false;
    if (s3_body_decode(&c->body, bytes, len, &c->failure)) return false;
    return c->body.decoded <= OBJECT_PUT_MAX || !s3_fail(&c->failure, S3_ENTITY_TOO_LARGE);
}

static int check_received(struct task *t)
{
    struct call *c = call_of(t);
    if (c->form && s3_form_finish(c->form, &c->failure)) return TASK_REFUSED;
    if (s3_body_finish(&c->body, t->stored.md5, &c->failure)) return TASK_REFUSED;
    c->checksum = c->body.checksum;
    int rc = call_wrap_stored(c);
    return rc ? rc : task_then(t, c->received);
}

int call_take_protection(struct call *c)
{
    int rc = call_take_encryption(c);
    return rc ? rc : call_take_acl(c);
}

int call_receive(struct call *c, task_step *then)
{
    uint64_t size = c->body.size;
    if (size != S3_SIZE_UNKNOWN && size > OBJECT_PUT_MAX)
        return CALL_REFUSE(c, S3_ENTITY_TOO_LARGE, "One request can upload at most 5 GiB. Use a multipart upload.");
    if (!s3_header(c->request, "content-length") && !s3_header(c->request, "transfer-encoding")) return call_refuse(c, S3_MISSING_CONTENT_LENGTH);
    c->received = then;
    return task_receive(&c->task, c->bucket, size == S3_SIZE_UNKNOWN ? BUCKET_SIZE_UNKNOWN : size, decode, check_received);
}

int call_write_object(struct call *c, const struct bucket_entry *content, struct bucket_change *changes, uint32_t cnt, task_step *then)
{
    struct bucket_entry entry = *content;
    entry.key = bucket_key_of(c->request->key);
    entry.kind = BUCKET_OBJECT;
    entry.time_ms = c->time_ms = call_time_ms(c);
    entry.attributes = c->attributes.items;
    entry.attribute_cnt = c->attributes.cnt;
    bucket_entry_etag(&entry, c->etag);
    changes[0] = (struct bucket_change){.entry = &entry};
    int rc = call_write_conditions(c, &changes[0]);
    if (!rc) rc = call_write_version(c, changes, cnt, then);
    changes[0].entry = NULL;
    return rc;
}

static int answer(struct task *t)
{
    struct call *c = call_of(t);
    call_give_encryption(c, NULL);
    call_header_etag(c, c->etag);
    call_header_checksum(c, &c->checksum, 0);
    if (c->checksum.algorithm) call_header(c, "x-amz-checksum-type", checksum_type(false));
    return c->form ? call_answer_form(c) : answer_200(t);
}

static int write_object(struct task *t)
{
    struct call *c = call_of(t);
    struct bucket_change change;
    call_set_checksum(c, 0);
    return call_write_object(c, &t->stored, &change, 1, answer);
}

int op_put_object(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_take_headers(c);
    if (!rc) rc = call_take_lock(c, c->body.size);
    /* A condition that fails already saves the upload. */
    if (rc || (rc = call_take_tags(c)) || (rc = call_write_conditions(c, NULL))) return rc;
    if ((rc = call_take_protection(c))) return rc;
    return call_receive(c, write_object);
}
