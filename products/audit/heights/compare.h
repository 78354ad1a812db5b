/* compare.h: the batches of an archive or a log directory, against those that a follower chooses. */
#ifndef DSDN_AUDIT_HEIGHTS_COMPARE_H
#define DSDN_AUDIT_HEIGHTS_COMPARE_H

#include "products/audit/heights/watcher.h"
#include "products/audit/derive/proven_log.h"
#include "products/audit/derive/verified.h"

struct comparison {
    struct watcher base;
    struct watcher *inner; /* is shown everything too; may be NULL */
    struct dsdn_source *source;
    struct dsdn_second_copy copy;
    struct dsdn_buffer buffer;
    bool compared;           /* the batch that is being applied, when the follower asked for it */
    uint64_t at;             /* where the source stands; UINT64_MAX: anywhere */
    uint64_t equal_end;      /* the source's batches below it are the follower's */
    struct verified verified; /* their hashes, as far as this follower has seen them */
    struct dsdn_error fault; /* why batch equal_end is not; code 0: the source or the follower ends there */
    bool differs, takeover;  /* it was read, and is another one; a failover */
    bool spills;             /* the follower's batches from equal_end on are kept, */
    struct spill *spill;     /* here, */
    struct dsdn_error lost;  /* unless this has failed */
};

/* A follower that goes on from an earlier run is believed about the batches before its state. */
void comparison_begin(struct comparison *c, struct dsdn_source *source, struct watcher *inner);

/* The follower has ended before batch `next`.  CHAIN, or the source's damage. */
int comparison_end(struct comparison *c, uint64_t next, struct dsdn_error *error);

void comparison_free(struct comparison *c);

#endif
