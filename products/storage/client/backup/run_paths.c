/* run_paths.c: the part of a backup's attempt that repairs the bucket and stores the paths. */
#include "products/storage/client/backup/run_private.h"

#include "products/storage/client/backup/patterns.h"
#include "products/storage/client/backup/spares.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/ownership.h"
#include "products/storage/buckets/loss.h"
#include "products/storage/buckets/seal.h"

#include <stdio.h>
#include <stdlib.h>

enum { GAP_BYTES_MAX = 1 << 20 /* of the names and reasons in a record; further gaps are only counted */ };

/* ---- before the paths ---- */

/* No snapshot with a lost file can be locked.  Earlier snapshots keep its entry, in case the nodes return. */
static int remove_lost(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                       struct dsdn_error *error)
{
    const struct backup_job *j = self;
    char path[FOLDER_KEY_CAP + 1];
    if (!j->run.restic && !bucket_entry_attribute(entry, FOLDER_OWNERSHIP)) return DSDN_OK;
    (void)snprintf(path, sizeof path, "/%s", file->name);
    if (j->run.restic || backup_paths_cover(&j->run.paths, path))
        folder_warn(j->f, path, "the nodes have lost it; what this machine still has is stored again");
    else
        folder_report(j->f, FOLDER_FAILED, path, "the nodes have lost it, and this backup does not cover it",
                      0);
    return backup_remove_key(j->f, j->top->bucket, entry->key, error);
}

/* A killed run leaves its snapshot for the next to lock, which fails if some of it has been lost since. */
static int forgo_lost_locks(const struct backup_job *j, struct dsdn_error *error)
{
    struct bucket *bucket = j->top->bucket;
    struct bucket_history h = {0};
    int rc;
    FOLDER_AWAIT(rc, j->f, error, bucket_history_read(bucket, &h, error));
    for (size_t i = 0; i < h.snapshot_cnt && !rc; i++) {
        const struct bucket_snapshot *s = &h.snapshots[i];
        if (s->locked_ms <= h.now_ms || seal_holds_snapshot(bucket, s)) continue;
        rc = folder_turn(j->f, error); /* it fails if a row could not be fetched */
        if (!rc) rc = backup_check_commit(j->f, j->top, s->commit.root, error);
        if (j->f->stopped || (rc != DSDN_E_INCOMPLETE && rc != DSDN_E_IO)) continue;
        folder_warn(j->f, s->name, "this snapshot stays without its lock: %s", error->message);
        FOLDER_AWAIT(rc, j->f, error, bucket_snapshot_forgo_lock(bucket, s->name, error));
    }
    bucket_history_free(&h);
    return rc;
}

static int compare_digests(const struct backup_job *j, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t i = 0; i < j->record.result_cnt && !rc; i++) {
        struct backup_result *result = &j->record.results[i];
        uint64_t digest;
        if (backup_paths_cover(&j->run.paths, result->path)) continue;
        rc = backup_digest(j->f, j->top, result->path, &digest, error);
        result->altered |= digest != result->digest;
        result->digest = digest;
    }
    return rc;
}

/* Packs that a killed run has left in the spool are published first, or they would seem lost. */
int backup_take_stock(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    int rc = backup_mend_index(j->f, j->top, error);
    if (!rc) rc = backup_flush(j->f, error);
    r->generation = backup_head_generation(j->f, j->top);
    if (!rc && j->run.lock_s) rc = forgo_lost_locks(j, error);
    if (!rc) rc = backup_each_lost(j->f, j->top, remove_lost, j, error);
    if (rc) return rc;
    return j->run.restic ? restic_take_stock(&r->restic, &j->record, error) : compare_digests(j, error);
}

/* ---- one path ---- */

/* An event has a full path, a key, or a name below the path. */
static void note_gap(void *self, const char *name, const char *why)
{
    struct running *r = self;
    const char *path = r->result.path;
    size_t len = strlen(path + 1);
    bool is_key = !len || (strncmp(name, path + 1, len) == 0 && (!name[len] || name[len] == '/'));
    r->result.gap_cnt++;
    r->gap_bytes += len + strlen(name) + strlen(why);
    if (r->gap_bytes > GAP_BYTES_MAX) return;
    word_list_add(&r->result.gaps, "%s/%s", is_key || *name == '/' ? "" : path, name + (*name == '/'));
    word_list_add(&r->result.gaps, "%s", why);
}

static size_t count_gap_bytes(const struct backup_record *record, const char *replaced)
{
    size_t bytes = 0;
    for (size_t i = 0; i < record->result_cnt; i++) {
        const struct backup_result *result = &record->results[i];
        for (size_t k = 0; !folder_path_within(result->path, replaced) && k < result->gaps.cnt; k++)
            bytes += strlen(result->gaps.items[k]);
    }
    return bytes;
}

