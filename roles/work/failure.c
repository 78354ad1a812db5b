#include "roles/work/failure.h"

#include "roles/amount.h"
#include "roles/rules.h"

bool dsdn_work_pays_for_use(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return w->kind == DSDN_WORK_IMAGE && w->pricing == DSDN_PRICING_TARIFF &&
           dsdn_state_rule(s, failed_image_pays_for_use);
}

/* The result of an image is never voided, so no other one that has failed has a row in `execution`. */
const struct dsdn_row_execution *dsdn_work_differing(const struct dsdn_state *s,
                                                     const struct dsdn_row_workload *w)
{
    if (w->kind != DSDN_WORK_IMAGE || w->state != DSDN_WORK_FAILED) return NULL;
    uint32_t row = dsdn_execution_find(s, w->workload);
    return row == DSDN_NO_ROW ? NULL : dsdn_execution_at(s, row);
}

bool dsdn_work_only_refused(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    return dsdn_work_pays_for_use(s, w) && w->demoted_len && !w->tries && w->state != DSDN_WORK_ASSIGNED &&
           dsdn_execution_find(s, w->workload) == DSDN_NO_ROW;
}

/* The middle one of three times, or the lower of two.  Before protocol 8.0.0 only the assigned node can state
 * one. */
static uint64_t time_of_majority(const struct dsdn_row_workload *w, const struct dsdn_row_execution *x)
{
    const bool ascending = w->second_cpu_ns < w->third_cpu_ns;
    const uint64_t low = ascending ? w->second_cpu_ns : w->third_cpu_ns;
    const uint64_t high = ascending ? w->third_cpu_ns : w->second_cpu_ns;
    if (high && x->instructions > high) return high;
    return x->instructions < low ? low : x->instructions;
}

static uint64_t worth_of_use(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    const struct dsdn_row_execution *x = dsdn_work_differing(s, w);
    if (!x) return 0;
    const uint64_t cpu_ns = time_of_majority(w, x);
    const struct dsdn_row_workload used = {
        .kind = w->kind, .cpu = 1, .steps_max = cpu_ns ? cpu_ns : 1, .replicas = w->replicas};
    return dsdn_work_worth(s, &used);
}

uint64_t dsdn_work_forfeit(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint64_t escrow)
{
    if (w->kind == DSDN_WORK_WASM || w->kind == DSDN_WORK_MATRIX) return 0;
    uint64_t worth = dsdn_work_worth(s, w), most = worth < escrow ? worth : escrow;
    uint64_t cost = dsdn_capped_add(dsdn_part_of(most, w->tries, DSDN_WORK_TRIES), worth_of_use(s, w));
    return cost < most ? cost : most;
}
