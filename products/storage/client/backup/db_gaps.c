/* db_gaps.c: makes a gap of each database that a server may write while it is copied.
 *
 * Files are read one after another, so such a copy mixes states, and may even start without an error.  If a
 * server is seen (db_server.h), its folder is not read, and keeps its last copy.  Any other such folder is
 * compared with the scan afterwards: if nothing in it has changed, the copy is one state, as after a crash.
 *
 * A mixed copy replaces the whole one at the head of the bucket, and so may a run that is killed.  So the
 * result names the last snapshot from before the gap, which does not expire while the gap lasts. */
#include "products/storage/client/backup/scan.h"

#include "products/storage/client/backup/db_server.h"
#include "products/storage/client/folders/backup.h"
#include "log/array.h"

#include <stdio.h>
#include <stdlib.h>

enum { REASON_CAP = 280 };

struct watched_database {
    const struct db_server *server;
    char folder[FOLDER_KEY_CAP]; /* as an item is named; "": the path itself */
    struct folder_items scanned; /* the folder and its content */
};

/* ---- the last whole copy ---- */

/* NULL: the folder is no gap of that result. */
static const char *snapshot_before_gap(const struct backup_result *result, const char *folder)
{
    for (size_t i = 0; result && i + 1 < result->db_gaps.cnt; i += 2)
        if (strcmp(result->db_gaps.items[i], folder) == 0) return result->db_gaps.items[i + 1];
    return NULL;
}

static void keep_last_snapshot(const struct backup_scan *s, const char *folder)
{
    const struct backup_result *last = backup_record_find(s->record, folder);
    const char *snapshot = snapshot_before_gap(last, folder);
    if (!snapshot) snapshot = last && s->record->snapshot ? s->record->snapshot : "";
    word_list_extend(&s->result->db_gaps, (const char *[]){folder, snapshot, NULL});
    if (*snapshot)
        folder_warn(s->f, folder, "%s, the last snapshot before this gap, does not expire meanwhile",
                    snapshot);
}

void backup_inherit_db_gaps(const struct backup_scan *s, bool has_path_failed)
{
    for (size_t i = 0; i + 1 < s->earlier->db_gaps.cnt; i += 2) {
        char *const *gap = s->earlier->db_gaps.items + i;
        if ((has_path_failed || backup_paths_cover(&s->held, *gap)) && !snapshot_before_gap(s->result, *gap))
            word_list_extend(&s->result->db_gaps, (const char *[]){gap[0], gap[1], NULL});
    }
}

static const char *explain(const struct watched_database *d, const char *what, char reason[REASON_CAP])
{
    (void)snprintf(
        reason, REASON_CAP,
        "%s %s; back up a dump instead: run `%s` before each backup, and leave this folder out with %s",
        d->server->name, what, d->server->dump, *d->folder ? "--exclude" : "--drop");
    return reason;
}

/* ---- before the copy ---- */

static bool is_watched(const struct backup_scan *s, const char *name, size_t folder_len)
{
    for (size_t i = s->database_cnt; i--;)
        if (strlen(s->databases[i].folder) == folder_len &&
            !strncmp(s->databases[i].folder, name, folder_len))
            return true;
    return false;
}

static int find_databases(struct backup_scan *s, struct dsdn_error *error)
{
    for (size_t i = 0; i < s->items.cnt; i++) {
        const struct folder_file *file = &s->items.items[i].file;
        size_t len;
        struct watched_database d = {.server =
                                         S_ISREG(file->mode) ? db_server_of_file(file->name, &len) : NULL};
        if (!d.server || is_watched(s, file->name, len)) continue;
        (void)snprintf(d.folder, sizeof d.folder, "%.*s", (int)len, file->name);
        if (!ARRAY_ADD(s->databases, s->database_cnt, s->database_cap, d)) return backup_no_memory(error);
    }
    return DSDN_OK;
}

