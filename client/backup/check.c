#include "client/backup/check.h"

#include "client/backup/snapshots.h"
#include "client/backup/stock.h"
#include "client/folders/private.h"
#include "sinks/buckets/seal.h"

#include <stdio.h>

/* ---- one snapshot ---- */

static void close_snapshot(struct backup_choice *c)
{
    folder_release(&c->state);
    backup_record_free(&c->record);
    c->snapshot = NULL;
}

void backup_choice_free(struct backup_choice *c)
{
    close_snapshot(c);
    backup_plan_free(&c->plan);
    bucket_history_free(&c->history);
}

static int open_snapshot(struct backup_choice *c, const struct bucket_snapshot *snapshot,
                         struct dsdn_error *error)
{
    int rc;
    close_snapshot(c);
    c->state = *c->top;
    c->state.bucket = NULL;
    FOLDER_AWAIT(rc, c->f, error,
                 space_visit(c->f->space, &c->top->id, snapshot->commit.root, &c->state.bucket, error));
    if (!rc) rc = backup_record_read(c->f, c->state.bucket, &c->record, error);
    if (rc) return rc;
    c->snapshot = snapshot;
    c->locked_ms = seal_holds_snapshot(c->top->bucket, snapshot) ? snapshot->locked_ms : 0;
    return DSDN_OK;
}

static bool has_record(const struct backup_choice *c)
{
    return backup_record_is_of(&c->record, c->snapshot->name);
}

static bool is_overdue(const struct backup_choice *c, uint64_t time_ms)
{
    return time_ms + BACKUP_OVERDUE_MS < c->now_ms;
}

/* Without a record, all that can be known is that the snapshot has the path. */
static int judge_path(struct backup_choice *c, const char *path, struct dsdn_error *error)
{
    char date[LOCK_DATE_CAP];
    uint64_t digest;
    if (!has_record(c)) {
        int rc = backup_digest(c->f, &c->state, path, &digest, error);
        return rc || digest
                   ? rc
                   : dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup lacks %.200s", path);
    }
    const char *fault = backup_record_fault(&c->record, path);
    if (fault) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%.200s has no complete backup: %s", path, fault);
    uint64_t time_ms = backup_record_find(&c->record, path)->time_ms;
    if (!is_overdue(c, time_ms)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the newest complete backup of %.200s is from %s", path,
                     lock_date(time_ms, date));
}

static int judge_lock(const struct backup_choice *c, struct dsdn_error *error)
{
    if (!c->locked_ms && (c->snapshot->locked_ms || c->plan.lock_s))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log holds no lock for the newest complete backup");
    if (!c->locked_ms && !c->plan.paths.cnt && c->record.expects_lock)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "the newest complete backup has no lock, unlike an earlier one; if that is meant, back up once with --no-lock");
    if (c->plan.lock_s &&
        c->locked_ms + BACKUP_DAY_MS / 2 < c->snapshot->commit.time_ms + c->plan.lock_s * 1000)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the newest complete backup has a shorter lock than the plan");
    return DSDN_OK;
}

static int judge(struct backup_choice *c, const struct bucket_snapshot *snapshot, struct dsdn_error *error)
{
    char date[LOCK_DATE_CAP];
    int rc = open_snapshot(c, snapshot, error);
    if (rc) return rc;
    if (is_overdue(c, snapshot->commit.time_ms))
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the newest complete backup in " FOLDER_SCHEME "%s is from %s", c->top->name,
                         lock_date(snapshot->commit.time_ms, date));
    for (size_t i = 0; i < c->plan.paths.cnt && !rc; i++) rc = judge_path(c, c->plan.paths.items[i], error);
    return rc ? rc : judge_lock(c, error);
}

/* ---- choosing ---- */

static int read_history(struct backup_choice *c, struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, c->f, error, bucket_history_read(c->top->bucket, &c->history, error));
    return rc;
}

static int read_plan(struct backup_choice *c, struct dsdn_error *error)
{
    struct backup_record now = {0};
    int rc = backup_record_read(c->f, c->top->bucket, &now, error);
    if (!rc) rc = backup_plan_join(&c->home->plan, &now.plan, &c->home->ended, &c->plan, error);
    backup_record_free(&now);
    return rc;
}

/* A backup by hand, which may lack the lock, does not hide the one of the night before it. */
static int find_fulfilling(struct backup_choice *c, struct dsdn_error *error)
{
    const struct bucket_snapshot *newest = backup_newest_complete(&c->history);
    int rc = read_plan(c, error);
    if (rc) return rc;
    if (!newest)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, FOLDER_SCHEME "%s has no complete backup", c->top->name);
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
    int rc = read_history(c, error);
    if (rc) return rc;
    const struct bucket_snapshot *newest = backup_newest_before(&c->history, UINT64_MAX, false);
    if (!newest)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "bucket %s has no backup; `dsdn sync` downloads its files",
                         c->top->name);
    rc = find_fulfilling(c, error);
    if (!rc && c->snapshot != newest)
        folder_warn(c->f, newest->name,
                    "this snapshot is newer, but is incomplete or lacks the plan's lock; --at restores it");
    if (!rc || c->f->stopped) return rc;
    folder_warn(c->f, c->top->name, "the newest snapshot is taken, since none passes the check: %s",
                error->message);
    return open_snapshot(c, newest, error);
}

int backup_choose_at(struct backup_choice *c, const char *name, uint64_t time_ms, struct dsdn_error *error)
{
    int rc = read_history(c, error);
    const struct bucket_snapshot *found = rc ? NULL : backup_snapshot_at(&c->history, name, time_ms);
    if (rc || found) return rc ? rc : open_snapshot(c, found, error);
    char space[32] = "";
    if (c->space) (void)snprintf(space, sizeof space, " --space %u", c->space);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "there is no such backup%s; `dsdn bucket snapshot list %s%s` shows them",
                     name ? ": --at names neither a snapshot nor a time such as 2030-01-31T12:00" : "",
                     c->top->name, space);
}

/* ---- checking ---- */

/* The snapshot is unharmed by that, but its owner must notice before the lock ends. */
static int check_not_emptied(struct backup_choice *c, struct dsdn_error *error)
{
    size_t cnt = c->record.restic ? 0 : c->plan.paths.cnt;
    for (size_t i = 0; i < (cnt ? cnt : 1); i++) {
        const char *path = cnt ? c->plan.paths.items[i] : "/";
        uint64_t digest;
        int rc = backup_digest(c->f, c->top, path, &digest, error);
        if (rc) return rc;
        if (!digest)
            return dsdn_fail(error, DSDN_E_INCOMPLETE,
                             "somebody has removed all of " FOLDER_SCHEME
                             "%s%.150s since the backup; `dsdn restore` still has it",
                             c->top->name, path);
    }
    return DSDN_OK;
}

int backup_check(struct backup_choice *c, struct dsdn_error *error)
{
    int rc = read_history(c, error);
    if (!rc) rc = find_fulfilling(c, error);
    if (!rc) rc = backup_check_bytes(c->f, &c->state, &c->sampled, error);
    if (!rc) rc = check_not_emptied(c, error);
    if (!rc || c->f->stopped) return rc;
    error->code = DSDN_E_INCOMPLETE;
    return error->code;
}
