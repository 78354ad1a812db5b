/* rollback.h: tells a log that was rolled back under its reader from a broken chain.  Both are CHAIN, which
 * is a released code, but only the first is cured by opening the log again. */
#ifndef DSDN_LOG_ROLLBACK_H
#define DSDN_LOG_ROLLBACK_H

#include "log/error.h"

#include <stdbool.h>
#include <string.h>

/* The source of a log directory puts this into its message. */
#define DSDN_ROLLED_BACK "rolled back"

static inline bool dsdn_error_is_rollback(const struct dsdn_error *error)
{
    return error->code == DSDN_E_CHAIN && strstr(error->message, DSDN_ROLLED_BACK);
}

#endif
