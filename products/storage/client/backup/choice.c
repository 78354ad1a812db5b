#include "products/storage/client/backup/choice.h"

#include "products/storage/client/backup/dispute.h"
#include "products/storage/client/backup/patterns.h"
#include "products/storage/client/backup/snapshots.h"
#include "products/storage/client/backup/stock.h"
#include "products/storage/client/folders/private.h"
#include "roles/amount.h"
#include "products/storage/buckets/lock.h"
#include "products/storage/buckets/map.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

/* ---- one snapshot ---- */

void backup_night_close(struct backup_night *night)
{
    folder_release(&night->state);
    backup_record_free(&night->record);
    night->name = NULL;
    night->locked_ms = 0;
}

int backup_night_open(const struct backup_choice *c, const struct bucket_snapshot *snapshot,
                      const struct found_seal *seal, struct backup_night *night, struct dsdn_error *error)
{
    struct bucket **state = &night->state.bucket;
    int rc;
    assert(snapshot || seal);
    backup_night_close(night);
    night->state = *c->top;
    *state = NULL;
    FOLDER_AWAIT(rc, c->f, error,
                 seal ? space_visit_sealed(c->f->space, &c->top->id, seal->row.root, state, error)
                      : space_visit(c->f->space, &c->top->id, snapshot->commit.root, state, error));
    if (!rc) rc = backup_record_read(c->f, *state, &night->record, error);
    if (rc) return rc;
    night->name = seal ? seal->snapshot : snapshot->name;
    night->time_ms =
        MIN(snapshot ? snapshot->commit.time_ms : UINT64_MAX, seal ? seal->row.declared_ms : UINT64_MAX);
    night->locked_ms = seal ? MIN(seal->until_ms, seal->row.locked_ms) : 0;
    return DSDN_OK;
}

static bool is_overdue(const struct backup_choice *c, uint64_t time_ms)
{
    return time_ms < dsdn_capped_sub(c->now_ms, BACKUP_OVERDUE_MS);
}

/* Without a record, all that can be known is that the snapshot has the path. */
static int judge_path(struct backup_choice *c, const char *path, struct dsdn_error *error)
{
    const struct backup_record *record = &c->night.record;
    char date[LOCK_DATE_CAP];
    uint64_t digest;
    if (!backup_record_is_of(record, c->night.name)) {
        int rc = backup_digest(c->f, &c->night.state, path, &digest, error);
        return rc || digest
                   ? rc
                   : dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup lacks %.200s", path);
    }
    const char *fault = backup_record_fault(record, path);
    if (fault) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%.200s has no complete backup: %s", path, fault);
    uint64_t time_ms = backup_record_find(record, path)->time_ms;
    if (!is_overdue(c, time_ms)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup of %.200s is from %s", path,
                     lock_date(time_ms, date));
}

uint64_t backup_least_lock_ms(uint64_t lock_s)
{
    uint64_t lock_ms = dsdn_capped_mul(lock_s, 1000);
    return lock_ms - MIN(lock_ms / 4, BACKUP_DAY_MS / 2);
}

static int judge_lock(const struct backup_choice *c, const struct bucket_snapshot *snapshot,
                      struct dsdn_error *error)
{
    const struct backup_night *night = &c->night;
    uint64_t lock_s = MAX(c->lock_s, c->plan.lock_s);
    if (!night->locked_ms && (snapshot->locked_ms || lock_s))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log holds no lock for the newest complete backup");
    if (!night->locked_ms && !c->plan.paths.cnt && night->record.expects_lock)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the newest complete backup has no lock, unlike an earlier one; if that is meant, back up once with --no-lock");
    if (dsdn_capped_sub(night->locked_ms, night->time_ms) >= backup_least_lock_ms(lock_s)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup has a shorter lock than %s",
                     lock_s == c->lock_s ? "--lock" : "the plan");
}

/* ---- a snapshot that a thief or another machine may have had a hand in ---- */

