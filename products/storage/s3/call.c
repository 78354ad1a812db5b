/* call.c: the errors, lookups and answers that all operations share. */
#include "products/storage/s3/call.h"

#include "log/text/paths.h"
#include "net/clock.h"
#include "products/storage/buckets/retain.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- errors ---- */

int call_refuse(struct call *c, enum s3_code code)
{
    s3_fail(&c->failure, code);
    return TASK_REFUSED;
}

int call_no_memory(struct call *c)
{
    dsdn_fail(&c->task.error, DSDN_E_NO_MEMORY, "out of memory for a request");
    return DSDN_E_NO_MEMORY;
}

static enum s3_code code_of(const struct call *c, int code)
{
    bool writes = c->request && !call_reads(c);
    switch (code) {
    case DSDN_E_AGAIN: return S3_SLOW_DOWN;
    case DSDN_E_LOCKED: return S3_ACCESS_DENIED;
    case DSDN_E_EXISTS: return c->task.write == TASK_CONDITIONAL ? S3_PRECONDITION_FAILED : S3_OPERATION_ABORTED;
    case DSDN_E_INCOMPLETE: return writes && !c->task.written ? S3_ACCOUNT_PROBLEM : S3_SERVICE_UNAVAILABLE;
    case DSDN_E_NOT_FOUND: return c->bucket && bucket_settings(c->bucket)->deleted ? S3_NO_SUCH_BUCKET : S3_INTERNAL_ERROR;
    case DSDN_E_TOO_LARGE: return S3_MESSAGE_TOO_LONG;
    case DSDN_E_USAGE: return S3_INVALID_ARGUMENT;
    case DSDN_E_IO:
    case DSDN_E_NO_SPACE:
    case DSDN_E_NO_MEMORY: return S3_SERVICE_UNAVAILABLE;
    default: return S3_INTERNAL_ERROR;
    }
}

static void fail(struct task *t, int code)
{
    struct call *c = call_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    bool stays = t->written && code != DSDN_E_EXISTS;
    if (code != TASK_REFUSED && !c->authenticated)
        s3_fail(&c->failure, code_of(c, code));
    else if (code != TASK_REFUSED)
        s3_fail_with(&c->failure, code_of(c, code), "%s%s",
                     stays ? "the write is not confirmed, but may still take effect: " : "",
                     WITHOUT_PATHS(t->error.message));
    unsigned status = s3_code_status(c->failure.code);
    if (code != TASK_REFUSED && status >= 500 && o->failed) o->failed(o->self, t->name, t->error.message);
    t->tasks->stats.slowed += c->failure.code == S3_SLOW_DOWN;
    t->tasks->stats.unfunded += c->failure.code == S3_ACCOUNT_PROBLEM;
    dsdn_text_clear(&c->out);
    s3_failure_xml(&c->out, &c->failure, c->request ? c->request->raw_path : NULL, c->id);
    task_answer(t, status, S3_XML_TYPE, c->out.bytes, c->out.failed ? 0 : c->out.len);
}

static void release(struct task *t)
{
    struct call *c = call_of(t);
    if (c->cursor) bucket_cursor_free(c->cursor);
    if (c->versions) version_cursor_free(c->versions);
    if (c->bucket) bucket_release(c->bucket);
    if (c->source) bucket_release(c->source);
    dsdn_text_free(&c->out);
    dsdn_text_free(&c->tags);
    dsdn_text_free(&c->prefixes);
    free(c->request);
    free(c->entry);
    free(c->upload);
    free(c->original);
    free(c->document);
    free(c->memory);
    free(c->attributes.items);
    free(c->encoding);
    call_release_anonymous(c);
    if (c->form) sodium_memzero(c->form->text, c->form->text_len);
    free(c->form);
    sodium_memzero(&c->encryption, sizeof c->encryption);
    free(c);
}

const struct task_protocol s3_protocol = {fail, release};

/* ---- buckets and entries ---- */

