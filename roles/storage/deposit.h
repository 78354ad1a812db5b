/* deposit.h: from protocol 6.0.0 on, the rows of objects and chunks are counted, hold a deposit, and can be
 * erased (docs/rules/storage.md).  Objects and chunks are row numbers, and amounts are base units. */
#ifndef DSDN_ROLES_STORAGE_DEPOSIT_H
#define DSDN_ROLES_STORAGE_DEPOSIT_H

#include "roles/reducers.h"

enum dsdn_row_kind { DSDN_ROW_OBJECT, DSDN_ROW_CHUNK }; /* field `kind` of RowErased and DeleteRequested */

/* Does the network keep lease.objects and object.chunk_rows, and accept RowErased? */
bool dsdn_rows_erasable(const struct dsdn_state *s);

/* The deposit for these rows, or 0 if they cost the row fee instead.  An object is 1 row, and a chunk 2 + rf.
 */
uint64_t dsdn_row_deposit(const struct dsdn_state *s, uint64_t rows);

/* What they take from the owner's account, whether as a deposit or as a fee. */
uint64_t dsdn_storage_row_price(const struct dsdn_state *s, uint64_t rows);

/* Why RowErased from the owner or the sequencer would be rejected for a row that exists, or OK. */
dsdn_outcome dsdn_erase_refusal(const struct dsdn_state *s, enum dsdn_row_kind kind, uint32_t row,
                                bool by_sequencer);

/* ---- for reducers ---- */

/* Charges a declaration's fees if the author can also pay `deposit`.  It must be the last check:
 * BALANCE_TOO_LOW. */
dsdn_outcome dsdn_declaration_charge(struct dsdn_context *c, uint32_t proofs, uint32_t fee_rows,
                                     uint64_t deposit);

/* These count a new row and take its deposit, once its owner has a lease. */
void dsdn_object_row_added(struct dsdn_state *s, uint32_t object, uint64_t deposit);
void dsdn_chunk_row_added(struct dsdn_state *s, uint32_t chunk, uint64_t deposit);

/* Undoes dsdn_chunk_row_added, before the row is erased. */
void dsdn_chunk_row_ends(struct dsdn_state *s, uint32_t chunk);

/* The migration to protocol 6.0.0. */
void dsdn_row_counts_rows(const struct dsdn_state *s, uint32_t *rows);
void dsdn_row_counts_migrate(struct dsdn_context *c);

#endif
