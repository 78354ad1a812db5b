/* log_damage.h: what a follower does when its copy of the log, DIR/log, is damaged
 * (docs/explanation/following.md).
 *
 * The copy is renamed to DIR/log.damaged-N, and the log is read from the network again.  Nothing is deleted,
 * because the network may no longer have the oldest batches.  Damage that shows while the log is open is
 * marked, and repaired when it is next opened. */
#ifndef DSDN_SERVICES_HOST_LOG_DAMAGE_H
#define DSDN_SERVICES_HOST_LOG_DAMAGE_H

#include "log/error.h"

#define LOG_DAMAGE_PREFIX "log.damaged-"

enum { LOG_DAMAGE_NOTICE_CAP = 1280 };

/* log_damage_prevents_opening: dsdn_follow_open failed with `why` because a file of the log is damaged or
 * missing. */
bool log_damage_prevents_opening(const char *dir, const struct dsdn_error *why);

/* log_damage_set_aside renames the closed log, and writes a sentence about that for the user.  Its error
 * names the remedy. */
int log_damage_set_aside(const char *dir, const struct dsdn_error *why, char notice[LOG_DAMAGE_NOTICE_CAP],
                         struct dsdn_error *error);

/* log_damage_mark takes the result of a call that used the open log.  If that found damage, it marks the log,
 * adds the remedy to *error and returns IO, after which a service manager restarts the program.  Otherwise it
 * returns rc. */
int log_damage_mark(const char *dir, int rc, struct dsdn_error *error);

/* log_damage_check_mark fails with CHECKSUM if the log is marked. */
int log_damage_check_mark(const char *dir, struct dsdn_error *error);

#endif
