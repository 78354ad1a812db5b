/* slot_run.h: how a run in a rented slot is paid for.
 *
 * Its buyer pays for the hours of the contract, so no node bills the run, and no coordinator signs a receipt
 * for it.  Its receipt is a copy of what the log says about it instead.  That needs no signature, because it
 * is checked by making it again from the state. */
#ifndef DSDN_VIEWS_REPORTS_SLOT_RUN_H
#define DSDN_VIEWS_REPORTS_SLOT_RUN_H

#include "views/reports/report.h"

bool slot_run_is(const struct dsdn_state *s, const uint8_t workload[32]);

/* Writes the receipt of such a workload as a JSON object, unless `t` is NULL.  INCOMPLETE: it has no result.
 */
int slot_run_write(const struct dsdn_state *s, const uint8_t workload[32], struct dsdn_text *t,
                   struct dsdn_error *error);
/* Does the text claim to be such a receipt? */
bool slot_run_is_receipt(struct dsdn_view document);
/* Checks and explains one.  MALFORMED, WRONG_GENESIS; INCOMPLETE: the log no longer has the run; PROOF: the
 * log says something else. */
int report_slot_receipt(const struct report *r, struct dsdn_view document, struct dsdn_error *error);

/* Explains such a workload in any state, or a contract, with its payments.  False: the ID is neither. */
bool report_slot(const struct report *r, const uint8_t id[32]);

#endif
