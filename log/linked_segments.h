/* linked_segments.h: a log that takes whole segments from another one, as hard links, instead of copying
 * their batches.
 *
 * A closed segment changes only by a rollback.  So the caller names the batches that neither log will ever
 * undo.  Their bytes are not read here: damage is found by the records' checksums, when they are read. */
#ifndef DSDN_LOG_LINKED_SEGMENTS_H
#define DSDN_LOG_LINKED_SEGMENTS_H

#include "log/store.h"

/* Appends the closed segments of `from` that follow the end of the log and hold only batches below `end`.
 * They are durable afterwards.  It takes fewer or none if no segment starts there, or if the file system
 * refuses a link; the caller copies the rest.  CHAIN: `from` has another history.  A crash leaves a log with
 * some of them.  `store` is a writing handle with the same `io` as `from`; `error` may not be NULL. */
int dsdn_store_link_segments(struct dsdn_store *store, struct dsdn_store *from, uint64_t end,
                             struct dsdn_error *error);

#endif
