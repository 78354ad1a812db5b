/* prepare.c: decides what a backup does, from the request and the plans of the home and the bucket. */
#include "products/storage/client/backup/run.h"

#include "products/storage/client/backup/sqlite.h"
#include "products/storage/client/folders/backup.h"
#include "products/storage/client/folders/private.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

static const struct backup_plan NO_PLAN;

static void drop_planned(struct backup_job *j, const struct backup_plan *plan, const char *folder)
{
    for (size_t i = 0; i < plan->paths.cnt; i++)
        if (folder_path_within(plan->paths.items[i], folder))
            word_list_add(&j->dropped, "%s", plan->paths.items[i]);
}

/* A path that was backed up by hand, or by a plan that has ended, goes only by its own name. */
static void drop_unplanned(struct backup_job *j, const char *path)
{
    const struct backup_result *result = backup_record_find(&j->record, path);
    if (result && strcmp(result->path, path) == 0 && !backup_paths_cover(&j->record.plan.paths, path))
        word_list_add(&j->dropped, "%s", path);
}

static int end_dropped(struct backup_job *j, struct dsdn_error *error)
{
    for (size_t i = 0; i < j->request->drops.cnt; i++) {
        const char *path = j->request->drops.items[i];
        const size_t before = j->dropped.cnt;
        drop_planned(j, &j->home->plan, path);
        drop_planned(j, &j->record.plan, path);
        drop_unplanned(j, path);
        if (j->dropped.failed) return backup_no_memory(error);
        if (j->dropped.cnt == before)
            return dsdn_fail(error, DSDN_E_USAGE,
                             "%.200s is not a path of the plan; --exclude leaves out a part of one", path);
        word_list_add(&j->home->ended, "%s", path);
    }
    return j->home->ended.failed ? backup_no_memory(error) : DSDN_OK;
}

static void warn_of_weakening(const struct backup_job *j, const struct backup_plan *old)
{
    if (j->run.lock_s < old->lock_s)
        folder_warn(j->f, j->top->name, "from now on, its backups are %s",
                    j->run.lock_s ? "locked for a shorter time" : "not locked");
    if (j->run.keep_ms < old->keep_ms)
        folder_warn(j->f, j->top->name, "from now on, its backups are kept for a shorter time");
}

/* A command that names the paths looks like the whole plan. */
static void warn_of_inherited(const struct backup_job *j)
{
    static const char advice[] = "although this command does not name it; --no-exclude ends that";
    const struct backup_plan *named = &j->request->named, *run = &j->run;
    if (!named->paths.cnt) return;
    for (size_t i = 0; !named->excludes.cnt && i < run->excludes.cnt; i++)
        folder_warn(j->f, run->excludes.items[i], "the plan still excludes it, %s", advice);
    if ((run->list_file || run->list_text) && !named->list_file && !named->list_text)
        folder_warn(j->f, run->list_file ? run->list_file : "--exclude-from",
                    "the plan still has its patterns, %s", advice);
}

/* A home without a plan, as on a server that was set up again, continues that of the bucket.  Its other paths
 * may be another machine's, so they need not be named. */
static int edit_plan(struct backup_job *j, struct dsdn_error *error)
{
    struct backup_plan published;
    int rc = backup_plan_join(&NO_PLAN, &j->record.plan, &j->home->ended, &published, error);
    struct backup_plan old = j->home->plan.paths.cnt ? j->home->plan : published;
    if (!j->home->plan.paths.cnt && old.paths.cnt && j->request->named.paths.cnt)
        old.paths = j->request->named.paths;
    if (!rc) rc = end_dropped(j, error);
    if (!rc) rc = backup_plan_edit(&old, j->request, &j->run, error);
    if (!rc) rc = backup_plan_check_nightly(&j->run, error);
    if (!rc) warn_of_weakening(j, &old);
    if (!rc) warn_of_inherited(j);
    j->run.newest_only = old.newest_only || !old.paths.cnt;
    backup_plan_free(&published);
    return rc;
}

