/* consent.h: a ledger's approvers and their pending decisions (statemachine/approvers.h), for people and as
 * JSON.  Nothing here names a ledger's catalogue, events or rows. */
#ifndef DSDN_VIEWS_REPORTS_CONSENT_H
#define DSDN_VIEWS_REPORTS_CONSENT_H

#include "log/json.h"
#include "statemachine/approvers.h"

enum { CONSENT_TEXT_LEN = 200 };

/* "the approval of 2 of 3 approvers, and a notice of 7 days" */
const char *consent_terms_text(const struct dsdn_approvers *a, char out[CONSENT_TEXT_LEN]);
/* "approved by 1 of the 2 approvers that are needed" */
const char *consent_text(const struct dsdn_consent *c, char out[CONSENT_TEXT_LEN]);
/* "NOT_APPROVED", "IN_NOTICE" or "APPROVED" */
const char *consent_stage_name(enum dsdn_consent_stage stage);

/* The value of `approvers` in GET /ledger. */
void consent_write_approvers(struct dsdn_text *t, const struct dsdn_state *s);

#endif
