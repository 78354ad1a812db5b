/* bucket_pins.h: takes and releases the pins of runs' inputs (products/storage/buckets/pins.h), for a
 * command.
 *
 * A pin belongs to the home that took it, and ends when the files of all its runs are gone.  The log does not
 * link a run to a bucket, so each pin has a record, HOME/pins/ROOT, with the manifests of those runs.  A
 * command that may still submit a run holds the record with a shared lock, and no held pin is released.
 * A pin whose record is lost, or whose home never returns, ends by its time. */
#ifndef DSDN_CLIENT_BUCKET_PINS_H
#define DSDN_CLIENT_BUCKET_PINS_H

#include "products/storage/client/buckets/space.h"

/* Keeps the newest version of one of our buckets for at most that long, and writes its root.  The space is
 * open for writing, and has been flushed.  The descriptor *hold holds the pin until it is closed. */
int client_pin_take(struct client_space *s, const char *name, uint64_t stay_ms, uint8_t root[32], int *hold,
                    struct dsdn_error *error);

/* Holds the pin that this home has taken of that commit; -1: there is none. */
int client_pin_hold(const struct dsdn *a, const uint8_t root[32]);

/* Keeps a held pin for as long as the log has this stored object.  Call it within a call. */
int client_pin_keep_for(const struct dsdn *a, int hold, const uint8_t object[32], struct dsdn_error *error);

/* Deletes the pins that nothing keeps.  Call it outside a call, after one that may have deleted files of
 * runs.  It only warns of a failure. */
void client_pins_release(struct dsdn *a);

#endif
