/* run.c: stores the paths of a backup, and takes its snapshot.
 *
 * A snapshot also holds what earlier runs have stored.  Their results stay in the record, and count only
 * while nothing but a backup has changed their entries: digests are compared before a run, and renewed after
 * it. */
#include "client/backup/run.h"

#include "client/backup/scan.h"
#include "client/backup/patterns.h"
#include "client/backup/snapshots.h"
#include "client/backup/spares.h"
#include "client/backup/stock.h"
#include "client/folders/backup.h"
#include "client/folders/ownership.h"
#include "sinks/buckets/loss.h"
#include "sinks/buckets/seal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { GAP_BYTES_MAX = 1 << 20 /* of the names and reasons in a record; further gaps are only counted */ };

struct running {
    struct backup_job *job;
    struct folder_bucket bucket; /* the job's, with the name of the spare if it uses one */
    struct backup_result result; /* of the path that is being stored */
    size_t gap_bytes;
    struct word_list real_paths;
    struct restic restic;
};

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

/* All results of restic have the digest of the whole repository. */
static int digest_of(const struct backup_job *j, size_t at, uint64_t *digest, struct dsdn_error *error)
{
    if (j->run.restic && at) return DSDN_OK;
    return backup_digest(j->f, j->top, j->run.restic ? "/" : j->record.results[at].path, digest, error);
}

