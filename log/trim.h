/* trim.h: deleting the oldest segments of a log directory.  The result is a log that starts after batch 0, like one
 * that was created from a checkpoint.  All functions need a writing handle, and `error` may not be NULL. */
#ifndef DSDN_LOG_TRIM_H
#define DSDN_LOG_TRIM_H

#include "log/store.h"

/* dsdn_store_skip_hashes is for a log that is thrown away afterwards: segments close without a valid SHA-256, so dsdn_store_verify
 * refuses them.  Records keep their checksums. */
void dsdn_store_skip_hashes(struct dsdn_store *store);

/* dsdn_store_split closes the last segment, unless it is empty, so that the next batch starts a new one. */
int dsdn_store_split(struct dsdn_store *store, struct dsdn_error *error);

bool dsdn_store_starts_segment(const struct dsdn_store *store, uint64_t sequence);

/* dsdn_store_trim makes `first` the first batch.  USAGE unless it starts a segment and everything before it is sealed.
 * A crash leaves the old log or the new one; files that it leaves behind are deleted by the next call. */
int dsdn_store_trim(struct dsdn_store *store, uint64_t first, struct dsdn_error *error);

/* dsdn_store_trim_index removes a few hundred index rows of deleted batches, which do no harm meanwhile.  Evidence is
 * kept.  It commits the index, and so does nothing unless the log is synced. */
void dsdn_store_trim_index(struct dsdn_store *store);

/* dsdn_store_remove_below deletes the files NUMBER + suffix in `dir` whose number is below `limit`.  A failure only
 * costs disk space. */
void dsdn_store_remove_below(const struct dsdn_io *io, const char *dir, const char *suffix, uint64_t limit);

#endif