static int store_scanned(struct running *r, struct backup_scan *scan, struct dsdn_error *error)
{
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = backup_scan_path(scan, error);
    if (!rc) rc = backup_guard(scan, error);
    if (!rc) rc = backup_writer_claim(&r->writer, scan, error);
    if (!rc) rc = backup_name_omissions(scan, error);
    if (!rc && scan->tree.is_file) rc = backup_remove_replaced(r->job, scan->result, error);
    if (rc) return rc;
    rc = scan->restic ? restic_back_up(scan, error)
                      : folder_back_up(scan->f, &scan->tree, &scan->items, &r->bucket, error);
    if (rc) return rc;
    backup_guard_after(scan);
    backup_writer_settle(&r->writer, scan);
    return backup_check_databases(scan, error);
}

/* The failure becomes a gap, unless it would hit the other paths too. */
static int keep_last_copy(const struct backup_scan *scan, int rc, struct dsdn_error *error)
{
    struct backup_result *result = scan->result;
    if (scan->f->stopped || rc == DSDN_E_LOCKED || rc == DSDN_E_INTERRUPTED || rc == DSDN_E_NO_MEMORY)
        return rc;
    folder_report(scan->f, FOLDER_FAILED, *error->file ? error->file : result->path, error->message, 0);
    if (result->tree) return DSDN_OK;
    rc = backup_guard_keep_earlier(scan, error);
    if (!rc) rc = backup_writer_keep_earlier(scan, error);
    return rc || !scan->restic ? rc : restic_keep_last_copy(scan->record, result->path, result, error);
}

/* A night, and a quiet backup that another scheduler runs, report only what is new. */
static bool repeats_warnings(const struct backup_job *j)
{
    const struct folder_options *o = &j->f->options;
    return o->dry_run || j->kind == BACKUP_EDIT || (j->kind == BACKUP_ONCE && !o->quiet);
}

static int open_bucket(const struct running *r, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    char address[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX];
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s", j->top->name);
    const int rc = folder_resolve(j->f, address, FOLDER_NEW, j->top, error);
    return rc || j->top->bucket ? rc : folder_prepare_bucket(j->f, j->top, &r->bucket, NULL, 0, 1, error);
}

static int scan_and_store(struct running *r, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    struct backup_scan scan = {.f = j->f,
                               .top = j->top,
                               .restic = j->run.restic ? &r->restic : NULL,
                               .record = &j->record,
                               .result = &r->result,
                               .real_paths = &r->real_paths,
                               .repeats_warnings = repeats_warnings(j)};
    int rc = store_scanned(r, &scan, error);
    if (!rc && !j->run.restic)
        rc = backup_flush(j->f, error);
    else if (rc && (rc != DSDN_E_EXISTS || !has_company(r) || r->attempt >= ATTEMPTS_FOR_GAPS))
        rc = keep_last_copy(&scan, rc, error);
    /* A mistyped path makes no bucket, but the check must learn of a database. */
    if (!rc && r->result.db_gaps.cnt && !j->top->bucket && !j->f->options.dry_run) rc = open_bucket(r, error);
    backup_scan_free(&scan);
    return rc;
}

static int store_path(struct running *r, const char *path, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    struct backup_record *record = &j->record;
    r->result.path = strdup(path);
    if (!r->result.path) return backup_no_memory(error);
    r->result.patterns = backup_patterns_digest(&j->run);
    r->result.altered =
        touches(&record->plan.paths, path) && backup_plan_excludes_more(&j->run, &record->plan);
    r->gap_bytes = count_gap_bytes(record, path);
    j->f->witness = (struct folder_witness){.self = r, .failed = note_gap};
    int rc = scan_and_store(r, error);
    j->f->witness = (struct folder_witness){0};
    if (rc) return rc;
    for (size_t i = record->result_cnt; i--;)
        if (folder_path_within(record->results[i].path, path)) backup_record_remove(record, i);
    return backup_record_add(record, &r->result, error);
}

static void add_real_paths(struct word_list *to, const struct word_list *paths)
{
    char real[PATH_MAX];
    for (size_t i = 0; i < paths->cnt; i++)
        if (realpath(paths->items[i], real)) word_list_add(to, "%s", real);
}

/* restic would take the packs of a run that is still going on for unused ones. */
static int forget(struct running *r, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    if (has_company(r) || (r->attempt > 1 && !r->restic.is_intact)) return DSDN_OK;
    return restic_forget(&r->restic, &j->record, &j->run, &j->dropped, error);
}

int backup_store_paths(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    bool serves = j->run.restic && !j->f->options.dry_run;
    add_real_paths(&r->real_paths, &j->run.paths);
    add_real_paths(&r->real_paths, &j->record.plan.paths);
    int rc = serves ? restic_begin(&r->restic, &r->bucket, &j->record, error) : DSDN_OK;
    for (size_t i = 0; i < j->run.paths.cnt && !rc; i++) rc = store_path(r, j->run.paths.items[i], error);
    if (!rc) rc = backup_remove_dropped(j, error);
    if (!rc && serves) rc = forget(r, error);
    word_list_free(&r->real_paths);
    restic_close(&r->restic);
    backup_result_free(&r->result);
    return rc || !serves ? rc : backup_flush(j->f, error);
}
