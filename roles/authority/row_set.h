/* row_set.h: a set of row numbers that is read in slices, so that a large one costs no more than a small one.
 */
#ifndef DSDN_ROLES_AUTHORITY_ROW_SET_H
#define DSDN_ROLES_AUTHORITY_ROW_SET_H

#include "statemachine/table.h"

/* Zeroed before the first use. */
struct dsdn_row_set {
    uint64_t *bits;
    uint32_t words, cnt;
    uint32_t start, end; /* rows at which the current slice begins, and the next one */
};

/* False: no memory. */
bool dsdn_row_set_reserve(struct dsdn_row_set *set, uint32_t rows);
void dsdn_row_set_free(struct dsdn_row_set *set);
void dsdn_row_set_put(struct dsdn_row_set *set, uint32_t row, bool member);

/* The first member from `row` on, or DSDN_NO_ROW. */
uint32_t dsdn_row_set_next(const struct dsdn_row_set *set, uint32_t row);

/* Writes up to `most` members and returns their number: all in order if they fit, otherwise those of the
 * current slice. */
uint32_t dsdn_row_set_slice(struct dsdn_row_set *set, uint32_t *rows, uint32_t most);

#endif
