/* versioning.c: a bucket's versioning state, and finding, writing and describing the version of a request. */
#include "products/storage/s3/call.h"

#include <stdlib.h>

#define ROOT           "VersioningConfiguration"
#define VERSION_HEADER "x-amz-version-id"

/* ---- the bucket's state ---- */

bool has_versions(const struct bucket *bucket)
{
    return bucket_settings(bucket)->features.versioning != BUCKET_VERSIONING_OFF;
}

int call_need_admin(struct call *c, const char *what)
{
    return c->caller.key.scope.admin ? DSDN_OK : CALL_REFUSE(c, S3_ACCESS_DENIED, "%s " NEEDS_ADMIN, what);
}

int call_configure(struct call *c, unsigned which, const struct bucket_features *features)
{
    struct task *t = &c->task;
    struct bucket_settings settings = *bucket_settings(c->bucket);
    uint64_t serial;
    settings.features = *features;
    int rc = bucket_configure(c->bucket, which, &settings, &serial, &t->error);
    if (rc == DSDN_E_USAGE) return CALL_REFUSE(c, S3_INVALID_BUCKET_STATE, "%s", t->error.message);
    if (rc == DSDN_E_TOO_LARGE) return CALL_REFUSE(c, S3_INVALID_RETENTION_PERIOD, "%s", t->error.message);
    return rc ? rc : task_settle(t, c->bucket, serial, TASK_PLAIN, answer_200);
}

int op_get_versioning(struct task *t)
{
    static const char *const names[] = {
        [BUCKET_VERSIONING_ON] = "Enabled", [BUCKET_VERSIONING_SUSPENDED] = "Suspended"};
    struct call *c = call_of(t);
    s3_xml_begin(&c->out, ROOT);
    s3_xml_string(&c->out, "Status", names[bucket_settings(c->bucket)->features.versioning]);
    return call_send_xml(c, ROOT);
}

int op_put_versioning(struct task *t)
{
    struct call *c = call_of(t);
    struct bucket_features features = bucket_settings(c->bucket)->features;
    int rc = call_need_admin(c, "Changing the versioning of a bucket");
    if (rc || (rc = call_parse(c, ROOT))) return rc;
    const char *status = s3_xml_child_text(c->document, "Status"),
               *mfa = s3_xml_child_text(c->document, "MfaDelete");
    if (mfa && !strcmp(mfa, "Enabled"))
        return CALL_REFUSE(c, S3_NOT_IMPLEMENTED,
                           "MFA delete is not implemented. Removing a version " NEEDS_ADMIN);
    if (!status || !name_listed("Enabled Suspended", status) || (mfa && strcmp(mfa, "Disabled") != 0))
        return CALL_REFUSE(c, S3_MALFORMED_XML,
                           "Status must be Enabled or Suspended, and MfaDelete Disabled.");
    features.versioning = !strcmp(status, "Enabled") ? BUCKET_VERSIONING_ON : BUCKET_VERSIONING_SUSPENDED;
    return call_configure(c, BUCKET_SET_VERSIONING, &features);
}

/* ---- finding ---- */

int call_find_version(struct call *c, struct bucket *bucket, const char *key, const struct version_id *id,
                      struct bucket_entry **entry)
{
    free(*entry);
    *entry = NULL;
    return call_found(c, bucket, version_get(bucket, bucket_key_of(key), id, entry, &c->task.error));
}

static int refuse_missing(struct call *c, const struct bucket *bucket, const struct version_id *id)
{
    return call_refuse(c, id && (has_versions(bucket) || !version_id_is_null(*id)) ? S3_NO_SUCH_VERSION
                                                                                   : S3_NO_SUCH_KEY);
}

static int refuse_marker(struct call *c, bool named)
{
    char date[S3_DATE_CAP];
    call_give_version(c);
    if (!named) return call_refuse(c, S3_NO_SUCH_KEY);
    s3_date_http(c->entry->time_ms, date);
    call_header(c, "Last-Modified", date);
    call_header(c, "Allow", "DELETE");
    return CALL_REFUSE(c, S3_METHOD_NOT_ALLOWED, "The version is a delete marker.");
}

int call_find_object(struct call *c)
{
    const char *version = s3_param(c->request, "versionId");
    struct version_id parsed, *id = version ? &parsed : NULL;
    int rc = version ? version_id_parse(version, id, &c->task.error) : DSDN_OK;
    if (rc || (rc = call_find_version(c, c->bucket, c->request->key, id, &c->entry))) return rc;
    if (c->entry && !version_is_marker(c->entry)) return DSDN_OK;
    call_header(c, "x-amz-delete-marker", c->entry ? "true" : "false");
    return c->entry ? refuse_marker(c, id) : refuse_missing(c, c->bucket, id);
}

