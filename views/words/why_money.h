/* why_money.h: what `why` says in words about rows of money: receipts, what nodes earned, leases
 * (views/words/money_story.h) and the supply.  For other tables nothing. */
#ifndef DSDN_VIEWS_WORDS_WHY_MONEY_H
#define DSDN_VIEWS_WORDS_WHY_MONEY_H

#include "views/words/money_story.h"
#include "statemachine/engine.h"

/* The row as it was last. */
struct why_money {
    bool there;
    struct dsdn_row_receipt receipt;
    struct dsdn_row_lease lease;
};

/* Whether the functions below write anything for rows of this table. */
bool why_money_covers(uint32_t table);

/* why_money_step writes what the row of a key went through in a step; each line begins with four spaces. */
void why_money_step(struct why_money *w, const struct dsdn_state *s, uint32_t table, const uint8_t *key,
                    const struct dsdn_step *step, struct dsdn_text *t);

/* why_money_receipt writes the whole story of a receipt, if its row is still there. */
void why_money_receipt(const struct dsdn_state *s, const uint8_t receipt[32], struct dsdn_text *t);

/* why_money_refused: event `op` of a batch was about the row and did not count; false, and nothing,
 * otherwise. */
bool why_money_refused(uint32_t table, const uint8_t *key, const struct dsdn_prepared *p, uint32_t op,
                       struct dsdn_text *t);

/* why_money_now writes how the row stands at the end, and what comes next. */
void why_money_now(const struct dsdn_state *s, uint32_t table, const uint8_t *key, struct dsdn_text *t);

/* why_money_moved gives the reason, amount and counterparty of a movement, if the row is an account that it touches. */
struct dsdn_movement;
void why_money_moved(uint32_t table, const uint8_t *key, const struct dsdn_movement *m, struct dsdn_text *t);

#endif