int call_open(struct call *c, const char *name, struct bucket **bucket)
{
    struct bucket *only = c->task.tasks->options.only;
    if (only && !*bucket) {
        if (strcmp(name, bucket_settings(only)->name) != 0) return call_refuse(c, S3_NO_SUCH_BUCKET);
        *bucket = bucket_retain(only);
    }
    int rc = *bucket ? DSDN_OK : space_find(c->task.tasks->options.space, name, bucket, &c->task.error);
    return rc == DSDN_E_NOT_FOUND ? call_refuse(c, S3_NO_SUCH_BUCKET) : rc;
}

int call_found(struct call *c, struct bucket *bucket, int rc)
{
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return bucket_settings(bucket)->deleted ? call_refuse(c, S3_NO_SUCH_BUCKET) : DSDN_OK;
}

int call_find(struct call *c, struct bucket *bucket, struct dsdn_view key, struct bucket_entry **entry)
{
    free(*entry);
    *entry = NULL;
    return call_found(c, bucket, bucket_get(bucket, key, entry, &c->task.error));
}

int call_seek(struct call *c, struct dsdn_view key)
{
    if (c->versions) {
        version_cursor_seek(c->versions, key, NULL);
        return DSDN_OK;
    }
    if (!c->cursor && !(c->cursor = bucket_cursor_new(c->bucket))) return call_no_memory(c);
    bucket_cursor_seek(c->cursor, key);
    return DSDN_OK;
}

int call_next(struct call *c, struct dsdn_view prefix)
{
    struct bucket_entry *entry = NULL;
    struct dsdn_error *error = &c->task.error;
    int rc = call_found(c, c->bucket, c->versions ? version_cursor_next(c->versions, &entry, error) : bucket_cursor_next(c->cursor, &entry, error));
    free(c->entry);
    c->entry = entry && key_begins(entry->key, prefix) ? entry : NULL;
    if (!c->entry) free(entry);
    return rc;
}

static int check_write(struct call *c)
{
    if (c->attributes.failed) return call_no_memory(c);
    /* Bytes that were stored for a public bucket must not appear in a private one of the same name. */
    if (bucket_settings(c->bucket)->created_ms != c->created_ms)
        return CALL_REFUSE(c, S3_OPERATION_ABORTED, "The bucket was deleted during the request.");
    return DSDN_OK;
}

int call_write(struct call *c, const struct bucket_change *changes, uint32_t cnt, task_step *then)
{
    int rc = check_write(c);
    return rc ? rc : task_write(&c->task, c->bucket, changes, cnt, then);
}

int call_edit(struct call *c, struct version_edit *edits, uint32_t cnt, task_step *then)
{
    int rc = check_write(c);
    return rc ? rc : task_edit(&c->task, c->bucket, edits, cnt, then);
}

uint64_t call_time_ms(const struct call *c)
{
    uint64_t clock_ms = clock_time(), log_ms = lock_now(c->bucket);
    return clock_ms < log_ms ? log_ms : clock_ms;
}

struct raw_key setting_key(const char *name)
{
    struct raw_key key = {2, {BUCKET_INTERNAL, BUCKET_CONFIGURATION}};
    raw_key_add(&key, name, strlen(name));
    return key;
}

int call_get_setting(struct call *c, struct bucket *bucket, const char *name, const char **value)
{
    const struct raw_key key = setting_key(name);
    int rc = call_find(c, bucket, raw_key_view(&key), &c->entry);
    *value = c->entry ? bucket_entry_attribute(c->entry, ":value") : NULL;
    return rc;
}

int call_put_settings(struct call *c, const struct dsdn_pair *settings, uint32_t cnt, task_step *then)
{
    struct raw_key keys[SETTINGS_MAX];
    struct bucket_attribute values[SETTINGS_MAX];
    struct bucket_entry entries[SETTINGS_MAX];
    struct bucket_change changes[SETTINGS_MAX] = {0};
    for (uint32_t i = 0; i < cnt; i++) {
        keys[i] = setting_key(settings[i].name);
        values[i] = (struct bucket_attribute){":value", settings[i].value};
        entries[i] = (struct bucket_entry){.key = raw_key_view(&keys[i]), .kind = settings[i].value ? BUCKET_OBJECT : BUCKET_DELETED,
                                           .attribute_cnt = settings[i].value != NULL, .attributes = &values[i]};
        changes[i].entry = &entries[i];
    }
    return call_write(c, changes, cnt, then);
}

