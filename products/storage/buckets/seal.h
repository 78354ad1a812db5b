/* seal.h: has the log enforce locks (docs/explanation/locks.md).  AGAIN is as in space.h, and amounts are
 * base units.
 *
 * A writer seals by itself if space_options.seals is set, and whenever space_reached asks for BUCKET_SEALED.
 * It records nothing: what is left to do follows from the head and from the seals in the log. */
#ifndef DSDN_STORAGE_BUCKETS_SEAL_H
#define DSDN_STORAGE_BUCKETS_SEAL_H

#include "products/storage/buckets/history.h"
#include "products/storage/buckets/lock.h"

/* ---- snapshots ---- */

struct seal_quote {
    uint64_t price;       /* the most for the locks */
    uint64_t bytes;       /* that will be locked, of one copy */
    uint64_t moved_bytes; /* of those: what is merged into new volumes first */
};

/* seal_quote_step prices the lock of a snapshot of the head.  *plan starts as NULL, and is freed whatever the
 * result.  IO: the network has lost a pack. */
struct snapshot_plan;
int seal_quote_step(struct bucket *bucket, uint64_t until_ms, struct snapshot_plan **plan,
                    struct seal_quote *quote, struct dsdn_error *error);
void snapshot_plan_free(struct snapshot_plan *plan);

/* True if the log holds the lock that the snapshot asks for.  It scans a table. */
bool seal_holds_snapshot(struct bucket *bucket, const struct bucket_snapshot *snapshot);

/* seal_explain_missing is for a bucket that was not found.  It fails with NOT_FOUND if that can be recovered.
 */
int seal_explain_missing(struct space *space, const char *name, struct dsdn_error *error);

/* ---- the writer ---- */

/* seal_expect notes that so much will be written with the bucket's default lock, so that it can be funded. */
void seal_expect(struct bucket *bucket, uint64_t bytes, uint64_t files);
void seal_expect_price(struct bucket *bucket, uint64_t units, uint64_t until_ms);
/* seal_hand_over forgets what is owed and expected, because another process has sealed it. */
void seal_hand_over(struct space *space);
/* seal_look_again has the buckets listed again, since another process may have created one. */
void seal_look_again(struct space *space);
/* seal_written is space_reached at BUCKET_SEALED, but only for the buckets that this process has written to
 * or has called seal_expect for. */
int seal_written(struct space *space, uint64_t serial, struct dsdn_error *error);

struct seal_status {
    uint64_t owed;                  /* for locks that are accepted and not yet in the log */
    uint64_t expected, expected_ms; /* by seal_expect, and until when */
    uint64_t seals;                 /* made since the start */
    bool has_locks;                 /* a bucket of seal_written has object lock, or a new locked snapshot */
    struct dsdn_error trouble;      /* why locks are not sealed; code 0: nothing keeps them */
};
void seal_status(const struct space *space, struct seal_status *status);

/* ---- what is locked ---- */

struct lock_count {
    uint64_t cnt, bytes;
    uint64_t first_ms, last_ms; /* the earliest and the latest date; 0: there is none */
};

struct lock_census {
    struct lock_count sealed, unsealed; /* versions in COMPLIANCE mode */
    struct lock_count governance, holds;
    struct lock_count
        outlived; /* current objects whose retention has ended, and that no sealed snapshot has */
    struct lock_count sealed_snapshots, unsealed_snapshots;
};

/* lock_census_step reads the whole index if the bucket has object lock.  *counting starts as NULL, and is
 * freed whatever the result. */
struct lock_counting;
int lock_census_step(struct bucket *bucket, struct lock_counting **counting, struct lock_census *census,
                     struct dsdn_error *error);
void lock_counting_free(struct lock_counting *counting);

/* With space_options.seals, the space counts the locks of its buckets by itself: seconds after a change, or
 * hours with millions of versions.  lock_census_of_space gives the sum. */
void lock_census_of_space(const struct space *space, struct lock_census *census);

#endif
