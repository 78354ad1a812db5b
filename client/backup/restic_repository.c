/* restic_repository.c: makes a bucket a sound repository, whatever has happened to it since the last backup.
 *
 * restic trusts its index, and would not store again what a lost or overwritten pack had.  So after any such
 * change, the files that no backup vouches for are verified, and the index is built anew. */
#include "client/backup/restic.h"

#include "client/backup/stock.h"
#include "client/folders/private.h"
#include "log/hash.h"

#include <stdio.h>
#include <stdlib.h>

enum { FILE_MAX = 1 << 30 /* far more than restic writes */ };

struct inspection {
    struct restic *restic;
    uint64_t generation; /* of the record */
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

/* A lock is of a restic that was killed, since the bucket has one writer at a time. */
static int inspect_file(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                        struct dsdn_error *error)
{
    struct inspection *x = self;
    bool is_sound = !is_in(file->name, "locks/"), is_new = entry->version.generation > x->generation;
    int rc =
        is_new && is_named_by_hash(file->name) ? verify_file(x->restic, file, &is_sound, error) : DSDN_OK;
    if (rc || !is_sound) return rc ? rc : remove_file(x->restic, file, entry, error);
    x->has_config |= strcmp(file->name, "config") == 0;
    x->has_key |= is_in(file->name, "keys/");
    return DSDN_OK;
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
    int rc = backup_record_write(r->f, r->top->bucket, record, error);
    if (!rc) rc = folder_list(r->f, r->top, true, remove_file, r, error);
    return rc ? rc : restic_run(r, "/", (const char *[]){"init", NULL}, error);
}

/* The command has another name since restic 0.16. */
static int rebuild_index(struct restic *r, struct dsdn_error *error)
{
    bool is_new = !restic_run(r, "/", (const char *[]){"repair", "index", "--help", NULL}, error);
    if (r->f->stopped) return error->code;
    return restic_run(
        r, "/", is_new ? (const char *[]){"repair", "index", NULL} : (const char *[]){"rebuild-index", NULL},
        error);
}

int restic_begin(struct restic *r, const struct folder_bucket *bucket, struct backup_record *record,
                 struct dsdn_error *error)
{
    struct inspection x = {.restic = r, .generation = record->generation};
    r->f->sending = true;
    int rc = folder_prepare_bucket(r->f, r->top, bucket, NULL, 0, 1, error);
    r->top->exists = !rc;
    if (!rc) rc = restic_open(r, true, error);
    if (!rc) rc = folder_list(r->f, r->top, true, inspect_file, &x, error);
    if (rc) return rc;
    if (!x.has_config || !x.has_key) return start_anew(r, record, error);
    return r->is_intact ? DSDN_OK : rebuild_index(r, error);
}
