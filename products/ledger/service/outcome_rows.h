/* outcome_rows.h: the rows of the index of outcomes (outcomes.h), and a table of them in memory.
 *
 * The table is a queue in the order of the log with a hash table beside it.  New batches are added at one end
 * and rolled back from there, and old ones leave at the other.  Removing rows costs as much as the rows that
 * stay. */
#ifndef DSDN_LEDGER_SERVICE_OUTCOME_ROWS_H
#define DSDN_LEDGER_SERVICE_OUTCOME_ROWS_H

#include "log/hash_table.h"
#include "log/source.h"
#include "statemachine/nonces.h"
#include "statemachine/references.h"

struct outcome_row {
    uint8_t key[32];
    uint64_t sequence;
    union {
        struct {
            uint32_t bundle, rejected_cnt;
            uint32_t event;       /* the first rejected one, */
            dsdn_outcome outcome; /* and its outcome */
        };
        struct dsdn_nonces nonces;
    };
};

/* It has no key, since a reference does not remember the ID. */
static inline struct outcome_row outcome_of_reference(const struct dsdn_reference_use *use)
{
    return (struct outcome_row){.sequence = use->sequence,
                                .bundle = use->bundle,
                                .rejected_cnt = use->rejected_cnt,
                                .event = use->first_rejected,
                                .outcome = use->outcome};
}

/* Zeroed, it is empty. */
struct outcome_rows {
    struct outcome_row *rows; /* their sequences never fall */
    uint32_t cnt, cap;
    struct dsdn_hash_table oldest; /* the place of the oldest row with each key */
};

void outcome_rows_free(struct outcome_rows *t);
int outcome_rows_add(struct outcome_rows *t, const struct outcome_row *row, struct dsdn_error *error);

/* The oldest row with this key, or NULL.  It lives until the table changes. */
const struct outcome_row *outcome_rows_find(const struct outcome_rows *t, const uint8_t key[32]);

/* The number of rows with a lower sequence. */
uint32_t outcome_rows_below(const struct outcome_rows *t, uint64_t sequence);

/* Keeps only the rows of the batches from `first` up to, but without, `end`. */
void outcome_rows_keep(struct outcome_rows *t, uint64_t first, uint64_t end);

#endif
