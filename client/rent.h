/* rent.h: our lease, from which everything that we store is paid (docs/how-to/pay-rent.md). */
#ifndef DSDN_CLIENT_RENT_H
#define DSDN_CLIENT_RENT_H

#include "client/quote.h"
#include "sinks/files/outlook.h"

#define RENT_DATE_LEN 32u

/* rent_date writes a time of the log as people read it, in UTC. */
const char *rent_date(uint64_t time_ms, char out[RENT_DATE_LEN]);

/* rent_now: the time by the clock, or the log's when that is ahead: rent runs on while nobody says anything. */
uint64_t rent_now(const struct agent *a);

/* rent_ahead pays what a quote says, and waits until the log has it.  It says what that is first; INCOMPLETE, before anything is
 * paid, when we have too little: the message says how much, and where it has to go.  Nothing where storage is free. */
int rent_ahead(struct agent *a, const struct quote *q, struct dsdn_error *error);

/* rent_view: an owner's rent as of now; valid until the agent's next turn. */
struct dsdn_rent_view rent_view(const struct agent *a, const uint8_t owner[32]);

/* ---- rent_notice.c ---- */

/* rent_warn prints, even with --quiet, that our files will soon be deleted, or were. */
void rent_warn(const struct agent *a);
void rent_tell_deletion_date(const struct agent *a);

/* rent_loss_pending: files of ours were deleted for lack of rent, and rent_dismiss_loss has not been called since. */
bool rent_loss_pending(const struct agent *a);
int rent_dismiss_loss(const struct agent *a, struct dsdn_error *error);

/* rent_check_object fails with NOT_FOUND if the object (a row, or DSDN_NO_ROW) was deleted for lack of rent. */
int rent_check_object(const struct agent *a, uint32_t row, struct dsdn_error *error);

/* rent_check_days fails with INCOMPLETE if the rent of --owner, or ours, lasts for less than --min-days. */
int rent_check_days(const struct agent *a, struct dsdn_error *error);

/* rent_write_metrics writes a file in Prometheus' text format. */
int rent_write_metrics(const struct agent *a, const uint8_t owner[32], const char *path, struct dsdn_error *error);

/* why_money tells the story of a receipt, of what a node earned, or of an owner's lease, whichever the key is of; false: of none.
 * (why_money.c) */
bool why_money(const struct agent *a, const uint8_t key[32]);

#endif
