/* account.h: the sums and incidents of one owner's tier.  For meter.c. */
#ifndef DSDN_VIEWS_TIERS_ACCOUNT_H
#define DSDN_VIEWS_TIERS_ACCOUNT_H

#include "views/amounts.h"
#include "views/tiers/level.h"

/* Running totals of all periods, so that an account needs no work while its data does not change. */
struct tier_totals {
    uint64_t elapsed_ms, unseen_ms;
    dsdn_u128 price_ms;
};

struct tier_clock {
    uint64_t start_ms, end_ms, now_ms;
    uint64_t first_ms; /* of the state that the replay began with; 0: the genesis */
    struct tier_totals totals;
};

/* Sums over chunks and stripes.  Bytes are counted as for rent. */
struct tier_stock {
    uint64_t bytes, uncovered_bytes;
    uint64_t failing, unreadable;
};

struct tier_account {
    uint8_t tier;
    struct tier_stock stock;
    struct tier_totals settled;
    dsdn_u128 byte_price_ms;
    bool in_incident;
    struct incident incident;
    struct tier_level level;
};

/* tier_account_settle is due before the stock changes, and tier_account_review once all changes of a batch
 * are in. */
void tier_account_settle(struct tier_account *a, const struct tier_clock *clock);
void tier_account_review(struct tier_account *a, const struct tier_clock *clock);
/* A chunk or stripe has been failing since this time. */
void tier_account_note_recovery(struct tier_account *a, const struct tier_clock *clock, uint64_t since_ms);
void tier_account_note_event(struct tier_account *a, const struct tier_clock *clock,
                             struct incident_event event);

/* tier_account_conclude completes a->level, after which only tier_account_restart may follow. */
void tier_account_conclude(struct tier_account *a, const struct tier_clock *clock);
void tier_account_restart(struct tier_account *a, const struct tier_clock *clock);

#endif