static int fail_server(const char *what, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup %s", what);
}

/* The same patterns leave out other files if a run begins in another folder. */
static bool has_other_patterns(const struct backup_record *record, const struct backup_plan *plan)
{
    const uint64_t planned = backup_patterns_digest(plan), published = backup_patterns_digest(&record->plan);
    for (size_t i = 0; i < plan->paths.cnt; i++) {
        const char *path = plan->paths.items[i];
        for (const struct backup_result *run = NULL; (run = backup_record_next(record, path, run));) {
            uint64_t used = run->has_survey ? run->patterns : published;
            if (used && (used != planned || strcmp(run->path, path) != 0)) return true;
        }
    }
    return false;
}

/* All results of restic have the digest of the whole repository. */
static int judge_results(struct backup_choice *c, struct dsdn_error *error)
{
    const struct backup_record *record = &c->night.record;
    uint64_t digest = 0;
    for (size_t i = 0; i < record->result_cnt; i++) {
        const struct backup_result *result = &record->results[i];
        const char *path = record->restic ? "/" : result->path;
        int rc = record->restic && i ? DSDN_OK : backup_digest(c->f, &c->night.state, path, &digest, error);
        if (rc) return rc;
        if (digest != result->digest) return fail_server("has other files than its run has stored", error);
        if (result->time_ms > MIN(c->night.time_ms, c->now_ms) + BACKUP_CLOCK_SKEW_MS)
            return fail_server("is dated in the future; check the server's clock", error);
    }
    return DSDN_OK;
}

static int judge_server(struct backup_choice *c, struct dsdn_error *error)
{
    struct backup_label label;
    if (!backup_record_is_of(&c->night.record, c->night.name) || !backup_name_read(c->night.name, &label))
        return fail_server("was not made by `dsdn backup`", error);
    if (label.keep_ms / 1000 < c->plan.keep_ms / 1000)
        return fail_server("is kept for a shorter time than the plan says", error);
    if (has_other_patterns(&c->night.record, &c->plan))
        return fail_server("leaves out other files than the plan", error);
    return DSDN_OK;
}

static int judge(struct backup_choice *c, const struct bucket_snapshot *snapshot, struct dsdn_error *error)
{
    const struct found_seal *seal = recover_find(&c->seals, snapshot->name);
    bool is_locked = seal && MIN(seal->until_ms, seal->row.locked_ms) > c->now_ms;
    char date[LOCK_DATE_CAP];
    int rc = backup_night_open(c, snapshot, is_locked ? seal : NULL, &c->night, error);
    if (rc) return rc;
    if (snapshot->commit.generation <= c->published.settled)
        return fail_server("is from before --force has chosen one of two machines", error);
    if (is_overdue(c, c->night.time_ms))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the newest complete backup in " FOLDER_SCHEME "%s is from %s", c->top->name,
                         lock_date(c->night.time_ms, date));
    for (size_t i = 0; i < c->plan.paths.cnt && !rc; i++) rc = judge_path(c, c->plan.paths.items[i], error);
    if (!rc) rc = judge_lock(c, snapshot, error);
    if (!rc && c->is_delegated) rc = judge_server(c, error);
    return rc || !backup_record_is_of(&c->night.record, c->night.name) ? rc : judge_results(c, error);
}

/* ---- choosing ---- */

void backup_choice_free(struct backup_choice *c)
{
    backup_night_close(&c->night);
    recover_free(&c->seals);
    backup_record_free(&c->published);
    backup_plan_free(&c->plan);
    bucket_history_free(&c->history);
}

static int read_history(struct backup_choice *c, struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, c->f, error, bucket_history_read(c->top->bucket, &c->history, error));
    return rc;
}

