/* outcome_changes.h: the rows that transactions have changed (statemachine/engine/changed_rows.h), for the
 * index of outcomes (outcomes.h) while they are in memory.
 *
 * They go by a transaction's place in the log and not by its ID, because a reference remembers only that.
 * Like the table of outcome_rows.h, this is a queue in the order of the log. */
#ifndef DSDN_LEDGER_SERVICE_OUTCOME_CHANGES_H
#define DSDN_LEDGER_SERVICE_OUTCOME_CHANGES_H

#include "log/source.h"

struct outcome_change {
    uint64_t sequence;
    uint32_t bundle, len;
    size_t at; /* in `bytes` */
};

/* Zeroed, it is empty. */
struct outcome_changes {
    struct outcome_change *list;
    size_t cnt, cap;
    struct dsdn_buffer bytes;
};

void outcome_changes_free(struct outcome_changes *c);
/* The place comes after all that it has. */
int outcome_changes_add(struct outcome_changes *c, uint64_t sequence, uint32_t bundle,
                        struct dsdn_view changes, struct dsdn_error *error);

/* Empty: it has none for this place.  They live until the queue changes. */
struct dsdn_view outcome_changes_find(const struct outcome_changes *c, uint64_t sequence, uint32_t bundle);

/* These go by the batches below `end`.  The copy must be empty, and is to be freed after a failure too. */
size_t outcome_changes_bytes(const struct outcome_changes *c, uint64_t end);
int outcome_changes_copy(const struct outcome_changes *c, uint64_t end, struct outcome_changes *copy,
                         struct dsdn_error *error);

/* Keeps only those of the batches from `first` up to, but without, `end`. */
void outcome_changes_keep(struct outcome_changes *c, uint64_t first, uint64_t end);

#endif