static int choose_run(struct backup_job *j, struct dsdn_error *error)
{
    if (j->kind == BACKUP_EDIT) return edit_plan(j, error);
    if (j->kind == BACKUP_ONCE) return backup_plan_edit(&NO_PLAN, j->request, &j->run, error);
    if (j->home->plan.paths.cnt) return backup_plan_join(&j->home->plan, &NO_PLAN, NULL, &j->run, error);
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "this home has no plan for bucket %s; `dsdn backup --nightly` makes one, or takes that of the bucket",
        j->top->name);
}

/* The file of patterns is read each night.  If it is gone, or was a pipe, its last text applies. */
static int use_patterns(struct backup_job *j, struct dsdn_error *error)
{
    struct folder_options *o = &j->f->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    o->excludes = (const char *const *)j->run.excludes.items;
    o->exclude_cnt = (uint32_t)j->run.excludes.cnt;
    o->exclude_from = j->run.list_file;
    int unread = backup_plan_read_list(&j->run, &why);
    if (!j->run.list_text || (j->run.list_file && !unread)) return DSDN_OK;
    if (unread)
        folder_warn(j->f, j->run.list_file, "its last patterns apply, since it cannot be read: %s",
                    why.message);
    j->list_fd = memfd_create("patterns", MFD_CLOEXEC);
    if (j->list_fd >= 0) (void)snprintf(j->list_path, sizeof j->list_path, "/proc/self/fd/%d", j->list_fd);
    o->exclude_from = j->list_path;
    ssize_t len = (ssize_t)strlen(j->run.list_text);
    if (j->list_fd >= 0 && pwrite(j->list_fd, j->run.list_text, (size_t)len, 0) == len) return DSDN_OK;
    return dsdn_fail_errno(error, errno, "keeping the patterns in memory");
}

static int choose_published(struct backup_job *j, struct dsdn_error *error)
{
    struct backup_plan joined, *own = j->kind == BACKUP_ONCE ? &j->home->plan : &j->run;
    if (j->kind == BACKUP_ONCE) (void)backup_plan_read_list(own, NULL); /* the plan's own runs warn */
    int rc = backup_plan_join(own, &j->record.plan, &j->home->ended, &joined, error);
    backup_plan_free(&j->record.plan);
    j->record.plan = joined;
    for (size_t i = own->paths.cnt; j->kind == BACKUP_EDIT && i < joined.paths.cnt; i++)
        folder_warn(
            j->f, joined.paths.items[i],
            "this machine does not back it up, but the bucket's plan has it, so --check expects it; --drop ends that");
    return rc;
}

static int read_record(struct backup_job *j, struct dsdn_error *error)
{
    int rc = backup_record_read(j->f, j->top->bucket, &j->record, error);
    if (rc != DSDN_E_MALFORMED) return rc;
    folder_warn(j->f, j->top->name, "%s, and is written anew", error->message);
    return DSDN_OK;
}

int backup_prepare_again(struct backup_job *j, struct dsdn_error *error)
{
    backup_record_free(&j->record);
    j->lacking = NULL;
    int rc = read_record(j, error);
    if (!rc && j->record.result_cnt && j->record.restic != j->run.restic)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "another machine has begun bucket %s %s restic; give each machine its own",
                         j->top->name, j->record.restic ? "with" : "without");
    return rc ? rc : choose_published(j, error);
}

int backup_prepare(struct backup_job *j, struct dsdn_error *error)
{
    int rc = read_record(j, error);
    if (rc) return rc;
    j->f->options.backup = true;
    j->f->options.copy_database = backup_sqlite_copy;
    rc = choose_run(j, error);
    j->run.restic |= j->record.restic || j->home->plan.restic;
    if (!rc && j->run.restic) rc = restic_check_installed(j->restic, error);
    if (!rc && j->run.restic && !j->record.restic) rc = restic_check_empty(j->f, j->top, error);
    if (!rc) rc = use_patterns(j, error);
    return rc ? rc : choose_published(j, error);
}

void backup_job_free(struct backup_job *j)
{
    if (*j->list_path) close(j->list_fd);
    word_list_free(&j->dropped);
    backup_plan_free(&j->run);
    backup_record_free(&j->record);
}
