/* layout.h: the names that site generators and bundlers give to their files and folders. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_LAYOUT_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_LAYOUT_H

#include "client/agent.h"

#include <limits.h>

/* The usual output folders, in the order of preference.  Ends with NULL. */
extern const char *const layout_outputs[];

/* `names` ends with NULL.  Case is ignored. */
bool layout_is_one_of(const char *name, const char *const *names);
const char *layout_last_part(const char *path);
/* With its dot; "": none. */
const char *layout_extension(const char *path);

bool layout_has(const char *dir, const char *name);
bool layout_is_hugo(const char *dir);
/* layout_find_output gives the first usual output folder of `dir` that has index.html, or NULL. */
const char *layout_find_output(const char *dir);
/* layout_find_manual does the same for the folders of MkDocs, Sphinx and similar tools. */
const char *layout_find_manual(const char *dir);
/* layout_project_root writes the real path of `dir`, without its last part if that is a usual output folder.
 * It returns that part, which lies in `root` too, or NULL. */
const char *layout_project_root(const char *dir, char root[PATH_MAX]);

/* layout_warn_if_stale warns if the project that `pages` was built from has newer sources, or newer output in
 * another folder. */
void layout_warn_if_stale(const struct dsdn *client, const char *pages);

#endif
