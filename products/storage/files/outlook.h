/* outlook.h: how long an owner's rent lasts, and when to warn about it.  No I/O.  Amounts are base units,
 * times are milliseconds.
 *
 * A scheduled price takes effect at a height of the DA layer, so its time is an estimate.  The live tariff is
 * taken to step towards what the last reported token price implies.  Increases are counted and decreases are
 * not, which errs on the side of an earlier date. */
#ifndef DSDN_STORAGE_FILES_OUTLOOK_H
#define DSDN_STORAGE_FILES_OUTLOOK_H

#include "roles/rent/queries.h"

#define DSDN_DAY_MS 86400000ull

struct dsdn_rent_view {
    const struct dsdn_state *state;
    const uint8_t *owner;
    uint64_t now_ms;
    uint64_t block_ms; /* average time between heights; 0: scheduled prices count from now on */
    const struct dsdn_rent_pool
        *pool; /* with it, dsdn_rent_foresee and dsdn_rent_outlook count renewals (renewal.h) */
};

struct dsdn_rent_outlook {
    uint64_t deletion_ms; /* when the files end; UINT64_MAX: never, because nothing is stored or storage is free */
    uint64_t arrears_ms;  /* when the grace period before that begins; the present if it has begun */
    uint64_t debt;        /* what must be paid to leave arrears */
    bool warn;            /* less than half of the time from the last upload to then is left; never below 7 days or above 30 */
    uint64_t lost_ms;     /* when it last ran out ... */
    uint32_t lost_cnt;    /* ... and how many objects were lost that way, and not deleted or declared again since */
    bool lost_uncounted;  /* their rows were erased, so lost_cnt is 1 */
};
struct dsdn_rent_outlook dsdn_rent_outlook(const struct dsdn_rent_view *view);

/* dsdn_rent_foresee is dsdn_rent_lease with the dates of the outlook.  It does not search the objects. */
bool dsdn_rent_foresee(const struct dsdn_rent_view *view, struct dsdn_lease_now *lease);

/* dsdn_rent_forecast is dsdn_rent_cost with the coming prices. */
uint64_t dsdn_rent_forecast(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds);

/* dsdn_rent_paid_until: when arrears begin with all that is declared, `bytes` more and `units` more;
 * UINT64_MAX: never. dsdn_rent_deletion adds the grace period. */
uint64_t dsdn_rent_paid_until(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t units);
uint64_t dsdn_rent_deletion(const struct dsdn_rent_view *view, uint64_t paid_until_ms);

struct dsdn_rent_budget {
    uint64_t units;
    uint64_t write_fees, renewal_fees; /* per day */
};
/* dsdn_rent_funded_until: when a balance no longer pays for both the rent and the fees. */
uint64_t dsdn_rent_funded_until(const struct dsdn_rent_view *view, const struct dsdn_rent_budget *budget);

/* dsdn_rent_needed: what must be paid now for everything, and `bytes` more, to stay out of arrears for so many seconds. */
uint64_t dsdn_rent_needed(const struct dsdn_rent_view *view, uint64_t bytes, uint64_t seconds);

/* dsdn_rent_renewal: what a renewal pays to last for `days`.  0 while more than three quarters of that time are left, so that a
 * daily timer does not pay daily. */
uint64_t dsdn_rent_renewal(const struct dsdn_rent_view *view, uint64_t days);

#endif
