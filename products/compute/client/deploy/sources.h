/* sources.h: the files of a project that may be deployed.  Pages and input are chosen from this list.
 *
 * It lacks what products/storage/patterns/private_files.h lists.  A symbolic link stands for the listed files that it leads to, so it cannot bring in
 * anything from outside the project, or anything that is left out. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SOURCES_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SOURCES_H

#include "client/agent.h"
#include "products/storage/client/folders/private.h"
#include "products/storage/patterns/exclusions.h"

struct source {
    char *name;
    const char *real; /* the name of the regular file that has its content; NULL: a link that leads to nothing in the list */
    uint64_t size;
};

struct sources {
    struct source *files; /* sorted by name */
    size_t cnt, cap;
    struct folder_items items;
    struct folder_tree tree;
    struct exclusions *exclusions; /* to be checked once the build has made all files */
    size_t pointer_cnt;            /* found by sources_check_content */
};

/* sources_scan fails with USAGE if the list would have a secret key, or a file that cannot be stored.  `dir` outlives the list, which is
 * freed after a failure too. */
int sources_scan(struct sources *s, const struct dsdn *client, const char *dir, struct dsdn_error *error);
void sources_free(struct sources *s);

/* sources_below gives the files whose names begin with `prefix`, and their number. */
size_t sources_below(const struct sources *s, const char *prefix, const struct source **first);
/* NULL also for a link that leads to nothing. */
const struct source *sources_find(const struct sources *s, const char *name);

/* sources_open follows no link, and fails if the size has changed since the scan. */
int sources_open(struct sources *s, const struct source *file, int *fd, struct dsdn_error *error);
/* *bytes is for free(). */
int sources_read(struct sources *s, const struct source *file, size_t max, uint8_t **bytes, struct dsdn_error *error);

/* sources_check_content fails with USAGE if a file that is deployed only stands for its content, as in a checkout
 * without Git LFS.  With `force` it warns. */
int sources_check_content(struct sources *s, const struct dsdn *client, const struct source *file, bool force,
                          struct dsdn_error *error);

#endif
