/* meter.h: computes statements of usage from a replay (docs/reference/invoices.md).  It is the only
 * code that counts what an account has used: `dsdn invoice`, `dsdn-replay invoice` and the pilot's report
 * all print its results.
 *
 * It reads only the log, and no key, so every reader gets the same statement.  For the same reason nothing
 * may depend on row numbers, on the other accounts that are metered, or on where the replay began.
 *
 * Each movement of tokens that touches a key becomes a line.  Rent is the exception: it runs by the second,
 * and nodes collect it much later, so storage costs what the unused rent has lost.  That is divided among
 * the key's buckets by the byte-seconds of their live copies.
 *
 * An account also pays for other keys, which become parts of its statement while the log ties them to it:
 *
 * - a key whose lease renews from the account;
 * - the key that stores the files of its workloads.  Its lease never has a payer.  The tie begins when the
 *   account pays its rent, and it either has no tokens or gets some in that transaction, or when a workload
 *   of the account runs a program of that key.  It ends with the first batch of a day at which the state has
 *   no such workload, and that payment is a day old;
 * - a key that the reader names.
 *
 * So the ties at the start of a period follow from the STATEMENT_LOOKBACK_MS before the last batch that
 * precedes it. */
#ifndef DSDN_VIEWS_STATEMENT_METER_H
#define DSDN_VIEWS_STATEMENT_METER_H

#include "views/statement.h"

#define STATEMENT_LOOKBACK_MS (2 * UINT64_C(86400000))

struct statement_meter;

/* `period` gives the times.  NULL: no memory. */
struct statement_meter *statement_meter_new(const struct statement *period);
/* Accepts NULL. */
void statement_meter_free(struct statement_meter *m);

/* Before the first state, say whose statements are wanted.  This one is the caller's, and has its owner, and
 * a part for each key that the reader names. */
void statement_meter_add(struct statement_meter *m, struct statement *statement);
/* These are the meter's.  owner NULL: one for every key that ever has tokens or a lease. */
void statement_meter_add_own(struct statement_meter *m, const uint8_t *owner);

/* The engine tracks changed rows and records movements.  Call this with its first state and NULL, and then
 * after each batch; dsdn_engine_seen is due after each call.  INCOMPLETE: the first state is too late for the
 * period.  INVARIANT: the movements do not add up to the state.  NO_MEMORY. */
int statement_meter_batch(struct statement_meter *m, const struct dsdn_state *s,
                          const struct dsdn_prepared *batch, struct dsdn_error *error);
/* The log has no further batch before this time.  True: the period is over. */
bool statement_meter_reach(struct statement_meter *m, uint64_t time_ms);
/* Ends the statements, at the latest time that is known if the period is not over.  The engine must still
 * exist.  It leaves `final` and the tiers to the caller.  NO_MEMORY. */
int statement_meter_finish(struct statement_meter *m, struct dsdn_error *error);

/* The finished statements, by owner. */
size_t statement_meter_count(const struct statement_meter *m);
struct statement *statement_meter_at(const struct statement_meter *m, size_t i);

#endif