/* The engine takes the scan's own list over.  That has no item for the path itself. */
static int watch(const struct backup_scan *s, struct watched_database *d, struct dsdn_error *error)
{
    const struct folder_items content = folder_items_below(&s->items, d->folder);
    int rc = *d->folder
                 ? DSDN_OK
                 : folder_items_add(&d->scanned,
                                    (struct folder_item){.file = folder_file_of_stat("", &s->opened)}, error);
    for (size_t i = 0; i < content.cnt && !rc; i++)
        rc = folder_items_add(&d->scanned, content.items[i], error);
    return rc;
}

static int hold_database(struct backup_scan *s, const struct watched_database *d, const char *path,
                         struct dsdn_error *error)
{
    char reason[REASON_CAP], folder[FOLDER_KEY_CAP], mount[BACKUP_PATH_CAP];
    explain(d, "is running here, so the folder is not copied, and earlier copies stay", reason);
    keep_last_snapshot(s, path);
    if (!*d->folder) return dsdn_fail(error, DSDN_E_USAGE, "%s", reason);
    folder_report(s->f, FOLDER_FAILED, path, reason, 0);
    const struct folder_items content = folder_items_below(&s->items, d->folder);
    for (const struct folder_item *item = content.items; item < content.items + content.cnt; item++)
        if (item->is_mount) /* so that a later night notices if it is gone */
            word_list_add(&s->result->mounts, "%s", backup_scan_absolute(s, item->file.name, mount));
    return backup_guard_hold(s, memcpy(folder, d->folder, sizeof folder), error);
}

int backup_guard_databases(struct backup_scan *s, struct dsdn_error *error)
{
    int rc = find_databases(s, error);
    for (size_t i = 0; i < s->database_cnt && !rc; i++) {
        struct watched_database *d = &s->databases[i];
        char path[BACKUP_PATH_CAP];
        if (backup_paths_cover(&s->held, backup_scan_absolute(s, d->folder, path))) continue;
        rc = db_server_uses(d->server, path) ? hold_database(s, d, path, error) : watch(s, d, error);
        if (!rc) rc = folder_turn(s->f, error);
    }
    backup_inherit_db_gaps(s, false);
    return rc;
}

/* ---- after it ---- */

/* A new or removed file changes its folder. */
static bool has_changed(const struct backup_scan *s, const struct folder_file *before)
{
    char path[BACKUP_PATH_CAP];
    struct stat st;
    if (backup_paths_cover(&s->held, backup_scan_absolute(s, before->name, path))) return false;
    if ((*before->name ? lstat : stat)(path, &st) != 0) return true;
    const struct folder_file now = folder_file_of_stat(before->name, &st);
    return now.ctime_hash != before->ctime_hash || now.size != before->size ||
           memcmp(&now.time, &before->time, sizeof now.time) != 0;
}

int backup_check_databases(const struct backup_scan *s, struct dsdn_error *error)
{
    char reason[REASON_CAP], path[BACKUP_PATH_CAP];
    int rc = DSDN_OK;
    for (size_t i = 0; i < s->database_cnt && !rc; i++) {
        const struct watched_database *d = &s->databases[i];
        bool is_mixed = false;
        for (size_t k = 0; k < d->scanned.cnt && !is_mixed && !rc; k++) {
            is_mixed = has_changed(s, &d->scanned.items[k].file);
            rc = folder_work(s->f, FOLDER_ITEM_WORK, error);
        }
        if (!is_mixed) continue;
        keep_last_snapshot(s, backup_scan_absolute(s, d->folder, path));
        folder_report(s->f, FOLDER_FAILED, path,
                      explain(d, "has changed this folder meanwhile, so its copy is inconsistent", reason),
                      0);
    }
    return rc || !s->result->db_gaps.failed ? rc : backup_no_memory(error);
}

void backup_free_databases(struct backup_scan *s)
{
    for (size_t i = 0; i < s->database_cnt; i++) folder_items_free(&s->databases[i].scanned);
    free(s->databases);
}
