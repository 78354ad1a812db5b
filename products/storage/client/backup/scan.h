/* scan.h: what a backup finds in one path.  Both engines store this list, so they share its patterns, guards
 * and warnings.
 *
 *     backup_scan_path(&s, error);         lists the path
 *     backup_guard(&s, error);             keeps the last copy of what only seems to be deleted, or is in use
 *     backup_name_omissions(&s, error);    says what is not stored
 *     ...                                  the engine
 *     backup_guard_after(&s);
 *     backup_check_databases(&s, error);
 *     backup_scan_free(&s);
 *
 * The steps compare the path with the record, and fill the new result.  Only if they find a change do they
 * list the last backup. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_SCAN_H
#define DSDN_STORAGE_CLIENT_BACKUP_SCAN_H

#include "products/storage/client/backup/restic.h"
#include "products/storage/client/folders/private.h"

enum { BACKUP_PATH_CAP = 2 * PATH_MAX };

/* The caller sets the first group and zeroes the rest. */
struct backup_scan {
    struct folders *f;
    const struct folder_place *top;
    struct restic *restic; /* NULL: the plain engine */
    const struct backup_record *record;
    struct backup_result *result;       /* with its path */
    const struct word_list *real_paths; /* of the run and the plan, without links */
    bool repeats_warnings;              /* also those that an earlier run has given */

    const struct backup_result *earlier; /* of just this path; an empty one if there is none */
    char prefix[PATH_MAX + 1];           /* of the items' names */
    char real_path[PATH_MAX];
    struct stat opened;        /* the path, before it was listed */
    struct folder_place place; /* where the plain engine has the folder */
    struct folder_tree tree;
    struct folder_items items, unlisted; /* sorted */
    struct word_list warnings;           /* not given yet: a name and a text for each */
    struct word_list held;               /* absolute paths that keep their last copy */
    struct folder_items stored;          /* after backup_scan_stored */
    bool has_stored, lacks_stored;       /* the second: restic could not list all of it */
    struct watched_database *databases;
    size_t database_cnt, database_cap;
};

/* ---- scan.c ---- */

int backup_scan_path(struct backup_scan *s, struct dsdn_error *error);
void backup_scan_free(struct backup_scan *s);
/* Lists what the last backup has of the path, at most once. */
int backup_scan_stored(struct backup_scan *s, struct dsdn_error *error);
/* An item's absolute path, without a final slash. */
const char *backup_scan_absolute(const struct backup_scan *s, const char *name, char path[BACKUP_PATH_CAP]);
/* The reverse, for a folder.  False: it is not below the path. */
bool backup_scan_folder_name(const struct backup_scan *s, const char *path, char name[FOLDER_KEY_CAP]);
/* Whether anything but folders is listed in a folder; "" is the path. */
bool backup_scan_has_files(const struct backup_scan *s, const char *folder);
/* Whether the patterns leave out a folder, or any name in it. */
bool backup_scan_excludes_all(const struct backup_scan *s, const char *folder);

/* ---- guard.c ---- */

/* USAGE: the whole path keeps its last copy.  A folder that does is reported as failed, and becomes unlisted.
 */
int backup_guard(struct backup_scan *s, struct dsdn_error *error);
/* Takes a folder out of the items, so that it keeps its last copy.  It changes the name. */
int backup_guard_hold(struct backup_scan *s, char *folder, struct dsdn_error *error);
/* Reports a file system that was unmounted while the engine ran. */
void backup_guard_after(const struct backup_scan *s);
/* If the path has failed, its result goes on describing the last copy. */
int backup_guard_keep_earlier(const struct backup_scan *s, struct dsdn_error *error);

/* ---- db_gaps.c ---- */

/* A part of backup_guard, and it fails in the same way. */
int backup_guard_databases(struct backup_scan *s, struct dsdn_error *error);
/* Reports the databases that have changed since the scan. */
int backup_check_databases(const struct backup_scan *s, struct dsdn_error *error);
/* A database stays a gap while its folder is held, or its path fails. */
void backup_inherit_db_gaps(const struct backup_scan *s, bool has_path_failed);
void backup_free_databases(struct backup_scan *s);

/* ---- omissions.c ---- */

int backup_name_omissions(struct backup_scan *s, struct dsdn_error *error);

#endif
