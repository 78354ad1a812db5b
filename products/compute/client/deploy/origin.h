/* origin.h: tells a new version of a project from another project that gets the same name
 * (docs/reference/deploy.md). */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_ORIGIN_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_ORIGIN_H

#include "products/compute/client/deploy/project.h"
#include "products/compute/client/deploy/store.h"

/* What a new artifact keeps of the current deployment. */
struct overlap {
    uint64_t files, same_files; /* of the current one, without its record and results */
    uint64_t pages, same_pages, removed_pages;
};

enum origin_verdict { ORIGIN_SAME, ORIGIN_UNSURE, ORIGIN_OTHER };

/* origin_mark sets d->origin. */
void origin_mark(const struct project *p, struct deployment *d);
/* origin_judge may read the home page of the selected bucket. */
enum origin_verdict origin_judge(struct store *s, const struct project *p, const struct deployment *current,
                                 const struct deployment *d, const struct overlap *overlap);

#endif
