/* mirror.h: recovers the second spool that gateways up to release 0.5.0 kept in a directory of their
 * operator's choice (docs/formats/spool.md).
 *
 * Nothing is added to a mirror.  Once the log has its writes, its journal gets another name, because a later
 * replay would bring back objects that have been deleted since. */
#ifndef DSDN_STORAGE_BUCKETS_MIRROR_H
#define DSDN_STORAGE_BUCKETS_MIRROR_H

#include "products/storage/buckets/space.h"

/* space_open fails if the mirror belongs to another space or a running writer, or has writes that the spool
 * lacks.  It also fails if the mirror cannot be read, while the spool is new or with `replay`. */
struct mirror_options {
    const char *dir;
    bool replay;                 /* writes that only the mirror has are copied to the spool */
    void (*opening)(void *self); /* called for each pack that space_open copies.  May be NULL */
    void *self;
};

struct mirror_status {
    struct dsdn_error trouble; /* why it could not be read; code 0: it could */
    uint64_t replayed;         /* transactions */
    bool is_needed;            /* it has writes that the log may lack */
};
/* Zeros without a mirror. */
void mirror_status(const struct space *space, struct mirror_status *status);

/* ---- for the space; all do nothing without a mirror ---- */

/* Between journal_open and packs_open. */
int spool_mirror_open(struct space *space, struct dsdn_error *error);
void spool_mirror_close(struct space *space);
void mirror_step(struct space *space);
/* Lists the deletions that replayed writes wait for, and returns how many. */
uint32_t mirror_propose(struct space *space, struct remote_change *changes, uint32_t cap);

#endif
