/* run.c: has the paths of a backup stored, writes its record, and takes its snapshot.
 *
 * A snapshot also holds what earlier runs have stored.  Their results stay in the record, and count only
 * while nothing but a backup has changed their entries: digests are compared before a run, and renewed after
 * it.
 *
 * A run may take several attempts, if another machine gets in its way (overlap.h) or the nodes lose data
 * meanwhile.  A later attempt sends only what the earlier one has not. */
#include "products/storage/client/backup/run_private.h"

#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/stock.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- another machine's writes ---- */

/* Another machine's restic can only have added files, but they may include an index of packs that are gone.
 */
static int check_repository(const struct running *r, struct dsdn_error *error)
{
    struct restic reader = {.host = r->restic.host, .f = r->restic.f, .top = r->restic.top};
    int rc = restic_open(&reader, false, error);
    if (!rc) rc = restic_check_index(&reader, error);
    restic_close(&reader);
    return rc;
}

static int check_undisturbed(const struct running *r, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    int rc = DSDN_OK;
    if (j->run.restic) return check_repository(r, error);
    for (size_t i = 0; i < j->run.paths.cnt && !rc; i++) {
        const struct backup_result *result = backup_record_find(&j->record, j->run.paths.items[i]);
        rc = backup_check_undisturbed(j->f, j->top, result, r->generation, error);
    }
    return rc;
}

