/* budget.h: the limit of what a command pays for its jobs.  Amounts are base units.
 *
 * Each job counts with the most that it can cost: its fee or the slot that it rents, its files, and its
 * reads. Refunds are not taken off.  The balance would show them, but it also shows what others send, and a
 * limit must not depend on that. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_EACH_BUDGET_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_EACH_BUDGET_H

#include "products/compute/client/catalog/run.h"
#include "products/compute/client/work/privacy.h"
#include "products/compute/client/work/series.h"

enum { EACH_SLOTS_MAX = 8 }; /* nodes that one command rents slots from */

/* What is known when the first job is about to be paid. */
struct each_forecast {
    uint64_t jobs, bytes; /* that are missing, and of their inputs */
    const struct local_image *image;
    const struct privacy *privacy; /* of that job, after its plan; NULL: it is public */
};

/* The limit that suffices if every job uses all its time.  Within the call that submits the first. */
int each_budget_limit(struct dsdn *a, const struct each_forecast *forecast, const struct job *first,
                      const struct work_price *price, uint64_t *limit, struct dsdn_error *error);

#endif
