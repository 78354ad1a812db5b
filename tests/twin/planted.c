/* planted.c: bugs for twin-replay-planted, which keep every invariant.  Only a second implementation finds
 * them. */
#include "roles/economy/effects.h"
#include "roles/reducers.h"

__typeof__(dsdn_issuance) __real_dsdn_issuance, __wrap_dsdn_issuance;
uint64_t __wrap_dsdn_issuance(const struct dsdn_context *c, uint64_t power, uint64_t window_ms)
{
    return __real_dsdn_issuance(c, power, window_ms) / 2;
}

__typeof__(dsdn_reduce_transfer) __wrap_dsdn_reduce_transfer;
dsdn_outcome __wrap_dsdn_reduce_transfer(struct dsdn_context *c, const struct dsdn_ev_transfer *e)
{
    (void)c, (void)e;
    return DSDN_RESULT(LIMIT);
}
