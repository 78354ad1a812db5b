/* remedy.h: adds what to do to an error about a damaged file, which only the file's owner knows. */
#ifndef DSDN_LOG_REMEDY_H
#define DSDN_LOG_REMEDY_H

#include "log/error.h"

#include <stdio.h>
#include <string.h>

static inline bool error_is_damage(int code)
{
    return dsdn_error_exit(code) == dsdn_error_exit(DSDN_E_CHECKSUM);
}

/* `error` may be NULL. */
static inline void error_add_remedy(struct dsdn_error *error, const char *remedy)
{
    if (!error) return;
    size_t len = strlen(error->message);
    (void)snprintf(error->message + len, sizeof error->message - len, "; %s", remedy);
}

#endif
