/* home.h: the plan that a home has for a bucket.
 *
 *     HOME/backups/BUCKET.plan      a record with only the plan (record.h)
 *     HOME/backups/BUCKET.stopped   the same after --stop, until a backup has taken it out of the bucket
 *     HOME/backups/BUCKET.runs-N    a record with only the runs that this home knows in space N (writer.h)
 *
 * Release 0.2.0 left BUCKET.paths, and the options in the timer's script.  The first use turns them into a
 * plan. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_HOME_H
#define DSDN_STORAGE_CLIENT_BACKUP_HOME_H

#include "products/storage/client/backup/record.h"

/* The caller sets the first group and zeroes the rest. */
struct backup_home {
    const char *dir, *bucket;
    uint32_t space;

    struct backup_plan plan;
    struct word_list ended; /* paths that the bucket's plan is to lose */
};

int backup_home_load(struct backup_home *home, struct dsdn_error *error);
void backup_home_free(struct backup_home *home);
int backup_home_save(const struct backup_home *home, const struct backup_plan *plan,
                     struct dsdn_error *error);
/* This also removes a plan that cannot be read.  It needs no backup_home_load. */
int backup_home_stop(const struct backup_home *home, struct dsdn_error *error);
/* Due once the bucket's plan lacks the ended paths. */
void backup_home_forget_stopped(const struct backup_home *home);

/* The record is empty if there is no such file.  MALFORMED. */
int backup_home_load_runs(const struct backup_home *home, struct backup_record *runs,
                          struct dsdn_error *error);
int backup_home_save_runs(const struct backup_home *home, const struct backup_record *runs,
                          struct dsdn_error *error);

#endif
