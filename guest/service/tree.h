/* tree.h: what /data held at one moment, as a hash for each block. */
#ifndef DSDN_GUEST_SERVICE_TREE_H
#define DSDN_GUEST_SERVICE_TREE_H

#include "guest/service/service.h"
#include "log/error.h"

/* tree_take freezes all processes, reads /data, and lets them go on.  It queues the differences from `old`
 * (NULL: an empty tree) in `changes`, unless that is NULL.  It returns NULL after a failure. */
struct tree *tree_take(const struct tree *old, uint64_t bytes_max, struct records *changes,
                       struct dsdn_error *error);
void tree_free(struct tree *tree);

#endif
