/* row_answer.h: what a ledger's state answers to GET /row and /rows (docs/reference/ledger-api.md).
 *
 * A server answers with this code, and `dsdn-replay answer` repeats a signed answer with it.  So the answer
 * follows from the request's target and the state, and from nothing else.  A change to it can make an honest
 * signer's old answer look false, and then needs a new version of docs/formats/answer.md. */
#ifndef DSDN_VIEWS_LISTS_ROW_ANSWER_H
#define DSDN_VIEWS_LISTS_ROW_ANSWER_H

#include "log/json.h"
#include "statemachine/engine.h"
#include "views/lists/selection.h"

#define ROW_ANSWER_TAG "dsdn/answer/1" /* of the hash that is signed */

/* ---- one row ---- */

uint32_t row_find(const struct dsdn_state *s, uint32_t table, const uint8_t *key);
/* Writes the members `table` and `key`. */
void row_write_name(struct dsdn_text *t, const struct dsdn_table_desc *table, const uint8_t *key);
/* The same, and `row`, which is null for an absent key. */
void row_write_entry(struct dsdn_text *t, const struct dsdn_state *s, uint32_t table, const uint8_t *key);

/* NULL, and NOT_FOUND: there is none of this name. */
const struct dsdn_table *row_table_named(const struct dsdn_engine *e, const char *name,
                                         struct dsdn_error *error);

/* ---- questions ---- */

/* Its texts are decoded, and NULL if they are not given. */
struct row_question {
    char *memory;
    bool is_page, proves;
    const char *table, *key, *after, *limit;
    struct selection_query selection;
};

/* Reads a target such as "/row/account?key=7".  USAGE: it is no such question.  Free it in any case. */
int row_question_parse(const char *target, struct row_question *q, struct dsdn_error *error);
void row_question_free(struct row_question *q);

/* Tables have no order by key, so a page without an index needs the table sorted.  `by_key` has one such list
 * or NULL for each table of the state.  Missing ones are added, and the caller frees them. */
struct row_orders {
    uint32_t *by_key[DSDN_STATE_TABLES_MAX];
};
void row_orders_forget(struct row_orders *orders);

/* Writes the answer's members into an open object.  NOT_FOUND: the state has no such table or index.  USAGE:
 * a value does not fit. */
int row_answer_write(struct dsdn_text *t, struct dsdn_engine *e, const struct row_question *q,
                     struct row_orders *orders, struct dsdn_error *error);

#endif