int call_find_original(struct call *c, const char *key, const char *version)
{
    struct version_id parsed, *id = *version ? &parsed : NULL;
    if (id && version_id_parse(version, id, NULL)) return call_refuse(c, S3_NO_SUCH_VERSION);
    int rc = call_find_version(c, c->source, key, id, &c->original);
    if (rc || (c->original && !version_is_marker(c->original))) return rc;
    if (c->original && id)
        return CALL_REFUSE(c, S3_INVALID_REQUEST, "The source of a copy cannot be a delete marker.");
    return refuse_missing(c, c->source, id);
}

/* ---- describing ---- */

void call_header_version(struct call *c, const char *name, struct version_id id)
{
    char text[VERSION_TEXT_CAP];
    version_id_text(id, text);
    call_header(c, name, text);
}

void call_give_version(struct call *c)
{
    if (has_versions(c->bucket)) call_header_version(c, VERSION_HEADER, version_id_of(c->entry));
}

/* An object in the spool can be read while no node answers, so it does not wait. */
int call_await_description(struct call *c)
{
    int rc = c->entry->version.generation ? call_await_lifecycle(c) : DSDN_OK;
    return rc ? rc : call_await_seal(c, c->entry);
}

void call_describe_object(struct call *c)
{
    call_give_version(c);
    if (!c->caller.anonymous) call_give_lock(c, c->entry);
    if (!version_replaced_ms(c->entry)) call_give_expiration(c, c->entry);
}

/* ---- writing ---- */

/* The write has succeeded, so a failure only leaves the header out. */
static int give_seal_of_written(struct call *c)
{
    struct bucket_entry *entry = NULL;
    if (!bucket_settings(c->bucket)->features.lock.enabled) return DSDN_OK;
    int rc = version_get(c->bucket, bucket_key_of(c->request->key), &c->version.id, &entry, &c->task.error);
    if (!rc) rc = call_await_seal(c, entry);
    if (!rc) call_give_sealed(c, entry);
    free(entry);
    return rc == DSDN_E_AGAIN ? rc : DSDN_OK;
}

void call_give_new_version(struct call *c)
{
    if (!version_id_is_null(c->version.id)) call_header_version(c, VERSION_HEADER, c->version.id);
}

static int describe_written(struct task *t)
{
    struct call *c = call_of(t);
    const struct bucket_entry written = {.size = c->version.size,
                                         .time_ms = c->time_ms,
                                         .attribute_cnt = c->attributes.cnt,
                                         .attributes = c->attributes.items};
    int rc = give_seal_of_written(c);
    if (rc) return rc;
    call_give_new_version(c);
    call_give_expiration(c, &written);
    return task_then(t, c->version.answer);
}

int call_write_version(struct call *c, const struct bucket_change *changes, uint32_t cnt, task_step *then)
{
    c->version.answer = then;
    c->version.size = changes->entry->size;
    (void)call_await_lifecycle(c); /* the rules are read while the write is synced */
    if (!has_versions(c->bucket)) return call_write(c, changes, cnt, describe_written);
    struct version_edit *edits = calloc(cnt, sizeof *edits);
    if (!edits) return call_no_memory(c);
    for (uint32_t i = 0; i < cnt; i++)
        edits[i] = (struct version_edit){.action = VERSION_WRITE, .change = changes[i]};
    int rc = call_edit(c, edits, cnt, describe_written);
    c->version.id = edits->id;
    free(edits);
    return rc;
}

static int describe_updated(struct task *t)
{
    struct call *c = call_of(t);
    int rc = give_seal_of_written(c);
    if (rc) return rc;
    call_give_version(c);
    return task_then(t, c->version.answer);
}

int call_update_object(struct call *c, task_step *then)
{
    struct bucket_entry entry = *c->entry;
    struct version_edit edit = {.action = VERSION_CHANGE,
                                .change.entry = &entry,
                                .id = version_id_of(c->entry),
                                .privileged = call_bypasses(c)};
    entry.attributes = c->attributes.items;
    entry.attribute_cnt = c->attributes.cnt;
    c->version.answer = then;
    c->version.id = edit.id;
    int rc = call_entry_conditions(c, &edit.change);
    if (!rc) rc = call_edit(c, &edit, 1, describe_updated);
    if (rc != TASK_NEXT || !edit.refused) return rc;
    return edit.refused == DSDN_E_LOCKED ? call_refuse_locked(c, c->entry) : edit.refused;
}
