/* terms.h: how a validator may change its commission, for the reducer and for wallets. */
#ifndef DSDN_ROLES_DELEGATION_TERMS_H
#define DSDN_ROLES_DELEGATION_TERMS_H

#include "roles/tables.h"
#include "statemachine/catalogue.h"

enum { DSDN_COMMISSION_STEP_BPS = 100 }; /* the largest rise that delegators must accept at one time */

/* Does the change take effect only after commission_notice_ms? */
bool dsdn_commission_needs_notice(const struct dsdn_row_delegation_pool *pool, uint16_t commission);

/* OK, NO_EFFECT, COMMISSION_PENDING or COMMISSION_STEP. */
dsdn_outcome dsdn_commission_refusal(const struct dsdn_row_delegation_pool *pool, uint16_t commission);

#endif