static int read_seals(struct backup_choice *c, uint64_t from_ms, struct dsdn_error *error)
{
    const struct bucket_snapshot *newest = backup_newest_complete(&c->history);
    uint64_t last_ms = newest ? MIN(newest->commit.time_ms, c->now_ms) : c->now_ms;
    uint64_t recent_ms = dsdn_capped_sub(last_ms, BACKUP_OVERDUE_MS);
    int rc;
    c->seals = (struct recovery){
        .space = c->f->space, .id = c->top->id, .from_ms = MIN(from_ms, recent_ms), .before_ms = UINT64_MAX};
    FOLDER_AWAIT(rc, c->f, error, recover_list(&c->seals, error));
    return rc;
}

static int read_plan(struct backup_choice *c, struct dsdn_error *error)
{
    int rc = backup_record_read(c->f, c->top->bucket, &c->published, error);
    return rc ? rc : backup_plan_join(&c->home->plan, &c->published.plan, &c->home->ended, &c->plan, error);
}

int backup_choice_begin(struct backup_choice *c, uint64_t from_ms, struct dsdn_error *error)
{
    int rc = read_history(c, error);
    return rc ? rc : read_seals(c, from_ms, error);
}

/* A backup by hand, which may lack the lock, does not hide the one of the night before it. */
int backup_find_fulfilling(struct backup_choice *c, struct dsdn_error *error)
{
    const struct bucket_snapshot *newest = backup_newest_complete(&c->history);
    int rc = read_plan(c, error);
    if (rc) return rc;
    if (!newest)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, FOLDER_SCHEME "%s has no complete backup", c->top->name);
    if (c->plan.paths.cnt && c->plan.lock_s < c->lock_s)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the plan has %s",
                         c->plan.lock_s ? "a shorter lock than --lock" : "no lock, which --lock demands");
    for (const struct bucket_snapshot *s = newest;
         c->plan.paths.cnt && s && !is_overdue(c, s->commit.time_ms);
         s = backup_newest_before(&c->history, s->commit.generation, true)) {
        rc = judge(c, s, error);
        if (!rc || c->f->stopped) return rc;
    }
    return judge(c, newest, error);
}

int backup_choose(struct backup_choice *c, struct dsdn_error *error)
{
    int rc = backup_choice_begin(c, UINT64_MAX, error);
    if (rc) return rc;
    const struct bucket_snapshot *newest = backup_newest_before(&c->history, UINT64_MAX, false);
    if (!newest)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s has no backup; `dsdn sync` downloads its files",
                         c->top->name);
    rc = backup_find_fulfilling(c, error);
    const char *disputed = backup_dispute_warn(c->f, &c->published, c->wanted ? c->wanted : "/");
    if (disputed)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "nothing was restored, because two machines seem to back up %.120s; choose with --at "
            "between a snapshot that is named above and the newest, %s",
            disputed, newest->name);
    if (!rc && strcmp(c->night.name, newest->name) != 0)
        folder_warn(
            c->f, newest->name,
            "this snapshot is newer, but is incomplete or does not follow the plan; --at restores it");
    if (!rc || c->f->stopped) return rc;
    folder_warn(c->f, c->top->name, "the newest snapshot is taken, since none passes the check: %s",
                error->message);
    rc = backup_night_open(c, newest, NULL, &c->night, error);
    if (!rc && backup_record_is_of(&c->night.record, c->night.name) && !judge_results(c, &c->altered))
        c->altered.code = DSDN_OK;
    return rc;
}

int backup_choose_at(struct backup_choice *c, const char *name, uint64_t time_ms, struct dsdn_error *error)
{
    int rc = read_history(c, error);
    const struct bucket_snapshot *found = rc ? NULL : backup_snapshot_at(&c->history, name, time_ms);
    if (rc || found) return rc ? rc : backup_night_open(c, found, NULL, &c->night, error);
    char space[32] = "";
    if (c->space) (void)snprintf(space, sizeof space, " --space %u", c->space);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "there is no such backup%s; `dsdn bucket snapshot list %s%s` shows them",
                     name ? ": --at names neither a snapshot nor a time such as 2030-01-31T12:00" : "",
                     c->top->name, space);
}
