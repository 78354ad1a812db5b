/* rent.h: our lease, from which everything that we store is paid (docs/reference/rent.md). */
#ifndef DSDN_CLIENT_RENT_H
#define DSDN_CLIENT_RENT_H

#include "client/money/quote.h"
#include "products/storage/files/outlook.h"

enum { RENT_WRITE_DAYS = 30 }; /* that a write pays for by default */

/* client_rent_ahead pays what a quote says, and waits until the log has it.  With `confirm` it states the price first; INCOMPLETE, before anything is
 * paid, when we have too little: the message says how much, and where it has to go.  Nothing where storage is free. */
int client_rent_ahead(struct dsdn *a, const struct quote *q, bool confirm, struct dsdn_error *error);

/* client_rent_begin does the same without waiting, so that a declaration can share the payment's batch.  The caller must not succeed
 * before client_rent_finish has, which waits.  client_rent_has_ended: it would not have to. */
struct rent_payment {
    bool is_under_way;
    uint64_t units, funds_before;
};
int client_rent_begin(struct dsdn *a, const struct quote *q, bool confirm, struct rent_payment *p, struct dsdn_error *error);
bool client_rent_has_ended(const struct dsdn *a, const struct rent_payment *p);
int client_rent_finish(struct dsdn *a, struct rent_payment *p, struct dsdn_error *error);

/* client_rent_view: an owner's rent as of now; valid until the agent's next turn. */
struct dsdn_rent_view client_rent_view(const struct dsdn *a, const uint8_t owner[32]);

/* client_rent_outlook counts on renewals, if client_rent_renews. */
struct dsdn_rent_outlook client_rent_outlook(const struct dsdn *a, const uint8_t owner[32]);
bool client_rent_renews(const struct dsdn *a, const uint8_t owner[32]);

/* These apply products/storage/remote/rent_keeper.h to our key, or to a space of ours. */
struct rent_keeper client_rent_keeper(const struct dsdn *a, const uint8_t owner[32]);
void client_rent_record(const struct dsdn *a, const uint8_t owner[32], const struct rent_keeper *keeper,
                        uint64_t days, uint64_t paying);
void client_rent_tell_move(const struct dsdn *a, const uint8_t owner[32], const struct rent_keeper *keeper,
                           uint64_t after_ms);
/* client_rent_check_move fails with INCOMPLETE if a write gives up a date that the user has named.  `price`
 * would keep it. */
int client_rent_check_move(const struct dsdn *a, const struct rent_keeper *keeper, uint64_t after_ms,
                           uint64_t price, struct dsdn_error *error);

/* client_rent_top_up is the rent that a write pays even if it has nothing new to store: for `days`, or with 0
 * for the default once a quarter of that is used. */
uint64_t client_rent_top_up(const struct dsdn *a, const uint8_t owner[32], uint32_t days);
/* client_rent_keep_alive pays that, as far as the account reaches; the caller has the lock of writers.  A
 * shortfall is a warning, or INCOMPLETE if the paid time ends within a week. */
int client_rent_keep_alive(struct dsdn *a, const uint8_t owner[32], uint32_t days, struct dsdn_error *error);

/* client_rent_is_far: the time is more than 100 years away.  client_rent_date says only that of such a time, and is otherwise report_date.
 * `out` has REPORT_DATE_LEN bytes. */
bool client_rent_is_far(const struct dsdn *a, uint64_t time_ms);
const char *client_rent_date(const struct dsdn *a, uint64_t time_ms, char *out);

/* client_rent_is_due: dsdn_renew_rent would pay something. */
bool client_rent_is_due(const struct dsdn *a, const uint8_t owner[32], uint64_t days);

/* client_rent_loss_pending: data of our key, or of a space of ours, was deleted for lack of rent, and client_rent_dismiss_loss has not
 * been called since. */
bool client_rent_loss_pending(const struct dsdn *a, const uint8_t owner[32]);
int client_rent_dismiss_loss(const struct dsdn *a, struct dsdn_error *error);

/* client_rent_warn gives the warnings about our lease and those of our spaces.  The client is connected. */
void client_rent_warn(struct dsdn *a);

/* client_rent_check_object fails with NOT_FOUND if the object (a row, or DSDN_NO_ROW) was deleted for lack of rent. */
int client_rent_check_object(const struct dsdn *a, uint32_t row, struct dsdn_error *error);

/* client_rent_write_metrics replaces a file with the metrics of an owner and, for our own key, of its spaces. */
int client_rent_write_metrics(const struct dsdn *a, const uint8_t owner[32], const char *path, struct dsdn_error *error);

#endif
