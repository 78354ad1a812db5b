#include "products/compute/client/deploy/each/plan.h"

#include "products/storage/client/folders/address.h"
#include "products/compute/client/catalog/input.h"

#include <inttypes.h>
#include <stdlib.h>

#define RECORD_LAST  ":last"
#define RECORD_FILES ":files"

enum {
    SCOPE_LEN = 2 + 16, /* of a record's key, before the name of the first input */
    TAG_BYTES = 16,
    TAG_CAP = (2 * TAG_BYTES) + 1,
    TURN_INPUTS = 1024,
};

/* The records of one pair of input and output folder. */
struct records {
    struct run_output *output;
    uint8_t scope[SCOPE_LEN];
};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of jobs");
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

int each_plan_check(const struct each_plan *plan, const struct run_output *output, struct dsdn_error *error)
{
    struct bucket_id id;
    bucket_id_of(&output->space->key, output->name, &id);
    if (memcmp(&id, &plan->bucket, sizeof id) != 0) return DSDN_OK;
    if (!begins_with(output->folder, plan->prefix) && !begins_with(plan->prefix, output->folder))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the folders of --each and --output overlap, so outputs could become inputs; "
                     "choose another folder or bucket for the output");
}

/* ---- records ---- */

static struct records records_of(const struct each_plan *plan, struct run_output *output)
{
    struct records r = {output, {BUCKET_INTERNAL, BUCKET_JOBS}};
    struct dsdn_sha256 sha;
    uint8_t hash[32];
    dsdn_tag_init(&sha, "dsdn/each/scope/1");
    dsdn_sha256_update(&sha, &plan->bucket, sizeof plan->bucket);
    dsdn_sha256_update(&sha, plan->prefix, strlen(plan->prefix) + 1);
    dsdn_sha256_update(&sha, output->folder, strlen(output->folder) + 1);
    dsdn_sha256_final(&sha, hash);
    memcpy(r.scope + 2, hash, SCOPE_LEN - 2);
    return r;
}

static struct dsdn_view record_key(const struct records *r, const char *name, uint8_t key[BUCKET_RAW_KEY_MAX])
{
    memcpy(key, r->scope, SCOPE_LEN);
    memcpy(key + SCOPE_LEN, name, strlen(name) + 1);
    return (struct dsdn_view){key, SCOPE_LEN + strlen(name)};
}

static const char *first_of(const struct bucket_entry *record)
{
    return (const char *)record->key.bytes + SCOPE_LEN;
}

/* A damaged record has an empty range, and no print. */
static const char *attribute_of(const struct bucket_entry *entry, const char *name)
{
    const char *value = bucket_entry_attribute(entry, name);
    return value ? value : "";
}

/* The first record that begins behind that name, for free(); NULL: none. */
static int record_after(const struct records *r, const char *name, struct bucket_entry **record,
                        struct dsdn_error *error)
{
    uint8_t bytes[BUCKET_RAW_KEY_MAX];
    struct dsdn_view key = record_key(r, name, bytes);
    *record = NULL;
    if (!r->output->bucket) return DSDN_OK;
    struct bucket_cursor *cursor = bucket_cursor_new(r->output->bucket);
    if (!cursor) return no_memory(error);
    key.len++; /* with its zero byte, it is the next key that there can be */
    bucket_cursor_seek(cursor, key);
    const int rc = run_output_next(r->output, cursor, (struct dsdn_view){r->scope, SCOPE_LEN}, record, error);
    bucket_cursor_free(cursor);
    return rc;
}

static int delete_key(struct run_output *output, struct dsdn_view key, struct dsdn_error *error)
{
    return run_output_change(output, &(struct bucket_entry){.key = key, .kind = BUCKET_DELETED}, error);
}

/* Counts, and may delete, the files that are still as the record's job wrote them. */
static int visit_files(struct run_output *output, const struct bucket_entry *record, bool deletes,
                       uint64_t *cnt, struct dsdn_error *error)
{
    char folder[BUCKET_RAW_KEY_MAX];
    const char *tag = attribute_of(record, RUN_OUTPUT_JOB);
    struct bucket_entry *entry;
    int rc;
    *cnt = 0;
    if (!*tag || snprintf(folder, sizeof folder, "%s%s/", output->folder, first_of(record)) > BUCKET_KEY_MAX)
        return DSDN_OK;
    struct bucket_cursor *cursor = bucket_cursor_new(output->bucket);
    if (!cursor) return no_memory(error);
    bucket_cursor_seek(cursor, bucket_key_of(folder));
    while (!(rc = run_output_next(output, cursor, bucket_key_of(folder), &entry, error)) && entry) {
        const bool is_its = strcmp(attribute_of(entry, RUN_OUTPUT_JOB), tag) == 0;
        *cnt += is_its;
        if (is_its && deletes) rc = delete_key(output, entry->key, error);
        free(entry);
        if (rc) break;
    }
    bucket_cursor_free(cursor);
    return rc;
}

