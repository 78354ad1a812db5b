/* build_watch.h: stops a deployment whose build has read a private file.
 *
 * Compilers and `npm run build` run in the project's folder, where their caches and workspaces are.  Whatever
 * they read may be in their output, in any form, so inotify reports each private file that is opened
 * meanwhile.  This prevents accidents; a build runs with the user's permissions, and can evade it. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_BUILD_WATCH_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_BUILD_WATCH_H

#include "products/compute/client/deploy/project.h"

struct build_watch {
    struct project *project;
    struct word_list names;     /* of the private files */
    struct watched_file *files; /* for each name */
    int fd;
};

/* End the watch after a failure too. */
int build_watch_begin(struct build_watch *w, struct project *p, struct dsdn_error *error);

/* Returns `rc`, the result of the build, unless that is 0. */
int build_watch_end(struct build_watch *w, int rc, struct dsdn_error *error);

/* The same for a build script.  It may copy a private file to a name that is private too.  It may also read
 * a .env, whose secrets outgoing.h seeks in all that is sent. */
int build_watch_end_script(struct build_watch *w, int rc, struct dsdn_error *error);

#endif