/* With restic, a gap may come from the other machine's lock. */
static int make_room(struct running *r, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    if (j->run.restic && j->f->totals.failed && r->attempt < ATTEMPTS_FOR_GAPS)
        return dsdn_fail(error, DSDN_E_EXISTS, "restic has failed while another machine used the repository");
    word_list_free(&r->restic.deletions);
    r->restic.has_failed_to_forget = false;
    int rc = check_undisturbed(r, error);
    if (!rc) rc = backup_remove_own_conflicts(j->f, j->top, error);
    if (!rc) j->f->old_conflicts = j->f->totals.conflicts; /* none of them was in our paths */
    return rc;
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

static int renew_digest(const struct running *r, struct backup_result *result, struct dsdn_error *error)
{
    const struct backup_job *j = r->job;
    const uint64_t before = result->digest;
    int rc = backup_digest(j->f, j->top, result->path, &result->digest, error);
    result->altered |= result->digest != before && !touches(&j->run.paths, result->path) && has_company(r);
    return rc;
}

static int update_results(const struct running *r, uint64_t now_ms, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    struct backup_record *record = &j->record;
    int rc = DSDN_OK;
    for (size_t i = 0; i < record->result_cnt && !rc;) {
        struct backup_result *result = &record->results[i];
        if (is_obsolete(j, result, now_ms)) {
            backup_record_remove(record, i);
            continue;
        }
        if (!j->run.restic) rc = renew_digest(r, result, error);
        if (backup_paths_cover(&j->run.paths, result->path)) result->time_ms = now_ms;
        i++;
    }
    backup_dispute_prune(record);
    return rc || !j->run.restic ? rc : restic_describe(&r->restic, record, error);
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

static int write_record(const struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    struct backup_record *record = &j->record;
    char name[BUCKET_SNAPSHOT_NAME_MAX + 1];
    uint64_t now_ms = j->now_ms(j->self);
    int rc = update_results(r, now_ms, error);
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
    return backup_publish_record(j->f, j->top, record, &r->restic.deletions, error);
}

/* ---- the snapshot ---- */

static int create_snapshot(const struct backup_job *j, struct dsdn_error *error)
{
    int rc;
    if (j->run.lock_s) return j->lock(j->self, j->record.snapshot, j->run.lock_s, error);
    FOLDER_AWAIT(rc, j->f, error, bucket_snapshot_create(j->top->bucket, j->record.snapshot, NULL, error));
    return rc ? rc : folder_finish(j->f, error);
}

static int take_snapshot(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    const uint64_t checked = backup_head_generation(j->f, j->top);
    int rc = has_company(r) ? make_room(r, error) : DSDN_OK;
    if (rc) return rc;
    rc = write_record(r, error);
    if (!rc) rc = create_snapshot(j, error);
    if (!rc && backup_head_has_moved(j->top, checked)) rc = check_undisturbed(r, error);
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

/* ---- attempts ---- */

static int make_attempt(struct running *r, struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    char address[sizeof FOLDER_SCHEME + BUCKET_NAME_MAX];
    (void)snprintf(address, sizeof address, FOLDER_SCHEME "%s", j->top->name);
    r->restic = (struct restic){.host = j->restic, .f = j->f, .top = j->top};
    int rc = j->top->bucket && !j->f->options.dry_run ? backup_take_stock(r, error) : DSDN_OK;
    if (!rc) rc = backup_store_paths(r, error);
    if (!j->top->bucket && !rc) rc = folder_resolve(j->f, address, FOLDER_NEW, j->top, error);
    if (!rc && j->top->bucket && !j->f->options.dry_run) rc = take_snapshot(r, error);
    word_list_free(&r->restic.deletions);
    return rc;
}

static int note_loss(void *self, const struct folder_file *file, const struct bucket_entry *entry,
                     struct dsdn_error *error)
{
    (void)file, (void)entry, (void)error;
    *(bool *)self = true;
    return DSDN_OK;
}

/* The log may learn of a loss only while the run goes on, and then refuses its lock. */
static bool has_new_loss(const struct backup_job *j)
{
    struct dsdn_error ignored = DSDN_ERROR_INIT;
    bool is_lost = false;
    return !backup_each_lost(j->f, j->top, note_loss, &is_lost, &ignored) && is_lost;
}

static bool is_worth_repeating(const struct running *r, int rc, const struct bucket_version *read)
{
    const struct backup_job *j = r->job;
    if (!rc || j->f->stopped || j->f->options.dry_run || !j->top->bucket || r->attempt == ATTEMPTS_MAX)
        return false;
    if (rc == DSDN_E_LOCKED || rc == DSDN_E_INTERRUPTED || rc == DSDN_E_NO_MEMORY) return false;
    return backup_head_has_moved(j->top, rc == DSDN_E_EXISTS ? read->generation : r->generation) ||
           (r->attempt < ATTEMPTS_FOR_GAPS && has_new_loss(j));
}

/* If no run has won, the other machine is about to start again too. */
static int start_again(struct running *r, const struct bucket_version *read, uint64_t attempt_ms,
                       struct dsdn_error *error)
{
    struct backup_job *j = r->job;
    if (!j->f->options.quiet) folder_warn(j->f, j->top->name, "the backup starts again: %s", error->message);
    bool was_disturbed = has_company(r);
    int rc = backup_remove_own_conflicts(j->f, j->top, error);
    if (!rc) rc = backup_prepare_again(j, error);
    if (!rc && was_disturbed && (r->attempt > 1 || j->record.version.origin == read->origin)) {
        rc = backup_give_way(j->f, r->attempt, attempt_ms, error);
        if (!rc) rc = backup_prepare_again(j, error);
    }
    backup_writer_start_again(&r->writer);
    j->f->totals.failed = j->f->totals.unchanged = 0;
    j->f->old_conflicts = j->f->totals.conflicts;
    return rc;
}

static int make_attempts(struct running *r, struct dsdn_error *error)
{
    for (r->attempt = 1;; r->attempt++) {
        const struct bucket_version read = r->job->record.version;
        const uint64_t begun_ms = backup_steady_ms();
        int rc = make_attempt(r, error);
        if (!is_worth_repeating(r, rc, &read)) return rc;
        rc = start_again(r, &read, backup_steady_ms() - begun_ms, error);
        if (rc) return rc;
    }
}

int backup_run(struct backup_job *j, struct dsdn_error *error)
{
    struct running r = {
        .job = j,
        .bucket = *j->bucket,
        .writer = {.home = j->home, .record = &j->record, .makes_plan = j->kind == BACKUP_EDIT}};
    memcpy(r.bucket.settings.name, j->top->name, sizeof r.bucket.settings.name);
    int rc = folder_check_writable(j->f, j->top, error);
    if (!rc) rc = backup_writer_open(&r.writer, j->f, error);
    if (!rc) rc = make_attempts(&r, error);
    backup_writer_close(&r.writer);
    if (rc == DSDN_E_EXISTS) rc = error->code = DSDN_E_INCOMPLETE;
    if (rc || !*j->snapshot) return rc;
    for (size_t i = 0; i < j->run.paths.cnt; i++)
        if (backup_dispute_warn(j->f, &j->record, j->run.paths.items[i])) j->disputed = j->run.paths.items[i];
    rc = save_plan(j, error);
    if (j->dropped.cnt) return rc; /* the user has only now been told when their last copies end */
    return rc ? rc : backup_delete_expired(j->f, j->top->bucket, &j->expired, error);
}

int backup_check_writer(const struct backup_job *j, struct dsdn_error *error)
{
    return j->disputed ? backup_dispute_fail(j->disputed, error) : DSDN_OK;
}
