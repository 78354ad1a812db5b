/* delete.c: DeleteObject and DeleteObjects.  Without versioning, a deletion without a condition does not read
 * the index. */
#include "products/storage/s3/call.h"

#include <stdlib.h>
#include <sys/param.h>

struct deletion {
    const char *key, *version;
    const char *etag, *size, *time; /* conditions, or NULL */
    bool dated;                     /* the If-*-Since headers of the request apply */
    enum s3_code refusal;
    const char *why; /* NULL: the code's own message */
    struct bucket_entry tombstone;
    const struct version_edit *edit; /* NULL: there is nothing to do */
};

static bool names_version(const struct deletion *d)
{
    return d->version && *d->version;
}

static enum s3_code check_deletion(struct call *c, struct deletion *d, struct version_id *id)
{
    int rc = bucket_key_check(d->tombstone.key, NULL);
    if (rc) return rc == DSDN_E_TOO_LARGE ? S3_KEY_TOO_LONG : S3_INVALID_ARGUMENT;
    if (!names_version(d)) return S3_OK;
    if (version_id_parse(d->version, id, NULL)) return S3_NO_SUCH_VERSION;
    if (!has_versions(c->bucket)) return version_id_is_null(*id) ? S3_OK : S3_NO_SUCH_VERSION;
    if (c->caller.key.scope.admin) return S3_OK;
    d->why = "Removing a version " NEEDS_ADMIN;
    return S3_ACCESS_DENIED;
}

/* A delete marker has no ETag and no size. */
static bool conditions_hold(const struct call *c, const struct deletion *d, const struct bucket_entry *e)
{
    uint64_t size;
    if (d->time && !time_matches(d->time, e)) return false;
    if (d->dated && !call_dates_hold(c, e)) return false;
    if (version_is_marker(e)) return !d->size && (!d->etag || !strcmp(d->etag, "*"));
    if (d->etag && !etag_listed(d->etag, e, false)) return false;
    return !d->size || (parse_number(d->size, &size) && size == e->size);
}

/* Fills *edit and sets d->edit, unless the deletion is refused or there is nothing to delete. */
static int judge(struct call *c, struct deletion *d, struct version_edit *edit)
{
    bool removes = names_version(d) && has_versions(c->bucket);
    d->edit = NULL;
    d->tombstone = (struct bucket_entry){.key = bucket_key_of(d->key), .kind = BUCKET_DELETED};
    *edit = (struct version_edit){
        .action = removes ? VERSION_REMOVE : VERSION_WRITE,
        .change = {.entry = &d->tombstone, .conditional = d->etag || d->size || d->time || d->dated},
        .privileged = call_bypasses(c)};
    int denied = c->request->key ? DSDN_OK : call_permit_deletion(c, d->key, d->version);
    if (denied && denied != TASK_REFUSED) return denied;
    if ((d->refusal = denied ? c->failure.code : check_deletion(c, d, &edit->id))) return DSDN_OK;
    if (edit->change.conditional) {
        int rc = call_find_version(c, c->bucket, d->key, removes ? &edit->id : NULL, &c->entry);
        if (rc || !c->entry) return rc;
        if (!conditions_hold(c, d, c->entry)) d->refusal = S3_PRECONDITION_FAILED;
        if (d->refusal || (!removes && version_is_marker(c->entry))) return DSDN_OK;
        edit->change.expected = c->entry->version;
    }
    const struct s3_api_options *o = &c->api->tasks.options;
    if (!o->postpones || !o->postpones(o->self, d->key)) d->edit = edit;
    return DSDN_OK;
}

/* ---- DeleteObject ---- */

static int answer_one(struct task *t)
{
    struct call *c = call_of(t);
    const struct version_edit *edit = c->memory;
    if (edit->marker) call_header(c, "x-amz-delete-marker", "true");
    if (edit->marker || edit->action == VERSION_REMOVE) call_header_version(c, "x-amz-version-id", edit->id);
    return answer_204(t);
}

int op_delete_object(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_request *r = c->request;
    struct deletion d = {.key = r->key,
                         .version = s3_param(r, "versionId"),
                         .etag = s3_header(r, "if-match"),
                         .size = s3_header(r, "x-amz-if-match-size"),
                         .time = s3_header(r, "x-amz-if-match-last-modified-time"),
                         .dated = call_is_conditional(c)};
    if (!c->memory && !(c->memory = malloc(sizeof(struct version_edit)))) return call_no_memory(c);
    struct version_edit *edit = c->memory;
    int rc = d.version ? version_id_parse(d.version, &edit->id, &t->error) : DSDN_OK;
    if (!rc) rc = judge(c, &d, edit);
    if (!rc && d.refusal) rc = d.why ? CALL_REFUSE(c, d.refusal, "%s", d.why) : call_refuse(c, d.refusal);
    if (!rc && edit->action == VERSION_REMOVE)
        rc = call_find_version(c, c->bucket, d.key, &edit->id, &c->entry);
    if (!rc) rc = call_edit(c, edit, d.edit != NULL, answer_one);
    edit->change.entry = NULL;
    return rc == TASK_NEXT && edit->refused == DSDN_E_LOCKED ? call_refuse_locked(c, c->entry) : rc;
}

