/* settled.h: the settled point of a log directory. */
#ifndef DSDN_STATEMACHINE_SETTLED_H
#define DSDN_STATEMACHINE_SETTLED_H

#include "log/error.h"

/* dsdn_settled_read sets *next to the first batch that is not recorded as settled; 0 if there is no record.  CHECKSUM if the
 * record is damaged. */
int dsdn_settled_read(const char *dir, uint64_t *next, struct dsdn_error *error);

struct dsdn_follow;
struct dsdn_fork_root;
struct dsdn_io;

/* dsdn_settled_write replaces the record.  The heights were read from `start` on, and the batches below the root are durable. */
int dsdn_settled_write(const struct dsdn_io *io, const char *dir, const uint8_t genesis[32], uint64_t start,
                       const struct dsdn_fork_root *root, struct dsdn_error *error);

/* dsdn_settled_save is for a short-lived follower that has caught up.  It syncs, and writes a checkpoint at the settled point if the
 * next opening would otherwise replay much.  Errors of dsdn_follow_sync. */
int dsdn_settled_save(struct dsdn_follow *f, struct dsdn_error *error);

#endif
