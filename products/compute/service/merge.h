/* merge.h: reads consecutive patches of a journal as one, with the last version of each block.
 *
 * It first reads the heads of all records, and sorts the paths.  The result has the order of
 * products/compute/guest/streams.h. The files stay open, so the journal may change meanwhile. */
#ifndef DSDN_COMPUTE_SERVICE_MERGE_H
#define DSDN_COMPUTE_SERVICE_MERGE_H

#include "products/compute/service/journal.h"

struct patch_merge;

/* Of the patches from state n to the head.  AGAIN: a merged patch is just replacing them.  CHECKSUM. */
int patch_merge_new(const struct service_journal *j, uint32_t n, struct patch_merge **merge,
                    struct dsdn_error *error);
void patch_merge_free(struct patch_merge *m);

/* The record is valid until the next call, and the last is END.  Type 0: there is none yet, so call again.
 * CHECKSUM, and the errors of a disk. */
int patch_merge_next(struct patch_merge *m, struct service_record *record, struct dsdn_error *error);

#endif
