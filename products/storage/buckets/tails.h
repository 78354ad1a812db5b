/* tails.h: confirms a write once two nodes have it, long before its commit (docs/explanation/buckets.md).
 *
 * A writer appends each transaction of a bucket, with its new bytes, to a tail on three nodes
 * (sinks/tails/tail.h).  The bucket's head names that tail.  Four rules keep a confirmed write from being
 * lost:
 *
 *  1. A write is confirmed only if it is in the tail that the head names, and in any that is about to replace
 *     that one.  Whichever commit lands last, it has the write or names a tail that does.
 *  2. The tail or the writer is replaced only by a transaction that names the old tail, and that loses if the
 *     head has another one by then.
 *  3. Unless the tail is its own, a run first fences it, reads it, and repeats its transactions.  They come
 *     before the replacement, so no commit has the one without the others.
 *  4. A commit counts how far it has its tail, so nothing is applied twice, by whomever.
 *
 * A tail belongs to one run, so the first write of a run to a bucket waits for the log.  So does a write that
 * the tail leaves out: one with more than TAILS_WRITE_MAX new bytes, which would be sent four times, and one
 * that creates or deletes the bucket or changes its writer.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_TAILS_H
#define DSDN_STORAGE_BUCKETS_TAILS_H

#include "products/storage/buckets/space.h"

enum { TAILS_WRITE_MAX = 64 << 20 };

enum confirm_scope {
    CONFIRM_ONE,  /* this transaction */
    CONFIRM_ALL,  /* and the bucket's earlier ones, on which the answer rests */
    CONFIRM_PART, /* one with BUCKET_PART: it stays at BUCKET_SPOOL, once the nodes have shown no fence */
};

/* bucket_confirm is space_reached for a caller that is about to tell a client so.  *level is the one to
 * reach.  BUCKET_NODES becomes BUCKET_LOG if the nodes cannot confirm the write, and the next call should ask
 * for BUCKET_NODES again.  LOCKED, at any level: another writer has taken over, or has begun to. */
int bucket_confirm(struct bucket *bucket, uint64_t serial, enum confirm_scope scope, enum bucket_level *level,
                   struct dsdn_error *error);

/* True if the head names another writer.  The settings already show a takeover that is under way. */
bool bucket_head_names_other_writer(const struct bucket *bucket);

struct tails_status {
    uint32_t working, degraded, stalled, fenced; /* buckets, by the state of their tail */
    uint64_t kept_bytes;                         /* on each node */
    uint64_t recovered;                          /* writes that this run has taken from the tails of others */
    struct dsdn_error trouble;  /* of a tail that is not working, or is degraded; code 0: there is none */
    struct dsdn_error recovery; /* why a bucket cannot be served; code 0: all can */
};
void tails_status(const struct space *space, struct tails_status *status);

#endif