/* ---- inputs ---- */

struct walk {
    const struct each_plan *plan;
    struct records records;
    struct bucket *bucket;
    struct bucket_cursor *cursor;
    struct bucket_entry *input;  /* the current one; NULL: the end */
    struct bucket_entry *record; /* the first that does not begin before it; NULL: none */
    uint64_t seen;
};

static const char *name_of(const struct walk *w)
{
    return (const char *)w->input->key.bytes + strlen(w->plan->prefix);
}

static int next_input(struct walk *w, struct dsdn_error *error)
{
    struct run_output *output = w->records.output;
    int rc;
    do {
        free(w->input);
        w->input = NULL;
        rc = ++w->seen % TURN_INPUTS ? DSDN_OK : client_space_turn(output->space, error);
        if (!rc) rc = run_output_next(output, w->cursor, bucket_key_of(w->plan->prefix), &w->input, error);
    } while (!rc && w->input && !client_input_is_file(w->plan->prefix, w->input));
    return rc;
}

/* To the input of that name, or the one behind it. */
static int seek_input(struct walk *w, const char *name, bool behind, struct dsdn_error *error)
{
    char key[BUCKET_RAW_KEY_MAX];
    const int len = snprintf(key, sizeof key, "%s%s", w->plan->prefix, name);
    bucket_cursor_seek(w->cursor, (struct dsdn_view){(const uint8_t *)key, (size_t)len + behind});
    return next_input(w, error);
}

static void begin_range(const struct walk *w, struct each_range *job, struct dsdn_sha256 *sha)
{
    *job = (struct each_range){0};
    (void)snprintf(job->first, sizeof job->first, "%s", name_of(w));
    dsdn_tag_init(sha, "dsdn/each/job/1");
    dsdn_sha256_update(sha, w->plan->identity, sizeof w->plan->identity);
}

/* Upkeep moves an entry's bytes, and keeps all that is hashed here. */
static int take_input(struct walk *w, struct each_range *job, struct dsdn_sha256 *sha,
                      struct dsdn_error *error)
{
    const struct bucket_entry *e = w->input;
    uint8_t numbers[24];
    dsdn_store64(numbers, e->version.origin);
    dsdn_store64(numbers + 8, e->version.serial);
    dsdn_store64(numbers + 16, e->size);
    dsdn_sha256_update(sha, name_of(w), strlen(name_of(w)) + 1);
    dsdn_sha256_update(sha, numbers, sizeof numbers);
    dsdn_sha256_update(sha, e->md5, sizeof e->md5);
    (void)snprintf(job->last, sizeof job->last, "%s", name_of(w));
    job->inputs++;
    job->bytes += e->size;
    return next_input(w, error);
}

/* ---- jobs ---- */

/* A record that another one overlaps is left from a command that did not get to replace it. */
static int judge(struct walk *w, const struct bucket_entry *record, struct each_range *job,
                 struct dsdn_error *error)
{
    const char *last = attribute_of(record, RECORD_LAST);
    struct dsdn_sha256 sha;
    char tag[TAG_CAP];
    uint64_t files = 0;
    int rc = DSDN_OK;
    begin_range(w, job, &sha);
    if (w->record && strcmp(first_of(w->record), last) <= 0) return DSDN_OK;
    while (!rc && w->input && strcmp(name_of(w), last) <= 0) rc = take_input(w, job, &sha, error);
    dsdn_sha256_final(&sha, job->print);
    dsdn_hex_encode(job->print, TAG_BYTES, tag);
    const bool matches = !rc && job->inputs && strcmp(attribute_of(record, RUN_OUTPUT_JOB), tag) == 0;
    if (matches) rc = visit_files(w->records.output, record, false, &files, error);
    job->is_finished = matches && !rc && files == strtoull(attribute_of(record, RECORD_FILES), NULL, 10);
    return rc || job->is_finished ? rc : seek_input(w, job->first, false, error);
}

/* If a finished job begins at the current input, it is described and passed. */
static int pass_finished(struct walk *w, struct each_range *job, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    job->is_finished = false;
    while (!rc && !job->is_finished && w->record && strcmp(first_of(w->record), name_of(w)) <= 0) {
        struct bucket_entry *record = w->record;
        rc = record_after(&w->records, first_of(record), &w->record, error);
        if (!rc && strcmp(first_of(record), name_of(w)) == 0) rc = judge(w, record, job, error);
        free(record);
    }
    return rc;
}

