/* consent.h: how the engine and the built-in reducers change the rows of statemachine/approvers.h.  The rows
 * are reserved. */
#ifndef DSDN_STATEMACHINE_CONSENT_H
#define DSDN_STATEMACHINE_CONSENT_H

#include "statemachine/approvers.h"

/* The approvers have passed dsdn_approvers_check, and the first rules are recorded. */
void dsdn_consent_begin(struct dsdn_state *s, const struct dsdn_approvers *first);

dsdn_outcome dsdn_consent_adopt(struct dsdn_context *c, const struct dsdn_approvers *first);
dsdn_outcome dsdn_consent_approve(struct dsdn_context *c, const struct dsdn_proposal *rules,
                                  bool waives_notice, uint64_t signed_ms);
/* Also appoints them, if they have consent now. */
dsdn_outcome dsdn_consent_propose(struct dsdn_context *c, const struct dsdn_approvers *next,
                                  bool waives_notice, uint64_t signed_ms);
dsdn_outcome dsdn_consent_withdraw(struct dsdn_context *c, uint64_t signed_ms);
/* Notes who has consented to the rules that a valid batch is about to record. */
void dsdn_consent_note(struct dsdn_context *c, const struct dsdn_proposal *rules);

#endif
