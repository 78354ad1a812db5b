/* renewal.h: leases that renew from their payer's account (docs/reference/rent.md).  No I/O.  Amounts are
 * base units. */
#ifndef DSDN_STORAGE_FILES_RENEWAL_H
#define DSDN_STORAGE_FILES_RENEWAL_H

#include "products/storage/files/outlook.h"

enum { DSDN_LIMIT_WARN_PERCENT = 80 };

struct dsdn_renewal {
    bool on;         /* the lease has a payer */
    bool turned_off; /* it has none, because somebody chose so */
    bool limited;    /* the payer is not the owner, so the members after `payer` apply */
    uint8_t payer[32];
    uint64_t limit;
    uint64_t drawn, drawn_for_ms; /* in the current period of the limit, and its age */
};
struct dsdn_renewal dsdn_renewal_of(const struct dsdn_rent_view *view);

/* What the rules would take from the payer's account at most, and what the owner may draw of that now. */
uint64_t dsdn_renewal_available(const struct dsdn_rent_view *view);
uint64_t dsdn_renewal_drawable(const struct dsdn_rent_view *view);

/* The rent that is compared with the limit once `bytes` more are declared. */
uint64_t dsdn_renewal_monthly_rent(const struct dsdn_rent_view *view, uint64_t bytes);
/* That rent or the draws, whichever is higher, in percent of the limit; 0 without one. */
uint64_t dsdn_renewal_limit_percent(const struct dsdn_rent_view *view);

/* A locked object.  When its lock ends, its owner's lease pays for it again. */
struct dsdn_rent_lock {
    uint8_t owner[32];
    uint64_t bytes, end_ms;
    bool is_extended; /* again and again, so it does not end */
};

/* An amount that the log takes from the account again and again, such as for the node of a service. */
struct dsdn_rent_charge {
    uint64_t amount, first_ms, period_ms;
    uint64_t end_ms; /* 0: it goes on */
};

/* A key whose costs the account bears.  Its rent counts only if its lease renews from the account. */
struct dsdn_rent_member {
    uint8_t owner[32];
    uint64_t per_day; /* what it spends beside that rent, first from its own balance */
};

/* What else an account pays for, now or later. */
struct dsdn_rent_pool {
    const struct dsdn_rent_member *members; /* in the order of their keys */
    size_t member_cnt;
    const struct dsdn_rent_lock *locks; /* of those, in the same order */
    size_t lock_cnt;
    const struct dsdn_rent_charge *charges;
    size_t charge_cnt;
};

/* NULL: the owner is none. */
const struct dsdn_rent_member *dsdn_rent_member(const struct dsdn_rent_pool *pool, const uint8_t owner[32]);

/* The owner's bytes in view->pool whose locks end within so many seconds; UINT64_MAX counts them all. */
uint64_t dsdn_rent_unlocked_bytes(const struct dsdn_rent_view *view, uint64_t seconds);
/* Their rent from the ends of their locks until then.  A lock hands its deposit back, so that is not counted. */
uint64_t dsdn_rent_after_locks(const struct dsdn_rent_view *view, uint64_t seconds);

/* When the lease falls into arrears that its payer cannot pay; UINT64_MAX: never.  0: it has no payer, or is
 * in such arrears. */
uint64_t dsdn_renewal_until(const struct dsdn_rent_view *view, const struct dsdn_rent_pool *pool);
/* When the account view->owner first cannot pay all of view->pool; UINT64_MAX: never. */
uint64_t dsdn_account_lasts_until(const struct dsdn_rent_view *view);

#endif
