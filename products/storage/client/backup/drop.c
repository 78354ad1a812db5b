/* drop.c: takes dropped paths out of the bucket, or each later snapshot would pay for them again. */
#include "products/storage/client/backup/run.h"

#include "products/storage/client/backup/choice.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/ownership.h"
#include "roles/amount.h"
#include "products/storage/buckets/lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

/* ---- when the last copy ends ---- */

/* The first backup from then on deletes it.  0: no backup has made it. */
static uint64_t end_of(const struct bucket_snapshot *s)
{
    struct backup_label label;
    if (!backup_name_read(s->name, &label)) return 0;
    return MAX(dsdn_capped_add(s->commit.time_ms, label.keep_ms), s->locked_ms);
}

static int by_latest_end(const void *a, const void *b)
{
    const uint64_t x = end_of(a), y = end_of(b);
    return (x < y) - (x > y);
}

/* A snapshot with a long lock may be older than the path.  One of release 0.2.0 has no record. */
static int has_path(const struct backup_job *j, const struct bucket_snapshot *s, const char *path,
                    bool *has_it, struct dsdn_error *error)
{
    struct backup_night night = {.name = NULL};
    uint64_t digest = 0;
    int rc = backup_night_open(&(struct backup_choice){.f = j->f, .top = j->top}, s, NULL, &night, error);
    const struct backup_result *result = rc ? NULL : backup_record_find(&night.record, path);
    if (!rc && !night.record.restic) rc = backup_digest(j->f, &night.state, path, &digest, error);
    *has_it = !rc && (night.record.restic ? result && (result->tree || result->kept.cnt) : digest != 0);
    backup_night_close(&night);
    return rc;
}

/* `h` has the snapshots that end last first.  One that cannot be read holds no copy to rely on. */
static int tell_last_copy(const struct backup_job *j, const struct bucket_history *h, const char *path,
                          struct dsdn_error *error)
{
    char date[LOCK_DATE_CAP];
    for (const struct bucket_snapshot *s = h->snapshots; s < h->snapshots + h->snapshot_cnt && end_of(s);
         s++) {
        bool has_it;
        int rc = has_path(j, s, path, &has_it, error);
        if (rc && j->f->stopped) return rc;
        if (!has_it) continue;
        const uint64_t now_ms = j->now_ms(j->self);
        folder_warn(j->f, path,
                    "dropped, so new snapshots lack it; its last copy ends on %s%s, with the snapshot %s",
                    lock_date(MAX(end_of(s), now_ms), date),
                    end_of(s) > now_ms ? "" : " (at the next backup)", s->name);
        return DSDN_OK;
    }
    folder_warn(j->f, path, "dropped, and no snapshot of a backup is known to have a copy of it");
    return DSDN_OK;
}

/* Both the home's plan and the bucket's may have named a path. */
static bool is_repeated(const struct word_list *paths, size_t at)
{
    for (size_t i = 0; i < at; i++)
        if (strcmp(paths->items[i], paths->items[at]) == 0) return true;
    return false;
}

static int tell_last_copies(const struct backup_job *j, struct dsdn_error *error)
{
    struct bucket_history h = {0};
    int rc;
    FOLDER_AWAIT(rc, j->f, error, bucket_history_read(j->top->bucket, &h, error));
    if (!rc && h.snapshot_cnt) qsort(h.snapshots, h.snapshot_cnt, sizeof *h.snapshots, by_latest_end);
    for (size_t i = 0; i < j->dropped.cnt && !rc; i++) {
        const char *path = j->dropped.items[i];
        if (!is_repeated(&j->dropped, i) && !backup_record_find(&j->record, path))
            rc = tell_last_copy(j, &h, path, error);
    }
    bucket_history_free(&h);
    return rc;
}

/* ---- removing ---- */

/* By a path that is left, also as a folder above it. */
static bool is_needed(const struct backup_record *record, const char *path)
{
    for (size_t i = 0; i < record->result_cnt; i++)
        if (folder_path_within(path, record->results[i].path) ||
            folder_path_within(record->results[i].path, path))
            return true;
    return false;
}

/* An entry without an owner is not from a backup. */
static int remove_stored(const struct backup_job *j, const struct folder_file *file,
                         const struct bucket_entry *entry, struct dsdn_error *error)
{
    if (!bucket_entry_attribute(entry, FOLDER_OWNERSHIP)) return DSDN_OK;
    folder_report(j->f, FOLDER_DELETE, file->name, NULL, file->size);
    return j->f->options.dry_run ? DSDN_OK : backup_remove_key(j->f, j->top->bucket, entry->key, error);
}

static int remove_entry(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                        struct dsdn_error *error)
{
    const struct backup_job *j = self;
    char path[FOLDER_KEY_CAP + 1];
    (void)snprintf(path, sizeof path, "/%.*s", (int)strlen(file->name) - S_ISDIR(file->mode), file->name);
    if (!backup_paths_cover(&j->dropped, path) || is_needed(&j->record, path)) return DSDN_OK;
    return remove_stored(j, file, entry, error);
}

int backup_remove_dropped(struct backup_job *j, struct dsdn_error *error)
{
    struct backup_record *record = &j->record;
    for (size_t i = record->result_cnt; i--;) {
        const char *path = record->results[i].path;
        if (backup_paths_cover(&j->dropped, path) && !backup_paths_cover(&record->plan.paths, path))
            backup_record_remove(record, i);
    }
    if (!j->dropped.cnt || !j->top->bucket) return DSDN_OK;
    int rc = tell_last_copies(j, error);
    return rc || j->run.restic ? rc : folder_list(j->f, j->top, true, remove_entry, j, error);
}

/* ---- a folder that a file has replaced ---- */

struct replacing {
    const struct backup_job *job;
    struct backup_result *result;
};

static int remove_replaced(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                           struct dsdn_error *error)
{
    const struct replacing *x = self;
    const char *key = x->result->path + 1;
    const size_t len = strlen(key);
    if (strncmp(file->name, key, len) != 0 || file->name[len] != '/') return DSDN_OK;
    x->result->forced = true;
    return remove_stored(x->job, file, entry, error);
}

int backup_remove_replaced(const struct backup_job *j, struct backup_result *result, struct dsdn_error *error)
{
    if (!j->f->options.force || j->run.restic || !j->top->bucket) return DSDN_OK;
    return folder_list(j->f, j->top, true, remove_replaced, &(struct replacing){j, result}, error);
}
