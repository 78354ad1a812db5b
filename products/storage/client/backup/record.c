#include "products/storage/client/backup/record.h"

#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"
#include "log/array.h"
#include "log/text/number.h"
#include "net/url.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#define ATTRIBUTE  ":backup"
#define FIRST_LINE "dsdn-backup 1"
#define LAST_LINE  "end"

static const uint8_t KEY
[] = {BUCKET_INTERNAL, BUCKET_FOLDER, 'b'};

/* ---- results ---- */

void backup_result_free(struct backup_result *result)
{
    free(result->path);
    free(result->disk);
    free(result->host);
    free(result->tree);
    free(result->databases);
    word_list_free(&result->gaps);
    word_list_free(&result->db_gaps);
    word_list_free(&result->mounts);
    word_list_free(&result->overlays);
    word_list_free(&result->left_out);
    word_list_free(&result->told);
    word_list_free(&result->kept);
    *result = (struct backup_result){0};
}

void backup_record_free(struct backup_record *r)
{
    while (r->result_cnt) backup_result_free(&r->results[--r->result_cnt]);
    free(r->results);
    free(r->snapshot);
    free(r->home);
    word_list_free(&r->disputes);
    backup_plan_free(&r->plan);
    *r = (struct backup_record){0};
}

int backup_record_add(struct backup_record *r, struct backup_result *result, struct dsdn_error *error)
{
    if (!ARRAY_ADD(r->results, r->result_cnt, r->result_cap, *result)) {
        backup_result_free(result);
        return backup_no_memory(error);
    }
    *result = (struct backup_result){0};
    return DSDN_OK;
}

void backup_record_remove(struct backup_record *r, size_t at)
{
    assert(at < r->result_cnt);
    backup_result_free(&r->results[at]);
    r->result_cnt--;
    memmove(r->results + at, r->results + at + 1, (r->result_cnt - at) * sizeof *r->results);
}

const struct backup_result *backup_record_find(const struct backup_record *r, const char *path)
{
    for (size_t i = r->result_cnt; i--;)
        if (folder_path_within(path, r->results[i].path)) return &r->results[i];
    return NULL;
}

const struct backup_result *backup_record_next(const struct backup_record *r, const char *path,
                                               const struct backup_result *previous)
{
    if (!previous) return backup_record_find(r, path);
    for (const struct backup_result *result = previous + 1; result < r->results + r->result_cnt; result++)
        if (folder_path_within(result->path, path)) return result;
    return NULL;
}

const char *backup_record_fault(const struct backup_record *r, const char *path)
{
    const struct backup_result *result = backup_record_find(r, path);
    if (!result) return "it has not been backed up";
    for (; result; result = backup_record_next(r, path, result)) {
        if (result->gap_cnt) return "some of its files have failed";
        if (result->altered)
            return "its files in the bucket have been changed, excluded or lost since the plan stored them";
    }
    return NULL;
}

/* ---- the text ---- */

struct field {
    const char *name;
    enum { NUMBER, FLAG, TEXT, LIST } kind;
    size_t offset;
};

#define OF_RECORD(member) offsetof(struct backup_record, member)
#define OF_RESULT(member) offsetof(struct backup_result, member)

static const struct field RECORD_FIELDS[] = {{"path", LIST, OF_RECORD(plan.paths)},
                                             {"exclude", LIST, OF_RECORD(plan.excludes)},
                                             {"list-file", TEXT, OF_RECORD(plan.list_file)},
                                             {"list-text", TEXT, OF_RECORD(plan.list_text)},
                                             {"lock-s", NUMBER, OF_RECORD(plan.lock_s)},
                                             {"keep-ms", NUMBER, OF_RECORD(plan.keep_ms)},
                                             {"days", NUMBER, OF_RECORD(plan.days)},
                                             {"space", NUMBER, OF_RECORD(plan.space)},
                                             {"with-restic", FLAG, OF_RECORD(plan.restic)},
                                             {"newest-only", FLAG, OF_RECORD(plan.newest_only)},
                                             {"snapshot", TEXT, OF_RECORD(snapshot)},
                                             {"home", TEXT, OF_RECORD(home)},
                                             {"expects-lock", FLAG, OF_RECORD(expects_lock)},
                                             {"repository", FLAG, OF_RECORD(restic)},
                                             {"packs", NUMBER, OF_RECORD(packs)},
                                             {"packs-generation", NUMBER, OF_RECORD(packs_generation)},
                                             {"dispute", LIST, OF_RECORD(disputes)},
                                             {"settled", NUMBER, OF_RECORD(settled)},
                                             {.name = NULL}};

