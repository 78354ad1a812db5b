#include "products/storage/client/backup/plan.h"

#include "products/storage/client/folders/backup.h"
#include "log/lines.h"
#include "sinks/output/descriptor.h"
#include "products/storage/patterns/exclusions.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEEP_DEFAULT_MS (30 * BACKUP_DAY_MS)

void backup_plan_free(struct backup_plan *plan)
{
    word_list_free(&plan->paths);
    word_list_free(&plan->excludes);
    free(plan->list_file);
    free(plan->list_text);
    *plan = (struct backup_plan){0};
}

void backup_request_free(struct backup_request *request)
{
    backup_plan_free(&request->named);
    word_list_free(&request->drops);
}

/* ---- paths ---- */

bool backup_paths_cover(const struct word_list *paths, const char *path)
{
    for (size_t i = 0; i < paths->cnt; i++)
        if (folder_path_within(path, paths->items[i])) return true;
    return false;
}

char *backup_path_as_typed(const char *typed)
{
    char here[PATH_MAX] = "", *path;
    if ((*typed != '/' && !getcwd(here, sizeof here)) || asprintf(&path, "%s/%s", here, typed) < 0)
        return NULL;
    size_t len = 0;
    for (const char *at = path; *at; at++) {
        if (at[0] == '/' && at[1] == '.' && (at[2] == '/' || !at[2]))
            at++;
        else if (at[0] != '/' || (at[1] && at[1] != '/'))
            path[len++] = *at;
    }
    path[len ? len : 1] = 0;
    return path;
}

/* `except` may be NULL. */
static void add_paths(struct word_list *to, const struct word_list *from, const struct word_list *except)
{
    for (size_t i = 0; i < from->cnt; i++)
        if (!backup_paths_cover(to, from->items[i]) &&
            !(except && backup_paths_cover(except, from->items[i])))
            word_list_add(to, "%s", from->items[i]);
}

/* ---- changes ---- */

static int copy_patterns(struct backup_plan *to, const struct word_list *excludes,
                         const struct backup_plan *list, struct dsdn_error *error)
{
    for (size_t i = 0; i < excludes->cnt; i++) word_list_add(&to->excludes, "%s", excludes->items[i]);
    to->list_file = list->list_file ? strdup(list->list_file) : NULL;
    to->list_text = list->list_text ? strdup(list->list_text) : NULL;
    bool is_copied = !to->list_file == !list->list_file && !to->list_text == !list->list_text;
    return is_copied && !to->excludes.failed ? DSDN_OK : backup_no_memory(error);
}

static int edit_paths(const struct backup_plan *old, const struct backup_request *r, struct backup_plan *plan,
                      struct dsdn_error *error)
{
    add_paths(&plan->paths, &r->named.paths, NULL);
    if (!r->named.paths.cnt) add_paths(&plan->paths, &old->paths, &r->drops);
    if (plan->paths.failed) return backup_no_memory(error);
    for (size_t i = 0; i < old->paths.cnt; i++) {
        const char *path = old->paths.items[i];
        if (!backup_paths_cover(&plan->paths, path) && !backup_paths_cover(&r->drops, path))
            return dsdn_fail(
                error, DSDN_E_USAGE,
                "the nightly backup to this bucket also covers %.150s; name that too, or remove it with --drop",
                path);
    }
    if (plan->paths.cnt) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "the plan would have no path; name one, or end it with `dsdn backup --stop`");
}

int backup_plan_edit(const struct backup_plan *old, const struct backup_request *r, struct backup_plan *plan,
                     struct dsdn_error *error)
{
    const struct backup_plan *named = &r->named;
    *plan = (struct backup_plan){.lock_s = named->lock_s || r->no_lock ? named->lock_s : old->lock_s,
                                 .days = named->days ? named->days : old->days,
                                 .space = named->space,
                                 .restic = named->restic || old->restic};
    uint64_t kept_ms = old->paths.cnt ? old->keep_ms : KEEP_DEFAULT_MS;
    plan->keep_ms = r->has_keep ? named->keep_ms : MAX(kept_ms, plan->lock_s * 1000);
    if (plan->keep_ms < plan->lock_s * 1000)
        return dsdn_fail(error, DSDN_E_USAGE, "--keep is shorter than %s",
                         named->lock_s ? "--lock" : "the plan's lock; also give --lock or --no-lock");
    int rc = copy_patterns(plan, named->excludes.cnt || r->no_exclude ? &named->excludes : &old->excludes,
                           named->list_file || named->list_text || r->no_exclude ? named : old, error);
    return rc ? rc : edit_paths(old, r, plan, error);
}

int backup_plan_check_nightly(const struct backup_plan *plan, struct dsdn_error *error)
{
    if (plan->lock_s && plan->lock_s * 1000 < BACKUP_DAY_MS)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "that lock would end before the next night; m means minutes, and d days");
    if (!plan->keep_ms || plan->keep_ms >= BACKUP_DAY_MS) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "with that --keep, each night would delete the backup before it; m means minutes, and d days.  "
        "--keep 0 keeps only the newest");
}

int backup_plan_join(const struct backup_plan *own, const struct backup_plan *published,
                     const struct word_list *ended, struct backup_plan *joined, struct dsdn_error *error)
{
    const struct backup_plan *base = own->paths.cnt ? own : published;
    struct word_list paths = {0};
    add_paths(&paths, &own->paths, NULL);
    add_paths(&paths, &published->paths, ended);
    *joined = (struct backup_plan){.paths = paths};
    if (paths.failed) return backup_no_memory(error);
    if (!paths.cnt) return DSDN_OK;
    *joined = *base;
    joined->paths = paths;
    joined->excludes = (struct word_list){0};
    return copy_patterns(joined, &base->excludes, base, error);
}

/* ---- patterns ---- */

bool backup_plan_excludes_more(const struct backup_plan *run, const struct backup_plan *plan)
{
    if (!run->excludes.cnt && !run->list_text) return false;
    if (run->excludes.cnt != plan->excludes.cnt) return true;
    for (size_t i = 0; i < run->excludes.cnt; i++)
        if (strcmp(run->excludes.items[i], plan->excludes.items[i]) != 0) return true;
    return strcmp(run->list_text ? run->list_text : "", plan->list_text ? plan->list_text : "") != 0;
}

int backup_plan_read_list(struct backup_plan *plan, struct dsdn_error *error)
{
    char *text = NULL;
    int rc = plan->list_file ? dsdn_lines_read(plan->list_file, EXCLUSIONS_FILE_MAX, &text, error) : DSDN_OK;
    if (!text) return rc;
    free(plan->list_text);
    plan->list_text = text;
    return DSDN_OK;
}

int backup_plan_name_list(struct backup_plan *plan, const char *typed, struct dsdn_error *error)
{
    struct stat st;
    free(plan->list_file);
    plan->list_file = strdup(typed);
    int rc = plan->list_file ? backup_plan_read_list(plan, error) : backup_no_memory(error);
    if (rc) return rc;
    bool lasts = dsdn_descriptor_named(typed) < 0 && stat(typed, &st) == 0 && S_ISREG(st.st_mode);
    free(plan->list_file);
    plan->list_file = lasts ? backup_path_as_typed(typed) : NULL;
    return !lasts || plan->list_file ? DSDN_OK : dsdn_fail_errno(error, errno, "finding %s", typed);
}
