/* forecast.h: all that an account pays for, and how long its tokens last (docs/reference/rent.md).
 *
 * Commands, servers, gateways and nodes all take their dates from here.  It finds the leases and the services
 * of the account in the state, and their usage in their rows (usage.h), so the answer needs no key.
 * products/storage/files/renewal.h then computes the dates.  Amounts are base units. */
#ifndef DSDN_STORAGE_REMOTE_FORECAST_H
#define DSDN_STORAGE_REMOTE_FORECAST_H

#include "products/storage/remote/payer.h"
#include "products/storage/files/renewal.h"

/* What only the caller knows.  All may be zero. */
struct forecast_hints {
    struct dsdn_view
        owners;             /* further keys of the account, 32 bytes each, such as spaces that do not renew */
    bool has_nights;        /* the account has nightly backups */
    const uint8_t *reader;  /* a key, ... */
    uint64_t reads_per_day; /* ... and what it spends on downloads */
};

struct forecast {
    const struct follower *follower;
    uint8_t account[32];
    struct dsdn_rent_pool pool;
    uint64_t fees_per_day; /* of all members of the pool, with downloads */
    uint64_t services_per_month;
    uint64_t empty_ms; /* when the account first cannot pay; UINT64_MAX: never */
    uint64_t rows;     /* of objects, that were read */
    struct dsdn_buffer members, locks, charges;
};

/* For the account that pays for an owner, which is the owner's own unless its lease has another payer.
 * Without memory, the account counts as empty. */
void forecast_open(struct forecast *f, const struct follower *follower, const uint8_t owner[32],
                   const struct forecast_hints *hints);
/* Accepts one that is zeroed. */
void forecast_close(struct forecast *f);

/* For the functions of products/storage/files/outlook.h; valid until the follower's next turn. */
struct dsdn_rent_view forecast_view(const struct forecast *f, const uint8_t owner[32]);

#endif
