/* blame.h: outcomes that also say what the rule refused on (statemachine/blame.h).
 *
 *     if (known->status == DSDN_NODE_CLOSED) return DSDN_UNMET_BY(s, NODE_CLOSED, known->status);
 *
 * Use them where one value decides.  `why` names no row for a plain DSDN_UNMET or DSDN_RESULT. */
#ifndef DSDN_ROLES_BLAME_H
#define DSDN_ROLES_BLAME_H

#include "roles/reducers.h"
#include "statemachine/blame.h"

#define DSDN_UNMET_BY(s, name, cell)  dsdn_blame((s), DSDN_UNMET(name), &(cell))
#define DSDN_RESULT_BY(s, name, cell) dsdn_blame((s), DSDN_RESULT(name), &(cell))

/* For an event that declares a row which exists.  `cell` is the one that differs, or the row. */
static inline dsdn_outcome dsdn_repeated(const struct dsdn_state *s, bool is_same, const void *cell)
{
    return dsdn_blame(s, is_same ? DSDN_RESULT(NO_EFFECT) : DSDN_RESULT(CONFLICT), cell);
}

void dsdn_account_blame(const struct dsdn_state *s, dsdn_outcome outcome, const uint8_t account[32],
                        uint64_t time_ms, uint64_t needs);

/* For an account that can spend less than it needs. */
static inline dsdn_outcome dsdn_short_of(const struct dsdn_state *s, dsdn_outcome outcome,
                                         const uint8_t account[32], uint64_t time_ms, uint64_t needs)
{
    if (dsdn_blame_wanted(s)) dsdn_account_blame(s, outcome, account, time_ms, needs);
    return outcome;
}

static inline dsdn_outcome dsdn_author_short_of(const struct dsdn_context *c, uint64_t needs)
{
    return dsdn_short_of(c->state, DSDN_UNMET(BALANCE_TOO_LOW), c->author, c->time_ms, needs);
}

static inline dsdn_outcome dsdn_above_max_fee(const struct dsdn_state *s, uint64_t fee, uint64_t max_fee)
{
    return dsdn_blame_amounts(s, DSDN_UNMET(FEE_ABOVE_MAX), NULL, "the fee is", fee, "but max_fee is",
                              max_fee);
}

#endif