static int walk_jobs(struct walk *w, const char *after,
                     bool (*each)(void *self, const struct each_range *job), void *self,
                     struct dsdn_error *error)
{
    struct each_range missing = {0}, finished;
    char before[EACH_NAME_CAP];
    struct dsdn_sha256 sha;
    int rc = DSDN_OK;
    (void)snprintf(before, sizeof before, "%s", after);
    while (w->input && !(rc = pass_finished(w, &finished, error))) {
        if (!finished.is_finished && !missing.inputs) {
            begin_range(w, &missing, &sha);
            memcpy(missing.before, before, sizeof before);
        }
        if (!finished.is_finished && (rc = take_input(w, &missing, &sha, error))) break;
        if (missing.inputs && (finished.is_finished || !w->input || missing.inputs == w->plan->group)) {
            dsdn_sha256_final(&sha, missing.print);
            if (!each(self, &missing)) break;
            memcpy(before, missing.last, sizeof before);
            missing.inputs = 0;
        }
        if (!finished.is_finished) continue;
        memcpy(finished.before, before, sizeof before);
        if (!each(self, &finished)) break;
        memcpy(before, finished.last, sizeof before);
    }
    return rc;
}

int each_plan_walk(const struct each_plan *plan, struct run_output *output, const char *after,
                   bool (*each)(void *self, const struct each_range *job), void *self,
                   struct dsdn_error *error)
{
    struct walk w = {.plan = plan, .records = records_of(plan, output)};
    int rc;
    CLIENT_SPACE_AWAIT(rc, output->space, error,
                       space_visit(output->space->space, &plan->bucket, plan->root, &w.bucket, error));
    if (rc) return rc;
    w.cursor = bucket_cursor_new(w.bucket);
    rc = w.cursor ? seek_input(&w, after, true, error) : no_memory(error);
    if (!rc) rc = record_after(&w.records, after, &w.record, error);
    if (!rc) rc = walk_jobs(&w, after, each, self, error);
    free(w.input);
    free(w.record);
    bucket_cursor_free(w.cursor);
    bucket_release(w.bucket);
    return rc;
}

/* ---- finishing ---- */

/* A record that begins before the job does so at an input that has been deleted.  If all its inputs have
 * been, its output stays. */
static int delete_overlapped(const struct records *r, const struct each_range *job, struct dsdn_error *error)
{
    struct bucket_entry *record;
    uint64_t files;
    int rc = record_after(r, job->before, &record, error);
    while (!rc && record && strcmp(first_of(record), job->last) <= 0) {
        struct bucket_entry *next = NULL;
        if (strcmp(attribute_of(record, RECORD_LAST), job->first) >= 0) {
            rc = visit_files(r->output, record, true, &files, error);
            if (!rc) rc = delete_key(r->output, record->key, error);
        }
        if (!rc) rc = record_after(r, first_of(record), &next, error);
        free(record);
        record = next;
    }
    free(record);
    return rc;
}

int each_plan_check_result(const struct run_output *output, const struct each_range *job,
                           const struct dsdn_result *result, struct dsdn_error *error)
{
    char subfolder[EACH_NAME_CAP + 1];
    (void)snprintf(subfolder, sizeof subfolder, "%s/", job->first);
    return run_output_check(output, subfolder, result, error);
}

int each_plan_finish(const struct each_plan *plan, struct run_output *output, const struct each_range *job,
                     const struct dsdn_result *result, struct dsdn_error *error)
{
    const struct records records = records_of(plan, output);
    const uint64_t files_before = output->files;
    char subfolder[EACH_NAME_CAP + 1], tag[TAG_CAP], files[24];
    uint8_t key[BUCKET_RAW_KEY_MAX];
    (void)snprintf(subfolder, sizeof subfolder, "%s/", job->first);
    dsdn_hex_encode(job->print, TAG_BYTES, tag);
    int rc = delete_overlapped(&records, job, error);
    if (!rc) rc = run_output_add(output, subfolder, result, tag, error);
    (void)snprintf(files, sizeof files, "%" PRIu64, output->files - files_before);
    const struct bucket_attribute attributes[] = {
        {RECORD_FILES, files}, {RUN_OUTPUT_JOB, tag}, {RECORD_LAST, job->last}};
    const struct bucket_entry record = {.key = record_key(&records, job->first, key),
                                        .kind = BUCKET_OBJECT,
                                        .attribute_cnt = sizeof attributes / sizeof *attributes,
                                        .attributes = attributes};
    if (!rc) rc = run_output_change(output, &record, error);
    return rc ? rc : run_output_write(output, error);
}
