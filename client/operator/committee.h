/* committee.h: what a client asks the committee's members: who is online, and for optimistic receipts.  Both add their facts to
 * r->json, and need a call that has begun (agent_begin). */
#ifndef DSDN_CLIENT_COMMITTEE_H
#define DSDN_CLIENT_COMMITTEE_H

#include "client/agent.h"

/* client_committee_report takes seats and stakes from the log.  If no coordinator says who is offline, it warns and goes on. */
int client_committee_report(struct dsdn *a, const struct report *r, struct dsdn_error *error);

/* client_receipt_fetch waits until a workload is billed, and writes a coordinator's receipt for it to `document` after checking it. */
int client_receipt_fetch(struct dsdn *a, const uint8_t workload[32], struct dsdn_text *document, struct dsdn_error *error);

/* client_receipt_report checks a receipt against the log, and says what has become of it. */
int client_receipt_report(const struct report *r, struct dsdn_view document, struct dsdn_error *error);

#endif
