/* proven_log.h: the log that a follower has derived from stored proofs, as a source of batches.
 *
 * The batches that are stored beside the proofs serve as its cache: as far as they equal the follower's, they
 * are read from there.  The others are kept in a temporary file, the spill. */
#ifndef DSDN_AUDIT_DERIVE_PROVEN_LOG_H
#define DSDN_AUDIT_DERIVE_PROVEN_LOG_H

#include "log/source.h"

struct spill;

/* Keeps a batch, in place of any from its sequence on.  *spill is NULL at first. */
int spill_put(struct spill **spill, uint64_t sequence, struct dsdn_view batch, struct dsdn_error *error);
void spill_free(struct spill *spill);

/* The batches [first, end).  Those below `cached_end` are of `stored`, which must outlive the source.  It
 * takes the spill over, also on failure. */
struct proven_extent {
    uint64_t first, cached_end, end;
};
int proven_log_open(struct dsdn_source *stored, struct spill *spill, struct proven_extent extent,
                    struct dsdn_source **out, struct dsdn_error *error);

#endif
