/* funds.h: the one balance and the one date of a key and its spaces (docs/reference/rent.md).  Amounts are
 * base units. */
#ifndef DSDN_CLIENT_FUNDS_H
#define DSDN_CLIENT_FUNDS_H

#include "client/agent.h"

/* Within a call. */
struct dsdn_funds client_funds(const struct dsdn *a);

/* client_funds_mark notes the date before a call first spends tokens.  client_funds_tell then says if it has
 * come closer. */
void client_funds_mark(struct dsdn *a);
void client_funds_tell(struct dsdn *a);

/* ---- recent_fees.c ---- */

void client_fees_note(const struct dsdn *a, uint64_t units);
/* The fees of one backup to this bucket.  They count for as long as the home has a schedule for it. */
void client_fees_note_backup(const struct dsdn *a, const char *bucket, uint64_t units);
/* The daily average of this home in the last 30 days, and at least the fees of its nightly backups.  The most
 * expensive day is left out, since it may not recur. */
uint64_t client_fees_per_day(const struct dsdn *a);

#endif
