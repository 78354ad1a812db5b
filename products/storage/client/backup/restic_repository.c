/* restic_repository.c: makes a bucket a sound repository, whatever has happened to it since the last backup.
 *
 * restic trusts its index, and would not store again what a lost or overwritten pack had.  So after any such
 * change, the files that no backup vouches for are verified, and the index is built anew.
 *
 * A killed run, or one on another machine, only adds packs and snapshots.  So the record has a second digest,
 * of those that it has seen, and its results count as long as these are still there. */
#include "products/storage/client/backup/restic.h"

#include "products/storage/client/backup/overlap.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/private.h"
#include "client/program_json.h"
#include "log/hash.h"
#include "products/storage/buckets/takeover.h"

#include <stdio.h>
#include <stdlib.h>

enum { FILE_MAX = 1 << 30 /* far more than restic writes */ };

struct inspection {
    struct restic *restic;
    const struct backup_record *record;
    bool has_config, has_key;
};

int restic_check_empty(struct folders *f, const struct folder_place *top, struct dsdn_error *error)
{
    uint64_t digest = 0;
    int rc = top->bucket ? backup_digest(f, top, "/", &digest, error) : DSDN_OK;
    if (rc || !digest) return rc;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "bucket %s has other files, and restic needs one of its own; name a new one, as in dsdn://%s-restic",
        top->name, top->name);
}

static bool is_in(const char *name, const char *folder)
{
    return strncmp(name, folder, strlen(folder)) == 0;
}

/* These files are named by their SHA-256. */
static bool is_named_by_hash(const char *name)
{
    return is_in(name, "data/") || is_in(name, "index/") || is_in(name, "snapshots/") || is_in(name, "keys/");
}

/* ---- digests ---- */

struct summing {
    const char **skipped; /* sorted */
    size_t skipped_cnt;
    uint64_t generation;
    uint64_t all, packs; /* the second is of the packs and snapshots up to that generation */
};

static int compare_names(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static int add_to_sums(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                       struct dsdn_error *error)
{
    struct summing *x = self;
    (void)error;
    if (x->skipped_cnt && bsearch((const void *)&file->name, (const void *)x->skipped, x->skipped_cnt,
                                  sizeof *x->skipped, compare_names))
        return DSDN_OK;
    const uint64_t digest = backup_entry_digest(entry);
    x->all += digest;
    if (entry->version.generation <= x->generation &&
        (is_in(file->name, "data/") || is_in(file->name, "snapshots/")))
        x->packs += digest;
    return DSDN_OK;
}

static void alter_results(struct backup_record *record)
{
    for (size_t i = 0; i < record->result_cnt; i++) record->results[i].altered = true;
}

int restic_take_stock(struct restic *r, struct backup_record *record, struct dsdn_error *error)
{
    struct summing x = {.generation = record->packs_generation};
    int rc = folder_list(r->f, r->top, true, add_to_sums, &x, error);
    if (rc || !record->result_cnt) return rc;
    r->is_intact = x.all == record->results->digest;
    if (!r->is_intact && (!record->packs_generation || x.packs != record->packs)) alter_results(record);
    return DSDN_OK;
}

int restic_describe(const struct restic *r, struct backup_record *record, struct dsdn_error *error)
{
    struct summing x = {.skipped = (const char **)calloc(r->deletions.cnt + 1, sizeof *x.skipped),
                        .skipped_cnt = r->deletions.cnt,
                        .generation = backup_head_generation(r->f, r->top)};
    if (!x.skipped) return backup_no_memory(error);
    for (size_t i = 0; i < x.skipped_cnt; i++) x.skipped[i] = r->deletions.items[i];
    qsort((void *)x.skipped, x.skipped_cnt, sizeof *x.skipped, compare_names);
    int rc = folder_list(r->f, r->top, true, add_to_sums, &x, error);
    free((void *)x.skipped);
    for (size_t i = 0; i < record->result_cnt; i++) record->results[i].digest = x.all;
    record->packs = x.packs;
    record->packs_generation = r->has_failed_to_forget ? 0 : x.generation;
    return rc;
}

/* ---- the index ---- */

static int check_pack(const struct restic *r, const char *id, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    char key[80];
    int rc;
    if (!id || strlen(id) != 64)
        return dsdn_fail(error, DSDN_E_MALFORMED, "an index of restic has a pack without an ID");
    (void)snprintf(key, sizeof key, "data/%.2s/%s", id, id);
    FOLDER_AWAIT(rc, r->f, error, bucket_get(r->top->bucket, bucket_key_of(key), &entry, error));
    if (!rc) free(entry);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "the index of restic names the pack %.8s, which does not exist", id);
}

