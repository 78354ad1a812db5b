/* bucket_lock.h: locked snapshots (docs/how-to/lock-a-bucket.md).  Amounts are base units. */
#ifndef DSDN_CLIENT_BUCKET_LOCK_H
#define DSDN_CLIENT_BUCKET_LOCK_H

#include "client/space.h"
#include "sinks/buckets/seal.h"

struct locked_snapshot {
    uint64_t until_ms;
    uint64_t cost;  /* the most that the lock costs; the rent of the grace period returns when it ends */
    uint64_t bytes; /* that are locked, of one copy */
};

/* client_snapshot_lock flushes the space, which is open for writing, says the price and asks, takes it from the
 * master key, creates the snapshot, and returns once the log holds its lock.  client_lock_parse gives `seconds`.
 * USAGE, before anything is paid: the bucket or the network has no locks.  EXISTS.  INCOMPLETE: too few tokens. */
int client_snapshot_lock(struct client_space *s, struct bucket *bucket, const char *name, uint64_t seconds,
                         struct locked_snapshot *locked, struct dsdn_error *error);

#endif
