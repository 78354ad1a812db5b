/* mirror.h: a second copy of the spool, on another disk or a network file system (docs/formats/spool.md).
 *
 * The mirror gets a journal record after the spool has synced it, and after the bytes of the packs.  It has a
 * thread of its own, so one that hangs delays nothing but BUCKET_MIRROR, which then falls back to BUCKET_LOG.
 */
#ifndef DSDN_SINKS_BUCKETS_MIRROR_H
#define DSDN_SINKS_BUCKETS_MIRROR_H

#include "log/json.h"
#include "sinks/buckets/space.h"

/* space_open fails if the mirror is on the spool's device, belongs to another space or a running writer, or
 * has writes that the spool lacks.  It also fails if the mirror cannot be read, while the spool is new or
 * with `replay`. */
struct mirror_options {
    const char *dir;
    const struct dsdn_io *io; /* static, since a thread that hangs outlives the space */
    bool replay;              /* writes that only the mirror has are copied to the spool */
    bool any_device;          /* skips the comparison of devices, for an `io` that simulates its own */
    /* Called on the mirror's thread when space_step is due.  NULL: there is no thread, and space_step writes.
     */
    void (*wake)(void *self);
    /* Called every second while space_open waits for the mirror.  May be NULL. */
    void (*opening)(void *self);
    void *self;
};

struct mirror_status {
    struct dsdn_error trouble; /* why it does not work; code 0: it does */
    const char *weakness;      /* NULL, or why its place protects less than it seems to */
    bool was_empty;            /* at the start */
    uint64_t replayed;         /* transactions, at the start */
    uint64_t bytes;
    uint64_t lag_ms; /* for which it has been catching up with the spool */
};
/* Zeros without a mirror. */
void mirror_status(const struct space *space, struct mirror_status *status);

/* The level that BUCKET_MIRROR stands for now: itself, or BUCKET_LOG if the mirror lacks this transaction and
 * is failing or late. */
enum bucket_level mirror_level(const struct space *space, uint64_t serial);

/* ---- for the space; all do nothing without a mirror ---- */

/* Between journal_open and packs_open. */
int spool_mirror_open(struct space *space, struct dsdn_error *error);
void spool_mirror_close(struct space *space);
void mirror_step(struct space *space);
/* Takes records that the spool has just synced, each behind its length. */
void mirror_add(struct space *space, const struct dsdn_text *records);
bool mirror_has(const struct space *space, uint64_t serial);
/* Lists the deletions that replayed writes wait for, and returns how many. */
uint32_t mirror_propose(struct space *space, struct remote_change *changes, uint32_t cap);

#endif