static int check_index_file(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                            struct dsdn_error *error)
{
    struct restic *r = self;
    json_t *index = NULL;
    (void)entry;
    int rc = restic_run(r, "/", (const char *[]){"cat", "--no-lock", "--", "index", file->name, NULL}, error);
    if (!rc) rc = program_json_read("an index of restic", r->output.bytes, r->output.len, &index, error);
    const json_t *packs = json_object_get(index, "packs");
    if (!rc && !packs) rc = dsdn_fail(error, DSDN_E_MALFORMED, "an index of restic has no list of packs");
    for (size_t i = 0; i < json_array_size(packs) && !rc; i++)
        rc = check_pack(r, json_string_value(json_object_get(json_array_get(packs, i), "id")), error);
    json_decref(index);
    return rc;
}

/* `restic check` would also fail for a snapshot that no backup needs any more. */
int restic_check_index(struct restic *r, struct dsdn_error *error)
{
    return backup_each_entry(r->f, r->top, "/index", check_index_file, r, error);
}

/* ---- files ---- */

static int verify_file(const struct restic *r, const struct folder_file *file, bool *is_sound,
                       struct dsdn_error *error)
{
    const struct folder_totals totals = r->f->totals;
    struct folder_place place = {.bucket = r->top->bucket, .exists = true};
    uint8_t *bytes, hash[32];
    char hex[65];
    size_t len;
    (void)snprintf(place.key, sizeof place.key, "%s", file->name);
    int rc = folder_get_bytes(r->f, &place, 0, FILE_MAX, &bytes, &len, error);
    r->f->totals = totals;
    if (rc) return rc;
    dsdn_sha256(bytes, len, hash);
    dsdn_hex_encode(hash, sizeof hash, hex);
    free(bytes);
    *is_sound = strcmp(basename(file->name), hex) == 0;
    if (!*is_sound)
        folder_warn(r->f, file->name, "somebody has changed this file of the repository; it is removed");
    return DSDN_OK;
}

static int remove_file(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                       struct dsdn_error *error)
{
    const struct restic *r = self;
    bool is_of_restic =
        is_named_by_hash(file->name) || is_in(file->name, "locks/") || strcmp(file->name, "config") == 0;
    return is_of_restic ? backup_remove_key(r->f, r->top->bucket, entry->key, error) : DSDN_OK;
}

/* A lock is of a restic that was killed, or of a run that overlap.h keeps from doing harm.  A snapshot of our
 * own that the record has not seen is of an attempt that has lost, and may refer to what the winner has
 * pruned.
 */
static int inspect_file(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                        struct dsdn_error *error)
{
    struct inspection *x = self;
    const uint64_t seen =
        x->record->packs_generation ? x->record->packs_generation : x->record->version.generation;
    bool is_new = entry->version.generation > seen;
    bool is_abandoned =
        is_new && is_in(file->name, "snapshots/") && bucket_is_own_write(x->restic->top->bucket, entry);
    bool is_sound = !is_in(file->name, "locks/") && !is_abandoned;
    int rc = is_sound && is_new && is_named_by_hash(file->name)
                 ? verify_file(x->restic, file, &is_sound, error)
                 : DSDN_OK;
    if (rc || !is_sound) return rc ? rc : remove_file(x->restic, file, entry, error);
    x->has_config |= strcmp(file->name, "config") == 0;
    x->has_key |= is_in(file->name, "keys/");
    return DSDN_OK;
}

