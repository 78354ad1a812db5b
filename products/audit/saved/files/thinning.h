/* thinning.h: which snapshot of a series goes when there are too many.  The rest stay evenly spread over the
 * work. */
#ifndef DSDN_AUDIT_SAVED_FILES_THINNING_H
#define DSDN_AUDIT_SAVED_FILES_THINNING_H

#include <stddef.h>
#include <stdint.h>

#define SERIES_COUNT_MAX 64u
#define SERIES_BYTES_MAX (UINT64_C(4) << 30)

struct series_entry {
    uint64_t batches, root_every; /* its name */
    uint64_t events;              /* in those batches */
    uint64_t bytes;               /* on disk */
};

/* The list is ordered by batches.  Returns the entry to remove, or `cnt` for none.  Whatever their size, the
 * entries stay from which the next audit may continue: the newest, and the two on either side of `settled`.
 */
size_t thinning_choose(const struct series_entry *list, size_t cnt, uint64_t settled);

#endif