/* Packs that a killed run has left in the spool are published first, or they would seem lost. */
static int take_stock(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    uint64_t digest = 0;
    int rc = backup_mend_index(j->f, j->top, error);
    if (!rc) rc = folder_finish(j->f, error);
    if (!rc && j->run.lock_s) rc = forgo_lost_locks(j, error);
    if (!rc) rc = backup_each_lost(j->f, j->top, remove_lost, j, error);
    for (size_t i = 0; i < j->record.result_cnt && !rc; i++) {
        struct backup_result *result = &j->record.results[i];
        if (!j->run.restic && backup_paths_cover(&j->run.paths, result->path)) continue;
        rc = digest_of(j, i, &digest, error);
        result->altered |= digest != result->digest;
        r->restic.is_intact = digest == result->digest;
    }
    return rc;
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

static bool touches(const struct word_list *paths, const char *path)
{
    for (size_t i = 0; i < paths->cnt; i++)
        if (folder_path_within(path, paths->items[i]) || folder_path_within(paths->items[i], path))
            return true;
    return false;
}

static int store_scanned(struct running *r, struct backup_scan *scan, struct dsdn_error *error)
{
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = backup_scan_path(scan, error);
    if (!rc) rc = backup_guard(scan, error);
    if (!rc) rc = backup_name_omissions(scan, error);
    if (!rc && scan->tree.is_file) rc = backup_remove_replaced(r->job, scan->result, error);
    if (rc) return rc;
    rc = scan->restic ? restic_back_up(scan, error)
                      : folder_back_up(scan->f, &scan->tree, &scan->items, &r->bucket, error);
    if (!rc) backup_guard_after(scan);
    return rc;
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
    return rc || !scan->restic ? rc : restic_keep_last_copy(scan->record, result->path, result, error);
}

/* A night, and a quiet backup that another scheduler runs, report only what is new. */
static bool repeats_warnings(const struct backup_job *j)
{
    const struct folder_options *o = &j->f->options;
    return o->dry_run || j->kind == BACKUP_EDIT || (j->kind == BACKUP_ONCE && !o->quiet);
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
    if (rc)
        rc = keep_last_copy(&scan, rc, error);
    else if (!j->run.restic)
        rc = folder_finish(j->f, error);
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

static int store_paths(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    bool serves = j->run.restic && !j->f->options.dry_run;
    add_real_paths(&r->real_paths, &j->run.paths);
    add_real_paths(&r->real_paths, &j->record.plan.paths);
    int rc = serves ? restic_begin(&r->restic, &r->bucket, &j->record, error) : DSDN_OK;
    for (size_t i = 0; i < j->run.paths.cnt && !rc; i++) rc = store_path(r, j->run.paths.items[i], error);
    if (!rc) rc = backup_remove_dropped(j, error);
    if (!rc && serves) rc = restic_forget(&r->restic, &j->record, &j->run, &j->dropped, error);
    word_list_free(&r->real_paths);
    restic_close(&r->restic);
    backup_result_free(&r->result);
    return rc || !serves ? rc : folder_finish(j->f, error);
}

/* ---- the record ---- */

static bool is_recent(const struct backup_result *result, uint64_t now_ms)
{
    return result->time_ms + BACKUP_OVERDUE_MS >= now_ms;
}

/* Such as that of a mistyped path, or of one that was removed from the bucket. */
static bool is_obsolete(const struct backup_job *j, const struct backup_result *result, uint64_t now_ms)
{
    if (touches(&j->record.plan.paths, result->path) || backup_paths_cover(&j->run.paths, result->path))
        return false;
    if (j->record.result_cnt > BACKUP_RESULTS_MAX) return true;
    if (j->run.restic) return !result->tree && !result->kept.cnt && !is_recent(result, now_ms);
    return result->altered || (!result->digest && !is_recent(result, now_ms));
}

static int update_results(struct backup_job *j, uint64_t now_ms, struct dsdn_error *error)
{
    struct backup_record *record = &j->record;
    uint64_t digest = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; i < record->result_cnt && !rc;) {
        struct backup_result *result = &record->results[i];
        if (is_obsolete(j, result, now_ms)) {
            backup_record_remove(record, i);
            continue;
        }
        rc = digest_of(j, i++, &digest, error);
        result->digest = digest;
        if (backup_paths_cover(&j->run.paths, result->path)) result->time_ms = now_ms;
    }
    return rc;
}

/* Without a plan, all that was tried lately is wanted. */
static const char *find_lacking(const struct backup_record *record, uint64_t now_ms)
{
    const struct word_list *planned = &record->plan.paths;
    for (size_t i = 0; i < planned->cnt; i++)
        if (backup_record_fault(record, planned->items[i])) return planned->items[i];
    for (size_t i = 0; !planned->cnt && i < record->result_cnt; i++)
        if (record->results[i].gap_cnt && is_recent(&record->results[i], now_ms))
            return record->results[i].path;
    return NULL;
}

static int write_record(struct backup_job *j, struct dsdn_error *error)
{
    struct backup_record *record = &j->record;
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    uint64_t now_ms = j->now_ms(j->self);
    int rc = update_results(j, now_ms, error);
    j->lacking = find_lacking(record, now_ms);
    const struct backup_label label = {j->run.keep_ms, !j->lacking && !folder_check_complete(j->f, NULL)};
    if (!rc) rc = backup_name_choose(j->f, j->top->bucket, now_ms, label, name, error);
    if (rc) return rc;
    for (size_t i = 0; i < j->run.paths.cnt; i++) assert(backup_record_find(record, j->run.paths.items[i]));
    free(record->home);
    record->home = realpath(j->f->home, NULL);
    free(record->snapshot);
    record->snapshot = strdup(name);
    record->expects_lock = j->run.lock_s || (record->expects_lock && !j->request->no_lock);
    if (!record->snapshot) return backup_no_memory(error);
    rc = j->f->host.fund(j->f->host.self, 0, 1, bucket_settings(j->top->bucket), error);
    return rc ? rc : backup_record_write(j->f, j->top->bucket, record, error);
}

/* ---- the snapshot ---- */

static int create_snapshot(const struct backup_job *j, struct dsdn_error *error)
{
    int rc;
    if (j->run.lock_s) return j->lock(j->self, j->record.snapshot, j->run.lock_s, error);
    FOLDER_AWAIT(rc, j->f, error, bucket_snapshot_create(j->top->bucket, j->record.snapshot, NULL, error));
    return rc ? rc : folder_finish(j->f, error);
}

static int take_snapshot(struct backup_job *j, struct dsdn_error *error)
{
    int rc = write_record(j, error);
    if (!rc) rc = create_snapshot(j, error);
    if (!rc) (void)snprintf(j->snapshot, sizeof j->snapshot, "%s", j->record.snapshot);
    if (!rc) return DSDN_OK;
    const struct dsdn_error why = *error;
    return dsdn_fail(error, rc, "the files are stored, but %s%s: %s",
                     j->run.lock_s ? "not locked" : "have no snapshot",
                     j->kind == BACKUP_EDIT ? ", and the schedule was not set" : "", why.message);
}

/* A night saves only patterns that have changed, into the plan as it is by now. */
static int save_plan(const struct backup_job *j, struct dsdn_error *error)
{
    struct backup_home now = {.dir = j->home->dir, .bucket = j->home->bucket, .space = j->home->space};
    backup_home_forget_stopped(j->home);
    if (j->kind == BACKUP_EDIT) return backup_home_save(j->home, &j->run, error);
    if (j->kind == BACKUP_ONCE || !backup_plan_excludes_more(&j->run, &j->home->plan)) return DSDN_OK;
    int rc = backup_home_load(&now, error);
    if (!rc && now.plan.list_file && !backup_plan_read_list(&now.plan, NULL))
        rc = backup_home_save(&now, &now.plan, error);
    backup_home_free(&now);
    return rc;
}

int backup_run(struct backup_job *j, struct dsdn_error *error)
{
    struct running r = {
        .job = j, .bucket = *j->bucket, .restic = {.host = j->restic, .f = j->f, .top = j->top}};
    char address[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX];
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s", j->top->name);
    memcpy(r.bucket.settings.name, j->top->name, sizeof r.bucket.settings.name);
    int rc = folder_check_writable(j->f, j->top, error);
    if (!rc && j->top->bucket && !j->f->options.dry_run) rc = take_stock(&r, error);
    if (!rc) rc = store_paths(&r, error);
    if (!rc && !j->top->bucket) rc = folder_resolve(j->f, address, FOLDER_NEW, j->top, error);
    if (rc || !j->top->bucket || j->f->options.dry_run) return rc;
    rc = take_snapshot(j, error);
    if (!rc) rc = save_plan(j, error);
    if (j->dropped.cnt) return rc; /* the user has only now been told when their last copies end */
    return rc ? rc : backup_delete_expired(j->f, j->top->bucket, &j->expired, error);
}