/* The first begins a result. */
static const struct field RESULT_FIELDS[] = {{"result", TEXT, OF_RESULT(path)},
                                             {"time-ms", NUMBER, OF_RESULT(time_ms)},
                                             {"digest", NUMBER, OF_RESULT(digest)},
                                             {"gaps", NUMBER, OF_RESULT(gap_cnt)},
                                             {"gap", LIST, OF_RESULT(gaps)},
                                             {"database-gap", LIST, OF_RESULT(db_gaps)},
                                             {"altered", FLAG, OF_RESULT(altered)},
                                             {"survey", FLAG, OF_RESULT(has_survey)},
                                             {"forced", FLAG, OF_RESULT(forced)},
                                             {"files", NUMBER, OF_RESULT(files)},
                                             {"bytes", NUMBER, OF_RESULT(bytes)},
                                             {"patterns", NUMBER, OF_RESULT(patterns)},
                                             {"identity", NUMBER, OF_RESULT(identity)},
                                             {"disk", TEXT, OF_RESULT(disk)},
                                             {"mount", LIST, OF_RESULT(mounts)},
                                             {"overlay", LIST, OF_RESULT(overlays)},
                                             {"left-out", LIST, OF_RESULT(left_out)},
                                             {"told", LIST, OF_RESULT(told)},
                                             {"run", NUMBER, OF_RESULT(run)},
                                             {"writer", NUMBER, OF_RESULT(writer)},
                                             {"begun-ms", NUMBER, OF_RESULT(begun_ms)},
                                             {"arrival", NUMBER, OF_RESULT(arrival)},
                                             {"host", TEXT, OF_RESULT(host)},
                                             {"kept", LIST, OF_RESULT(kept)},
                                             {"has-files", FLAG, OF_RESULT(has_files)},
                                             {"tree", TEXT, OF_RESULT(tree)},
                                             {"databases", TEXT, OF_RESULT(databases)},
                                             {.name = NULL}};

/* The format escapes other bytes than a URL does, and in lower case. */
static void put_line(struct dsdn_text *t, const char *name, const char *value)
{
    if (!value) return;
    dsdn_text_format(t, "%s ", name);
    for (const uint8_t *at = (const uint8_t *)value; *at; at++)
        dsdn_text_format(t, *at < ' ' || *at > '~' || *at == '%' ? "%%%02x" : "%c", *at);
    dsdn_text_format(t, "\n");
}

static void put_fields(struct dsdn_text *t, const struct field *field, const void *base)
{
    for (; field->name; field++) {
        const void *member = (const char *)base + field->offset;
        if (field->kind == TEXT) {
            put_line(t, field->name, *(char *const *)member);
        } else if (field->kind == LIST) {
            const struct word_list *list = member;
            for (size_t i = 0; i < list->cnt; i++) put_line(t, field->name, list->items[i]);
        } else {
            uint64_t number = field->kind == FLAG ? *(const bool *)member : *(const uint64_t *)member;
            if (number) dsdn_text_format(t, "%s %" PRIu64 "\n", field->name, number);
        }
    }
}

void backup_record_encode(const struct backup_record *r, struct dsdn_text *t)
{
    dsdn_text_format(t, FIRST_LINE "\n");
    put_fields(t, RECORD_FIELDS, r);
    for (size_t i = 0; i < r->result_cnt; i++) put_fields(t, RESULT_FIELDS, &r->results[i]);
    dsdn_text_format(t, LAST_LINE "\n");
}

static bool take_value(const struct field *field, void *member, const char *value)
{
    if (field->kind == NUMBER) return text_number(value, member);
    if (field->kind == FLAG) {
        *(bool *)member = true;
        return strcmp(value, "1") == 0;
    }
    if (field->kind == LIST) {
        word_list_add(member, "%s", value);
        return !((struct word_list *)member)->failed;
    }
    char **text = (char **)member;
    if (*text) return false;
    *text = strdup(value);
    return *text != NULL;
}

