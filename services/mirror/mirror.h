/* mirror.h: the mirror service (dsdn-mirror): keeps the state, and the batches that led to it, in PostgreSQL. */
#ifndef DSDN_SERVICES_MIRROR_MIRROR_H
#define DSDN_SERVICES_MIRROR_MIRROR_H

#include "log/error.h"
#include "services/host/options.h"

struct mirror_options {
    struct host_options host;
    const char *to;     /* connection string; "": from the environment */
    const char *schema; /* of the tables */
    const char *log;    /* log directory or archive; NULL: Celestia is followed */
    const char *listen; /* HOST:PORT */
    bool events;        /* a row for each event too */
    bool once;          /* return when the tables have the whole log */
};

/* mirror_run returns when the mirror is stopped or fails.  If it is stopped while a connection attempt hangs, it ends the
 * process after three seconds. */
int mirror_run(const struct mirror_options *options, struct dsdn_error *error);

#endif
