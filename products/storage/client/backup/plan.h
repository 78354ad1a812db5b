/* plan.h: what a nightly backup covers, and for how long (docs/reference/backups.md#the-plan).
 *
 * The timer runs the plan in its home, so nobody who can write to the bucket decides what a server reads or
 * pays for.  Each backup publishes it in the bucket's record, so that any machine can check against it. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_PLAN_H
#define DSDN_STORAGE_CLIENT_BACKUP_PLAN_H

#include "client/words.h"
#include "log/error.h"

#include <limits.h>
#include <stdint.h>

#define BACKUP_DAY_MS     UINT64_C(86400000)
#define BACKUP_OVERDUE_MS (3 * BACKUP_DAY_MS / 2)

/* It owns its strings.  One without paths, such as a zeroed one, stands for no plan. */
struct backup_plan {
    struct word_list paths; /* absolute */
    struct word_list excludes;
    char *list_file; /* of --exclude-from; NULL: there is none, or it cannot be read again */
    char *list_text; /* what it had when it was last read, or NULL */
    uint64_t lock_s, keep_ms;
    uint64_t days; /* of rent; 0: the default */
    uint64_t space;
    bool restic;
    bool newest_only; /* restic keeps no history besides the bucket's snapshots */
};

/* What a command line says.  Whatever is zero in `named` was not named. */
struct backup_request {
    struct backup_plan named;
    struct word_list drops;
    bool has_keep, no_lock, no_exclude;
};

/* The caller frees every plan that these functions write, also after a failure. */
void backup_plan_free(struct backup_plan *plan);
void backup_request_free(struct backup_request *request);

/* Whether a path is one of the list, or in one. */
bool backup_paths_cover(const struct word_list *paths, const char *path);
/* A path that does not exist, or is a link, keeps its name.  For free(); NULL: errno says why. */
char *backup_path_as_typed(const char *typed);

/* backup_plan_edit changes only what the request names.  USAGE: a path would be lost without being dropped,
 * or the times do not fit together. */
int backup_plan_edit(const struct backup_plan *old, const struct backup_request *request,
                     struct backup_plan *plan, struct dsdn_error *error);
int backup_plan_check_nightly(const struct backup_plan *plan, struct dsdn_error *error);
/* backup_plan_join is `own`, or else `published`, with the paths of both.  Published ones in `ended` are left
 * out. */
int backup_plan_join(const struct backup_plan *own, const struct backup_plan *published,
                     const struct word_list *ended, struct backup_plan *joined, struct dsdn_error *error);
/* Whether `run` may leave out files that `plan` wants. */
bool backup_plan_excludes_more(const struct backup_plan *run, const struct backup_plan *plan);

/* backup_plan_name_list sets list_file and list_text; after a failure, only the first. */
int backup_plan_name_list(struct backup_plan *plan, const char *typed, struct dsdn_error *error);
/* After a failure, the plan keeps the text that it had. */
int backup_plan_read_list(struct backup_plan *plan, struct dsdn_error *error);

static inline int backup_no_memory(struct dsdn_error *error)
{
    dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a backup");
    return DSDN_E_NO_MEMORY;
}

#endif
