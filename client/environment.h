/* environment.h: what a client refuses in its environment. */
#ifndef DSDN_CLIENT_ENVIRONMENT_H
#define DSDN_CLIENT_ENVIRONMENT_H

#include "log/error.h"

#include <stdlib.h>

/* USAGE if DSDN_IDS is set.  A script that relies on it would get other IDs, and pay for its files twice. */
static inline int client_environment_check(struct dsdn_error *error)
{
    const char *ids = getenv("DSDN_IDS");
    if (!ids || !*ids) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "DSDN_IDS is no longer supported, so a large public file or a module may get another ID; unset it to go on");
}

#endif
