/* lock.h: what the commands share that lock data, or read it back. */
#ifndef DSDN_APPS_DSDN_LOCK_H
#define DSDN_APPS_DSDN_LOCK_H

#include "apps/dsdn/session.h"

/* lock_asks makes the session's client ask before it pays for a lock, unless --yes is given.  USAGE: there is no terminal. */
int lock_asks(struct session *s, struct dsdn_error *error);
/* After lock_agreed, it asks only about a higher price. */
void lock_agreed(uint64_t units);

/* 6m is easily meant as six months.  `duration` may be NULL. */
void warn_of_minutes(const char *option, const char *duration);

/* lock_snapshot creates a locked snapshot of the visit's bucket, and prints the result. */
struct visit;
int lock_snapshot(struct visit *v, const char *name, uint64_t seconds, struct dsdn_error *error);

/* lock_refuse_bucket fails with USAGE if --lock was given. */
int lock_refuse_bucket(const struct options *o, struct dsdn_error *error);

/* --node, for the commands that read locked data after a theft. */
extern const struct cli_option node_option[];

#endif
