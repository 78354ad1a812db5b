/* proof.h: one proof for many keys of a table: the part of its tree that leads to them
 * (docs/formats/rows.md). */
#ifndef DSDN_SINKS_ROWS_PROOF_H
#define DSDN_SINKS_ROWS_PROOF_H

#include "sinks/rows/wire.h"

struct rows_leaf {
    uint8_t position[32]; /* the hash of the key */
    struct rows_entry entry;
};

/* In ascending order of position, each key once. */
struct rows_leaves {
    struct rows_leaf *items;
    size_t cnt;
};

struct rows_leaf rows_leaf_of(uint32_t table, struct rows_entry entry);
/* rows_leaves_sort establishes the order.  Of equal keys it keeps the one at the lowest address. */
void rows_leaves_sort(struct rows_leaves *leaves);
const struct rows_leaf *rows_leaves_find(struct rows_leaves leaves, const uint8_t position[32]);

/* rows_proof_make proves keys in the table as it was when the rows of `undone` had those values.  Its tree
 * must be up to date. */
void rows_proof_make(const struct dsdn_table *t, struct rows_leaves undone, struct rows_leaves keys,
                     struct rows_out *out);

/* rows_proof_check reads one proof, and points the values of the keys into it.  False: it does not lead to
 * the table's root. */
bool rows_proof_check(struct bytes_in *in, const uint8_t root[32], struct rows_leaves keys);

/* rows_table_check: PROOF unless these are all rows of the table with that root, in the order of their keys.
 */
int rows_table_check(uint32_t table, struct dsdn_view rows, const uint8_t root[32], struct dsdn_error *error);

#endif
