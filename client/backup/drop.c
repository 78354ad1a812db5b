/* drop.c: takes dropped paths out of the bucket, or each later snapshot would pay for them again. */
#include "client/backup/run.h"

#include "client/backup/stock.h"
#include "client/folders/backup.h"
#include "client/folders/ownership.h"

#include <stdio.h>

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
    if (!j->dropped.cnt || j->run.restic || !j->top->bucket) return DSDN_OK;
    return folder_list(j->f, j->top, true, remove_entry, j, error);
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