/* A name that is not known is from a later release. */
static bool take_line(struct backup_record *r, char *value)
{
    const char *name = strsep(&value, " ");
    if (!value || !dsdn_url_decode(value)) return false;
    bool begins_result = strcmp(name, RESULT_FIELDS->name) == 0;
    if ((begins_result || strcmp(name, "path") == 0) && *value != '/') return false;
    if (begins_result && backup_record_add(r, &(struct backup_result){0}, NULL)) return false;
    if (r->result_cnt > BACKUP_RESULTS_MAX || r->plan.paths.cnt > BACKUP_RESULTS_MAX) return false;
    char *base = r->result_cnt ? (char *)&r->results[r->result_cnt - 1] : (char *)r;
    for (const struct field *field = r->result_cnt ? RESULT_FIELDS : RECORD_FIELDS; field->name; field++)
        if (strcmp(name, field->name) == 0) return take_value(field, base + field->offset, value);
    return true;
}

int backup_record_decode(const char *text, struct backup_record *r, struct dsdn_error *error)
{
    char *copy = strdup(text), *rest = copy;
    unsigned number = 1;
    if (!copy) return backup_no_memory(error);
    bool valid = strcmp(strsep(&rest, "\n"), FIRST_LINE) == 0;
    for (; valid && (!rest || strcmp(rest, LAST_LINE "\n") != 0); number++)
        valid = rest && take_line(r, strsep(&rest, "\n"));
    free(copy);
    if (valid) return DSDN_OK;
    backup_record_free(r);
    return dsdn_fail(error, DSDN_E_MALFORMED, "the record of the backup is damaged in line %u", number);
}

/* ---- in the bucket ---- */

int backup_record_read(struct folders *f, struct bucket *bucket, struct backup_record *r,
                       struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc;
    if (!bucket) return DSDN_OK;
    FOLDER_AWAIT(rc, f, error,
                 bucket_get(
                     bucket,
                     (struct dsdn_view) {
                         KEY
                         , sizeof KEY
                     },
                     &entry, error));
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    const char *text = bucket_entry_attribute(entry, ATTRIBUTE);
    rc = backup_record_decode(text ? text : "", r, error);
    r->version = entry->version;
    free(entry);
    return rc;
}

bool backup_record_is_of(const struct backup_record *r, const char *snapshot)
{
    return r->snapshot && strcmp(r->snapshot, snapshot) == 0;
}

/* The new version is read at once, before any wait could bring another machine's. */
static int write_changes(struct folders *f, struct bucket *bucket, const struct bucket_change *changes,
                         uint32_t cnt, struct bucket_version *version, struct dsdn_error *error)
{
    struct bucket_entry *written;
    int rc;
    FOLDER_AWAIT(rc, f, error, bucket_write(bucket, changes, cnt, BUCKET_NO_RESCUE, NULL, error));
    if (!rc) rc = bucket_get(bucket, changes->entry->key, &written, error);
    if (rc) return rc;
    *version = written->version;
    free(written);
    return DSDN_OK;
}

int backup_record_replace(struct folders *f, struct bucket *bucket, struct backup_record *r,
                          const struct word_list *deleted, struct dsdn_error *error)
{
    const uint32_t cnt = 1 + (deleted ? (uint32_t)deleted->cnt : 0);
    struct bucket_entry *entries = calloc(cnt, sizeof *entries);
    struct bucket_change *changes = calloc(cnt, sizeof *changes);
    struct dsdn_text t;
    dsdn_text_init(&t, BACKUP_RECORD_MAX, 0);
    backup_record_encode(r, &t);
    const struct bucket_attribute attribute = {ATTRIBUTE, t.bytes};
    int rc = entries && changes ? dsdn_text_status(&t, error) : backup_no_memory(error);
    if (!rc) {
        entries[0] = (struct bucket_entry){
            .key = {KEY, sizeof KEY}, .kind = BUCKET_OBJECT, .attribute_cnt = 1, .attributes = &attribute};
        changes[0] = (struct bucket_change){entries, true, r->version};
        for (uint32_t i = 1; i < cnt; i++) {
            entries[i] =
                (struct bucket_entry){.key = bucket_key_of(deleted->items[i - 1]), .kind = BUCKET_DELETED};
            changes[i].entry = &entries[i];
        }
        rc = write_changes(f, bucket, changes, cnt, &r->version, error);
    }
    dsdn_text_free(&t);
    free(entries);
    free(changes);
    return rc;
}
