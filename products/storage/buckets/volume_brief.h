/* volume_brief.h: volumes that are listed without their chunks.
 *
 * A remote that reads rows by proof waits for each request.  So its `volumes` lists all, but describes the
 * chunks of only the newest.  The other rows are *brief*: they have no `code`, `live` or `chunks`.  Its
 * `volume` is never brief, and fetches many at once if it is called in the order of the ids, which is that of
 * the list. */
#ifndef DSDN_STORAGE_BUCKETS_VOLUME_BRIEF_H
#define DSDN_STORAGE_BUCKETS_VOLUME_BRIEF_H

#include "products/storage/buckets/remote.h"

enum { VOLUME_CHUNKS_AHEAD = 512 }; /* that are fetched at once */

static inline bool volume_is_brief(const struct remote_volume *row)
{
    return row->declared && !row->code.copies;
}

#endif
