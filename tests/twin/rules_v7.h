/* rules_v7.h: the twin's rules of protocol 7.0.0. */
#ifndef DSDN_TESTS_TWIN_RULES_V7_H
#define DSDN_TESTS_TWIN_RULES_V7_H

#include "tests/twin/rules_v6.h"

static inline bool v7(struct twin *t)
{
    return get(head(t), "version") >= DSDN_PROTOCOL(7, 0, 0);
}

rule founder_changed, ceremony_requested, renewal_set, renewal_declined;
effect renewal_review;

/* ---- committees (ceremony.c) ---- */

uint64_t epoch_end(struct twin *t);

/* ---- refusals (replica.c, spread.c) ---- */

void assignment_ends(struct twin *t, const uint8_t *subject, bool declined);
/* An assignment is about to end. */
void refusal_noted(struct twin *t, const struct fact *replica, bool declined);
/* An assignment is about to be inserted. */
void turn_taken(struct twin *t, struct fact *chunk);

/* ---- renewals (renewal.c), and what they need of the book (book.c) ---- */

/* The renewal whose current contract this is, or NULL. */
struct fact *renewal_of(struct twin *t, const struct fact *contract);
void renewal_ends(struct twin *t, struct fact *renewal);
void renewal_goes_on(struct twin *t, struct fact *contract);

bool sells_to(struct twin *t, const uint8_t *id, const uint8_t *buyer);
/* Completes a contract that has its parties, class, tier, slots, hours and price. */
void contract_starts(struct twin *t, struct fact *contract);
verdict ends_this_hour(struct twin *t, struct fact *contract);
void quote_goes(struct twin *t, struct fact *quote);
struct key quote_key(struct twin *t);

#endif
