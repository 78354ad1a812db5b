/* reducer_check.h: checks what the engine assumes about reducers.  No event, deadline or migration inserts
 * more rows than it declares, a rejected event changes no row, and keys, lengths and indexes stay valid.  It
 * is too slow for a service; fixtures use it. */
#ifndef DSDN_STATEMACHINE_REDUCER_CHECK_H
#define DSDN_STATEMACHINE_REDUCER_CHECK_H

#include "statemachine/engine.h"

/* The first mistake of a reducer in a batch. */
struct dsdn_reducer_fault {
    uint32_t op;       /* the event's number in the batch; UINT32_MAX for a deadline or a migration */
    char message[224]; /* empty: there is no mistake */
    const struct dsdn_table_desc *table; /* of the row that it concerns; NULL: none */
    uint8_t key[DSDN_KEY_MAX];
};

/* dsdn_engine_apply_checked applies the batch like dsdn_engine_apply, even if it finds a mistake.  The engine
 * needs the option `fingerprint`, and keeps its observer.  After NO_MEMORY it can only be freed. */
int dsdn_engine_apply_checked(struct dsdn_engine *e, struct dsdn_prepared *p,
                              struct dsdn_reducer_fault *fault, struct dsdn_error *error);

/* dsdn_engine_end_step lets an observer see the rows of each step: those in old_values from `first` on are
 * recorded again when they are next touched.  It returns where the next step's entries start.  The
 * fingerprint is not affected. */
uint32_t dsdn_engine_end_step(struct dsdn_engine *e, uint32_t first);

/* dsdn_state_row_of returns the row with this key in any table, or DSDN_NO_ROW. */
static inline uint32_t dsdn_state_row_of(const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    const struct dsdn_table *t = &s->tables[table];
    return dsdn_table_find(t, key, t->desc->key_len, t->row_size,
                           dsdn_key_hash(&s->hash_key, key, t->desc->key_len));
}

/* dsdn_state_differs tells whether a row is no longer what it was.  It needs the option `fingerprint`. */
bool dsdn_state_differs(const struct dsdn_state *s, const struct dsdn_old_value *old);

#endif
