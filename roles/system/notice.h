/* notice.h: from protocol 3.0.0 on, prices rise only with notice and in bounded steps (docs/rules/system.md, "Parameters"). */
#ifndef DSDN_ROLES_SYSTEM_NOTICE_H
#define DSDN_ROLES_SYSTEM_NOTICE_H

#include "roles/reducers.h"

/* dsdn_parameter_guarded: can it have only one scheduled change?  That holds for prices, the periods and bounds that protect
 * those who pay them, and the limits of the supply.  NULL is not guarded. */
bool dsdn_parameter_guarded(const struct dsdn_parameter_desc *parameter);

/* dsdn_parameter_wait returns the notice that a change needs, in heights. */
uint64_t dsdn_parameter_wait(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value);

/* dsdn_parameter_notice checks a change that takes effect in `wait` heights.
 * OK, STEP_TOO_LARGE or NOTICE_TOO_SHORT. */
dsdn_outcome dsdn_parameter_notice(const struct dsdn_state *s, const struct dsdn_parameter_desc *parameter, int64_t value,
                                   uint64_t wait);

/* dsdn_parameter_height is the height that scheduled changes are compared with: the batch's sequence number without a primary. */
static inline uint64_t dsdn_parameter_height(const struct dsdn_context *c)
{
    return c->has_primary ? c->origin.height : dsdn_head(c->state)->sequence;
}

/* dsdn_parameter_migrate drops the scheduled changes that protocol 3.0.0 would not accept at its activation. */
void dsdn_parameter_migrate(struct dsdn_context *c);

#endif
