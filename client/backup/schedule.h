/* schedule.h: repeats a backup every night, through systemd or else cron.
 *
 *     HOME/backups/BUCKET.sh      the command, with its directory and environment
 *     HOME/backups/BUCKET.paths   what it backs up; a zero byte ends each path */
#ifndef DSDN_CLIENT_BACKUP_SCHEDULE_H
#define DSDN_CLIENT_BACKUP_SCHEDULE_H

#include "client/agent.h"

#include <limits.h>

struct schedule {
    const struct dsdn *client;
    char home[PATH_MAX], script[PATH_MAX], paths[PATH_MAX];
    char name[96];         /* of the units, and in the crontab; it differs between homes */
    unsigned hour, minute; /* local time; they differ between buckets, which spreads the load */
    const char *scheduler; /* "systemd" or "cron", after schedule_add */
};

int schedule_open(const struct dsdn *client, const char *bucket, struct schedule *schedule,
                  struct dsdn_error *error);

/* schedule_check_paths fails with USAGE if the present schedule covers a path that these do not. */
int schedule_check_paths(const struct schedule *schedule, const char *const *paths, struct dsdn_error *error);
/* schedule_add replaces the present one.  `arguments` are for this program, and `paths` follow them.  Both
 * end with NULL.  INCOMPLETE: no scheduler runs, and only the script is written. */
int schedule_add(struct schedule *schedule, const char *const *arguments, const char *const *paths,
                 struct dsdn_error *error);
/* NOT_FOUND. */
int schedule_remove(const struct schedule *schedule, struct dsdn_error *error);

/* Whether an absolute path is `folder`, or is in it. */
bool schedule_path_within(const char *path, const char *folder);

#endif
