/* index_copy.h: the index of a log directory for a user who may only read it.  LMDB's readers write to its
 * lock file, and reading without that lock is unsafe next to a writer, so such a user opens a private copy. */
#ifndef DSDN_AUDIT_INDEX_COPY_H
#define DSDN_AUDIT_INDEX_COPY_H

#include "log/index.h"
#include "log/store.h"

/* Opens a copy of the index of `store`, which was opened from `dir`.  The caller closes it.  NOT_FOUND if
 * there is no index; AGAIN if a writer changed it during every attempt. */
int index_copy_open(const char *dir, struct dsdn_store *store, struct dsdn_index **index,
                    struct dsdn_error *error);

#endif
