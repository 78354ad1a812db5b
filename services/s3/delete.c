/* delete.c: DeleteObject and DeleteObjects.  A deletion without a condition does not read the index. */
#include "services/s3/call.h"

#include <stdlib.h>

struct deletion {
    const char *key, *version;
    const char *etag, *size, *time; /* conditions, or NULL */
    bool dated;                     /* the If-*-Since headers of the request apply */
    enum s3_code refusal;
    struct bucket_entry tombstone;
};

/* Adds the change, unless the deletion is refused or there is nothing to delete. */
static int judge(struct call *c, struct deletion *d, struct bucket_change *changes, uint32_t *cnt)
{
    uint64_t size;
    d->tombstone = (struct bucket_entry){.key = bucket_key_of(d->key), .kind = BUCKET_DELETED};
    struct bucket_change change = {.entry = &d->tombstone, .conditional = d->etag || d->size || d->time || d->dated};
    int rc = bucket_key_check(d->tombstone.key, NULL);
    d->refusal = rc == DSDN_E_TOO_LARGE ? S3_KEY_TOO_LONG : rc ? S3_INVALID_ARGUMENT : S3_OK;
    if (!s3_scope_allows(&c->caller.key.scope, S3_MAY_WRITE, c->request->bucket, d->key)) d->refusal = S3_ACCESS_DENIED;
    if (!d->refusal && d->version && *d->version && strcmp(d->version, "null") != 0) d->refusal = S3_NO_SUCH_VERSION;
    if (d->refusal) return DSDN_OK;
    if (change.conditional) {
        if ((rc = call_find(c, c->bucket, d->tombstone.key, &c->entry)) || !c->entry) return rc;
        if ((d->etag && !etag_listed(d->etag, c->entry, false)) || (d->time && !time_matches(d->time, c->entry)) ||
            (d->size && !(parse_number(d->size, &size) && size == c->entry->size)) || (d->dated && !call_dates_hold(c, c->entry))) {
            d->refusal = S3_PRECONDITION_FAILED;
            return DSDN_OK;
        }
        change.expected = c->entry->version;
    }
    changes[(*cnt)++] = change;
    return DSDN_OK;
}

int op_delete_object(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_request *r = c->request;
    struct deletion d = {.key = r->key, .etag = s3_header(r, "if-match"), .size = s3_header(r, "x-amz-if-match-size"),
                         .time = s3_header(r, "x-amz-if-match-last-modified-time"), .dated = call_is_conditional(c)};
    struct bucket_change change;
    uint32_t cnt = 0;
    int rc = judge(c, &d, &change, &cnt);
    if (rc) return rc;
    return d.refusal ? call_refuse(c, d.refusal) : call_write(c, &change, cnt, answer_204);
}

/* ---- DeleteObjects ---- */

struct deletions {
    uint32_t cnt;
    struct deletion items[PAGE_MAX];
    struct bucket_change changes[PAGE_MAX];
};

static int answer(struct task *t)
{
    struct call *c = call_of(t);
    const struct deletions *all = c->memory;
    const char *quiet = s3_xml_child_text(c->document, "Quiet");
    s3_xml_begin(&c->out, "DeleteResult");
    for (const struct deletion *d = all->items; d < all->items + all->cnt; d++) {
        const char *element = d->refusal ? "Error" : "Deleted";
        if (!d->refusal && quiet && name_listed("true True 1", quiet)) continue;
        s3_xml_open(&c->out, element);
        s3_xml_string(&c->out, "Key", d->key);
        s3_xml_string(&c->out, "VersionId", d->version);
        if (d->refusal) {
            s3_fail(&c->failure, d->refusal);
            s3_xml_string(&c->out, "Code", s3_code_name(d->refusal));
            s3_xml_string(&c->out, "Message", c->failure.message);
        }
        s3_xml_close(&c->out, element);
    }
    return call_send_xml(c, "DeleteResult");
}

static int compare_changes(const void *a, const void *b)
{
    return bucket_key_compare(((const struct bucket_change *)a)->entry->key, ((const struct bucket_change *)b)->entry->key);
}

static int delete_all(struct task *t)
{
    struct call *c = call_of(t);
    struct deletions *all = c->memory;
    uint32_t cnt = 0, distinct = 0;
    for (uint32_t i = 0; i < all->cnt; i++) {
        int rc = judge(c, &all->items[i], all->changes, &cnt);
        if (rc) return rc;
    }
    qsort(all->changes, cnt, sizeof *all->changes, compare_changes);
    for (uint32_t i = 0; i < cnt; i++)
        if (!distinct || compare_changes(&all->changes[distinct - 1], &all->changes[i])) all->changes[distinct++] = all->changes[i];
    return call_write(c, all->changes, distinct, answer);
}

int op_delete_objects(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_parse(c, "Delete");
    if (rc) return rc;
    struct deletions *all = c->memory = calloc(1, sizeof *all);
    if (!all) return call_no_memory(c);
    for (const struct s3_xml *x = s3_xml_child(c->document, "Object"); x; x = s3_xml_next(x)) {
        const char *key = s3_xml_child_text(x, "Key");
        if (all->cnt == PAGE_MAX) return CALL_REFUSE(c, S3_MALFORMED_XML, "One request can delete at most %d objects.", PAGE_MAX);
        if (!key) return call_refuse(c, S3_MALFORMED_XML);
        all->items[all->cnt++] = (struct deletion){.key = key, .version = s3_xml_child_text(x, "VersionId"), .etag = s3_xml_child_text(x, "ETag"),
                                                   .size = s3_xml_child_text(x, "Size"), .time = s3_xml_child_text(x, "LastModifiedTime")};
    }
    return all->cnt ? task_then(t, delete_all) : call_refuse(c, S3_MALFORMED_XML);
}