/* ---- DeleteObjects ---- */

/* With versioning a deletion moves a whole entry, so large ones take several transactions. */
enum { BATCH_BYTES = 4 << 20 };

struct deletions {
    uint32_t cnt, looked_up, done;
    uint32_t batch; /* the most deletions of one transaction */
    struct deletion items[PAGE_MAX];
    struct version_edit edits[PAGE_MAX];
};

/* A version that does not exist counts as deleted. */
static void take_outcome(struct deletion *d)
{
    if (!d->edit || !d->edit->refused || d->edit->refused == DSDN_E_NOT_FOUND) return;
    d->refusal = d->edit->refused == DSDN_E_EXISTS ? S3_PRECONDITION_FAILED : S3_ACCESS_DENIED;
    if (d->refusal == S3_ACCESS_DENIED) d->why = "The version is protected by object lock. " BYPASSING;
}

static void write_outcome(struct call *c, const struct deletion *d)
{
    const char *element = d->refusal ? "Error" : "Deleted";
    char marker[VERSION_TEXT_CAP];
    s3_xml_open(&c->out, element);
    s3_xml_string(&c->out, "Key", d->key);
    s3_xml_string(&c->out, "VersionId", d->version);
    if (d->refusal) {
        s3_fail(&c->failure, d->refusal);
        s3_xml_string(&c->out, "Code", s3_code_name(d->refusal));
        s3_xml_string(&c->out, "Message", d->why ? d->why : c->failure.message);
    } else if (d->edit && d->edit->marker) {
        version_id_text(d->edit->id, marker);
        s3_xml_bool(&c->out, "DeleteMarker", true);
        s3_xml_string(&c->out, "DeleteMarkerVersionId", marker);
    }
    s3_xml_close(&c->out, element);
}

static int answer_all(struct task *t)
{
    struct call *c = call_of(t);
    struct deletions *all = c->memory;
    const char *quiet = s3_xml_child_text(c->document, "Quiet");
    s3_xml_begin(&c->out, "DeleteResult");
    for (struct deletion *d = all->items; d < all->items + all->cnt; d++) {
        take_outcome(d);
        if (d->refusal || !quiet || !name_listed("true True 1", quiet)) write_outcome(c, d);
    }
    return call_send_xml(c, "DeleteResult");
}

static int delete_all(struct task *t)
{
    struct call *c = call_of(t);
    struct deletions *all = c->memory;
    struct version_edit *edits = all->edits + all->done;
    uint32_t cnt = 0, end = MIN(all->done + all->batch, all->cnt);
    for (struct deletion *d = all->items + all->done; d < all->items + end; d++) {
        int rc = judge(c, d, &edits[cnt]);
        if (rc) return rc;
        cnt += d->edit != NULL;
    }
    t->writes_more = end < all->cnt;
    int rc = call_edit(c, edits, cnt, t->writes_more ? delete_all : answer_all);
    if (rc == TASK_NEXT) all->done = end;
    if (rc != DSDN_E_TOO_LARGE || all->batch == 1) return rc;
    all->batch /= 2;
    return task_then(t, delete_all);
}

/* The transaction starts again after each wait for the index.  A thousand scattered keys would not get
 * through before the deadline, so their blocks are fetched first. */
static int look_up_all(struct task *t)
{
    struct call *c = call_of(t);
    struct deletions *all = c->memory;
    for (; has_versions(c->bucket) && all->looked_up < all->cnt; all->looked_up++) {
        const struct deletion *d = &all->items[all->looked_up];
        struct version_id id;
        bool named = names_version(d) && !version_id_parse(d->version, &id, NULL);
        int rc = call_find_version(c, c->bucket, d->key, named ? &id : NULL, &c->entry);
        if (rc) return rc;
        size_t len;
        if (c->entry && !bucket_entry_len(c->entry, &len, NULL))
            all->batch = (uint32_t)MIN(all->batch, BATCH_BYTES / len + 1);
        task_progress(t);
    }
    return task_then(t, delete_all);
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
        if (all->cnt == PAGE_MAX)
            return CALL_REFUSE(c, S3_MALFORMED_XML, "One request can delete at most %d objects.", PAGE_MAX);
        if (!key) return call_refuse(c, S3_MALFORMED_XML);
        all->items[all->cnt++] = (struct deletion){.key = key,
                                                   .version = s3_xml_child_text(x, "VersionId"),
                                                   .etag = s3_xml_child_text(x, "ETag"),
                                                   .size = s3_xml_child_text(x, "Size"),
                                                   .time = s3_xml_child_text(x, "LastModifiedTime")};
    }
    all->batch = all->cnt;
    return all->cnt ? task_then(t, look_up_all) : call_refuse(c, S3_MALFORMED_XML);
}