int call_put_setting(struct call *c, const char *name, const char *value, task_step *then)
{
    return call_put_settings(c, &(struct dsdn_pair){name, value}, 1, then);
}

void raw_key_add(struct raw_key *key, const void *bytes, size_t len)
{
    if (len > sizeof key->bytes - key->len) len = sizeof key->bytes - key->len;
    if (len) memcpy(key->bytes + key->len, bytes, len);
    key->len += len;
}

/* ---- the request ---- */

int call_parse(struct call *c, const char *root)
{
    if (c->document) return DSDN_OK;
    return s3_xml_parse(c->task.body.bytes, c->task.body.len, root, &c->document, &c->failure) ? TASK_REFUSED : call_check_elements(c, c->document);
}

int call_flag(struct call *c, const struct s3_xml *parent, const char *name, bool *flag)
{
    const char *text = s3_xml_child_text(parent, name);
    *flag = text && name_listed_any_case("true", text);
    return !text || *flag || name_listed_any_case("false", text) ? DSDN_OK : CALL_REFUSE(c, S3_MALFORMED_XML, "%s must be true or false.", name);
}

bool parse_number(const char *text, uint64_t *number)
{
    size_t len = text ? strspn(text, "0123456789") : 0;
    if (!len || len > 18 || text[len]) return false;
    *number = strtoull(text, NULL, 10);
    return true;
}

int call_number(struct call *c, const char *name, const char *text, uint64_t *number)
{
    if (!text || parse_number(text, number)) return DSDN_OK;
    return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "%s must be an integer that is not negative.", name);
}

/* ---- the answer ---- */

void call_header(struct call *c, const char *name, const char *value)
{
    if (!c->task.status) dsdn_answer_header(c->task.request, name, value);
}

void call_header_number(struct call *c, const char *name, uint64_t value)
{
    char text[24];
    snprintf(text, sizeof text, "%" PRIu64, value);
    call_header(c, name, text);
}

void call_header_etag(struct call *c, const char *etag)
{
    char text[BUCKET_ETAG_CAP + 2];
    snprintf(text, sizeof text, "\"%s\"", etag);
    call_header(c, "ETag", text);
}

void call_write_url(const struct call *c, struct dsdn_text *url)
{
    const char *host = s3_header(c->request, "host");
    if (host) dsdn_text_format(url, "%s://%s", c->task.tasks->options.https ? "https" : "http", host);
    s3_url_encode(url, c->request->path, strlen(c->request->path), true);
}

void call_xml_owner(struct call *c, struct dsdn_text *out, const char *element)
{
    s3_xml_open(out, element);
    s3_xml_string(out, "ID", c->task.tasks->options.owner);
    s3_xml_string(out, "DisplayName", OWNER_NAME);
    s3_xml_close(out, element);
}

int call_send_xml(struct call *c, const char *root)
{
    s3_xml_close(&c->out, root);
    if (c->out.failed) return call_no_memory(c);
    if (call_charge_anonymous(c, c->out.len)) return TASK_REFUSED;
    if (c->task.status) return task_end_early(&c->task, c->out.bytes + strlen(S3_XML_DECLARATION), c->out.len - strlen(S3_XML_DECLARATION));
    c->task.status = 200;
    dsdn_answer_text(c->task.request, 200, S3_XML_TYPE, &c->out);
    return DSDN_OK;
}

int answer_200(struct task *t)
{
    return task_answer(t, 200, NULL, NULL, 0);
}

int answer_204(struct task *t)
{
    return task_answer(t, 204, NULL, NULL, 0);
}
