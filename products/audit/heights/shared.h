/* shared.h: a source on the network that the ranges of an audit read too, each in a child process with links
 * of its own.  A child uses its copy of the source as any follower does, from `begin` on. */
#ifndef DSDN_AUDIT_HEIGHTS_SHARED_H
#define DSDN_AUDIT_HEIGHTS_SHARED_H

#include "adapters/days/checkpoints.h"
#include "products/audit/heights/source.h"

#define RANGES_HOME "ranges.tmp" /* their files, in the directory of the log that they derive */

struct shared_source_ops {
    unsigned children_max;

    /* In the parent.  `list` reads the list of published checkpoints.  `introduce` says what is said before
     * the first height.  `idle` keeps the links alive.  `catch_up` follows the ranges, or the decision to
     * have none, and may raise the source's last height. */
    bool (*list)(struct height_source *s, struct dsdn_buffer *text);
    int (*introduce)(struct height_source *s, struct dsdn_error *error);
    void (*idle)(struct height_source *s);
    void (*catch_up)(struct height_source *s);

    /* In a child.  `detach` comes first, and leaves the parent's links and files alone. */
    int (*detach)(struct height_source *s, const struct audit_options *options, struct dsdn_error *error);
    int (*download)(struct height_source *s, const struct days_checkpoint *checkpoint, FILE *to,
                    struct dsdn_error *error);
};

#endif
