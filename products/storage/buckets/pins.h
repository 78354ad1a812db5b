/* pins.h: snapshots that keep the input of runs readable, and end by themselves.
 *
 * A pin is a snapshot whose name has its end, so any release keeps its files, and the owner can see and
 * delete it.  The client that took it deletes it with the files of its runs
 * (products/storage/client/buckets/bucket_pins.h). Upkeep deletes one that has ended, so that client need not
 * return.
 *
 * A listing names the places of packs, which a merge changes (listing.h).  So while a bucket has a pin,
 * upkeep copies no healthy volume, and deletes no chunk that a merge may have replaced since the oldest
 * pin.  AGAIN is as in space.h. */
#ifndef DSDN_STORAGE_BUCKETS_PINS_H
#define DSDN_STORAGE_BUCKETS_PINS_H

#include "products/storage/buckets/history.h"

#define PIN_PREFIX "run-input."

struct bucket_pins {
    uint32_t cnt;       /* of those that have not ended */
    uint64_t oldest_ms; /* when the first of those was taken */
};

int bucket_pins_read(struct bucket *bucket, const struct bucket_commit *commit, struct bucket_pins *pins,
                     struct dsdn_error *error);

/* It fails as bucket_snapshot_create does, and writes the name first. */
int bucket_pin(struct bucket *bucket, uint64_t until_ms, char name[BUCKET_SNAPSHOT_NAME_MAX + 1],
               uint64_t *serial, struct dsdn_error *error);

/* Deletes the pins that end by that time, and adds their number to *cnt. */
int bucket_unpin(struct bucket *bucket, uint64_t time_ms, uint32_t *cnt, struct dsdn_error *error);

#endif
