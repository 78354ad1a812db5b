/* sparse.h: growth of arrays that will probably stay almost empty.
 *
 * A batch in which a deadline may fire reserves rows for the whole deadline budget, even in a state of a few rows. */
#ifndef DSDN_STATEMACHINE_STATE_SPARSE_H
#define DSDN_STATEMACHINE_STATE_SPARSE_H

#include "statemachine/ordered.h"
#include "statemachine/state_dir.h"
#include "statemachine/table.h"

/* Whether room for `extra` more entries is far out of proportion to the `used` ones. */
static inline bool dsdn_sparse(uint32_t used, uint32_t extra)
{
    return extra >= 8192 && extra / 16 > used;
}

/* Like dsdn_pages_grow, dsdn_table_reserve and dsdn_ordered_reserve.  If `sparse`, the new room gets memory only where it
 * is touched, in small pages. */
int dsdn_pages_make_room(struct dsdn_pages *p, size_t want, bool sparse, const char *what, struct dsdn_error *error);
int dsdn_table_make_room(struct dsdn_table *t, uint32_t extra, bool sparse, struct dsdn_error *error);
int dsdn_ordered_make_room(struct dsdn_ordered *o, uint32_t extra, bool sparse, struct dsdn_error *error);

/* dsdn_table_erase_hashed is dsdn_table_erase for a caller that has the hash of the row's key. */
void dsdn_table_erase_hashed(struct dsdn_table *t, uint32_t row, uint64_t hash);

/* dsdn_table_sort is dsdn_table_sorted into an array that may be in files.  The caller frees it, also after an error. */
int dsdn_table_sort(const struct dsdn_table *t, struct dsdn_pages *rows, struct dsdn_error *error);
/* dsdn_tree_read_ahead starts reading what an update of many leaves would fetch from files page by page. */
void dsdn_tree_read_ahead(const struct dsdn_tree *t);
/* dsdn_tree_populate lets threads share the clearing of the memory of a tree that is about to be filled.  Otherwise each of them
 * would wait for every page. */
void dsdn_tree_populate(const struct dsdn_tree *t, unsigned threads);
/* dsdn_pages_populate gives memory to a part of a large array now, if the system can.  `at` is a multiple of the page size. */
void dsdn_pages_populate(const struct dsdn_pages *p, size_t at, size_t len);

#endif
