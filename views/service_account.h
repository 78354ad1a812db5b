/* service_account.h: the sums and incidents of one owner's tier.  For service_meter.c. */
#ifndef DSDN_VIEWS_SERVICE_ACCOUNT_H
#define DSDN_VIEWS_SERVICE_ACCOUNT_H

#include "views/amounts.h"
#include "views/service_level.h"

/* Running totals of all periods, so that an account needs no work while its data does not change. */
struct service_totals {
    uint64_t elapsed_ms, unseen_ms;
    dsdn_u128 price_ms;
};

struct service_clock {
    uint64_t start_ms, end_ms, now_ms;
    uint64_t first_ms; /* of the state that the replay began with; 0: the genesis */
    struct service_totals totals;
};

/* Sums over chunks and stripes.  Bytes are counted as for rent. */
struct service_stock {
    uint64_t bytes, uncovered_bytes;
    uint64_t failing, unreadable;
};

struct service_account {
    uint8_t tier;
    struct service_stock stock;
    struct service_totals settled;
    dsdn_u128 byte_price_ms;
    bool in_incident;
    struct incident incident;
    struct service_level level;
};

/* service_settle is due before the stock changes, and service_review once all changes of a batch are in. */
void service_settle(struct service_account *a, const struct service_clock *clock);
void service_review(struct service_account *a, const struct service_clock *clock);
/* A chunk or stripe has been failing since this time. */
void service_note_recovery(struct service_account *a, const struct service_clock *clock, uint64_t since_ms);
void service_note_event(struct service_account *a, const struct service_clock *clock,
                        struct incident_event event);

/* service_conclude completes a->level, after which only service_restart may follow. */
void service_conclude(struct service_account *a, const struct service_clock *clock);
void service_restart(struct service_account *a, const struct service_clock *clock);

#endif
