/* schedule.h: repeats a backup every night, its check every day, or the renewal of services every hour,
 * through systemd or else cron.
 *
 *     HOME/backups/BUCKET.sh         the command, with its directory and environment
 *     HOME/checks/check-BUCKET.sh    the same for a check
 *     HOME/services/renew-SPACE.sh   the same for a renewal */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_SCHEDULE_H
#define DSDN_STORAGE_CLIENT_BACKUP_SCHEDULE_H

#include "client/agent.h"

#include <limits.h>

struct schedule {
    const struct dsdn *client;
    const struct schedule_job *job;
    char home[PATH_MAX], script[PATH_MAX];
    char name[96];         /* of the units, and in the crontab; it differs between homes */
    unsigned hour, minute; /* local time; they differ between buckets, which spreads the load */
    const char *scheduler; /* "systemd" or "cron", after schedule_add */
};

int schedule_open(const struct dsdn *client, const char *bucket, struct schedule *schedule,
                  struct dsdn_error *error);
int schedule_open_check(const struct dsdn *client, const char *bucket, struct schedule *schedule,
                        struct dsdn_error *error);

/* After that, schedule_is_on says whether a scheduler has taken it. */
int schedule_open_renewal(const struct dsdn *client, uint32_t space, struct schedule *schedule,
                          struct dsdn_error *error);
bool schedule_is_on(const struct schedule *schedule);

/* schedule_add replaces the present one.  `arguments` are for this program, and end with NULL.  INCOMPLETE: no
 * scheduler runs, and only the script is written. */
int schedule_add(struct schedule *schedule, const char *const *arguments, struct dsdn_error *error);
/* NOT_FOUND. */
int schedule_remove(const struct schedule *schedule, struct dsdn_error *error);

#endif