static int remove_if_own(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                         struct dsdn_error *error)
{
    const struct restic *r = self;
    return bucket_is_own_write(r->top->bucket, entry) ? remove_file(self, file, entry, error) : DSDN_OK;
}

/* Of two configurations the first stays, and the other one's key would open nothing. */
static int create_repository(struct restic *r, struct dsdn_error *error)
{
    struct bucket_entry *config = NULL;
    int rc = restic_run(r, "/", (const char *[]){"init", NULL}, error);
    if (!rc) rc = backup_flush(r->f, error);
    if (!rc) rc = folder_entry(r->f, r->top, "config", &config, error);
    bool is_ours = config && bucket_is_own_write(r->top->bucket, config);
    free(config);
    if (rc || is_ours) return rc;
    rc = folder_list(r->f, r->top, true, remove_if_own, r, error);
    return rc ? rc : dsdn_fail(error, DSDN_E_EXISTS, "another machine has created the repository meanwhile");
}

/* Without its key or its configuration, the rest of a repository cannot be read.  Earlier snapshots keep it.
 */
static int start_anew(struct restic *r, struct backup_record *record, struct dsdn_error *error)
{
    if (record->result_cnt)
        folder_warn(r->f, r->top->name,
                    "the repository has lost its key or configuration, so a new one begins");
    for (size_t i = record->result_cnt; i--;) {
        struct backup_result *result = &record->results[i];
        free(result->tree);
        free(result->databases);
        result->tree = result->databases = NULL;
        word_list_free(&result->kept);
        result->altered = true; /* the guard still needs its mounts */
        if (!backup_paths_cover(&record->plan.paths, result->path)) backup_record_remove(record, i);
    }
    record->restic = true;
    int rc = backup_publish_record(r->f, r->top, record, NULL, error);
    if (!rc) rc = folder_list(r->f, r->top, true, remove_file, r, error);
    return rc ? rc : create_repository(r, error);
}

/* The command has another name since restic 0.16.  A run that has lost may leave an index of packs that the
 * winner has pruned, which is no news while the record still has all its packs. */
static int rebuild_index(struct restic *r, const struct backup_record *record, struct dsdn_error *error)
{
    bool is_new = !restic_run(r, "/", (const char *[]){"repair", "index", "--help", NULL}, error);
    if (r->f->stopped) return error->code;
    if (!record->result_cnt || !record->results->altered) r->routine = "removing not found pack file";
    int rc = restic_run(
        r, "/", is_new ? (const char *[]){"repair", "index", NULL} : (const char *[]){"rebuild-index", NULL},
        error);
    r->routine = NULL;
    return rc;
}

/* Two runs of release 0.4.0 could leave a repository that lacks packs, with a digest that says nothing of it.
 */
static int examine(struct restic *r, struct backup_record *record, struct dsdn_error *error)
{
    int rc = restic_check_index(r, error);
    if (!rc || r->f->stopped) return rc;
    folder_warn(r->f, r->top->name, "%s; the index is built anew, and all files are read", error->message);
    alter_results(record);
    r->is_intact = false;
    r->was_damaged = true;
    return DSDN_OK;
}

int restic_begin(struct restic *r, const struct folder_bucket *bucket, struct backup_record *record,
                 struct dsdn_error *error)
{
    struct inspection x = {.restic = r, .record = record};
    r->f->sending = true;
    int rc = folder_prepare_bucket(r->f, r->top, bucket, NULL, 0, 1, error);
    r->top->exists = !rc;
    if (!rc) rc = restic_open(r, true, error);
    if (!rc) rc = folder_list(r->f, r->top, true, inspect_file, &x, error);
    if (rc) return rc;
    if (!x.has_config || !x.has_key) return start_anew(r, record, error);
    if (r->is_intact && !record->packs_generation) rc = examine(r, record, error);
    return rc || r->is_intact ? rc : rebuild_index(r, record, error);
}
