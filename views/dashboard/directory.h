/* directory.h: the log directory of a follower (statemachine/follow.h) as what a dashboard reads, beside
 * whoever writes it. */
#ifndef DSDN_VIEWS_DASHBOARD_DIRECTORY_H
#define DSDN_VIEWS_DASHBOARD_DIRECTORY_H

#include "views/dashboard/reader.h"
#include "log/store.h"

struct directory {
    const char *path;

    /* of the dashboard's jobs */
    struct dsdn_store *store;
    struct dsdn_source *source;
    struct dsdn_engine *engine;
};

/* directory_log describes the log in d->path.  d outlives the dashboard.  Its index is left alone: a process
 * may have that open only once. */
struct dashboard_log directory_log(struct directory *d);

#endif
