/* clocks.h: compares a clock with those that the members of a fallback layer report (log/witness_clock.h).
 *
 * A clock agrees with a member's if they are at most DSDN_CLOCK_SLACK_MS apart.  A member that reports none
 * agrees with every clock, because nothing better can be learned from it. */
#ifndef DSDN_ADAPTERS_FALLBACK_CLOCKS_H
#define DSDN_ADAPTERS_FALLBACK_CLOCKS_H

#include "adapters/fallback.h"

/* How many keys of the set are present, and agree that it is time_ms.  now_ms is as for dsdn_certify_take. */
uint32_t dsdn_certify_agreeing(const struct dsdn_certify *c, const struct dsdn_signer_set *set,
                               uint64_t now_ms, uint64_t time_ms);

/* Whether as many members agree as a certificate needs.  It takes only a layer from dsdn_fallback_open. */
bool dsdn_fallback_confirms_clock(const struct dsdn_da *da, uint64_t time_ms);

#endif
