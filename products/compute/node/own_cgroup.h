/* own_cgroup.h: `--compute-cgroup self`, for a node that systemd or a container runtime has given a cgroup.
 */
#ifndef DSDN_COMPUTE_NODE_OWN_CGROUP_H
#define DSDN_COMPUTE_NODE_OWN_CGROUP_H

#include "log/error.h"

#include <limits.h>

#define OWN_CGROUP "self"

/* Writes the directory of this process's cgroup, and moves the process into the child `main`, because a
 * cgroup that has processes cannot limit its children. */
int own_cgroup_vacate(char dir[PATH_MAX], struct dsdn_error *error);

#endif
