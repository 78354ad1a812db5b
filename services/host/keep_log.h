/* keep_log.h: how long a storage node, a gateway or a client keeps the history of the log.
 *
 * The default applies only where the empty file DIR/prune-log exists.  It is created together with the first log in DIR,
 * so an upgrade deletes nothing that an earlier version stored.  An explicit period removes the file, so that forgetting
 * the option later deletes nothing either. */
#ifndef DSDN_SERVICES_HOST_KEEP_LOG_H
#define DSDN_SERVICES_HOST_KEEP_LOG_H

#include "log/error.h"

#include <stdint.h>

#define KEEP_LOG_UNSET UINT64_MAX

/* keep_log_choose sets *period_ms; 0: keep everything.  days: the operator's choice, or KEEP_LOG_UNSET.  Call it before
 * the log is opened; DIR is a data directory or a client's home. */
int keep_log_choose(const char *dir, uint64_t days, uint64_t *period_ms, struct dsdn_error *error);

#endif
