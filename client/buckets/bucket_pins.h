/* bucket_pins.h: takes and releases the pins of runs' inputs (sinks/buckets/pins.h), for a command.
 *
 * Each pin has a record in HOME/pins, which says which commit its own commit became.  So a run can tell that
 * nothing has been written since, and needs no new pin.  A lost record costs only that. */
#ifndef DSDN_CLIENT_BUCKET_PINS_H
#define DSDN_CLIENT_BUCKET_PINS_H

#include "client/buckets/space.h"

/* Keeps the newest version of one of our buckets for about that long, and writes its root.  The space is open
 * for writing, and has been flushed. */
int client_bucket_pin(struct client_space *s, const char *name, uint64_t stay_ms, uint8_t root[32],
                      struct dsdn_error *error);

/* Deletes all pins of the buckets that this home has pinned, unless a run of our key waits or runs.  Call it
 * outside a call.  It only warns of a failure. */
void client_pins_release(struct dsdn *a);

#endif
