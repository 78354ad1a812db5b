/* usage.h: what an owner's writes cost in a day, judged by the rows that they have left in the state.
 *
 * Anybody with those rows gets the same figures, and needs no record of the past.  Files, volumes and seals
 * have the times of their declarations.  Packs are erased too soon to be counted, so each container states
 * how many commits its bucket had by then (docs/formats/bucket.md).  No I/O.  Amounts are base units. */
#ifndef DSDN_STORAGE_REMOTE_USAGE_H
#define DSDN_STORAGE_REMOTE_USAGE_H

#include "products/storage/remote/payer.h"

/* The rows of one bucket, or of one owner's single files, in the order of usage_compare. */
struct usage_rows {
    const struct dsdn_row_object *items;
    size_t cnt;
};

/* For qsort, of struct dsdn_row_object: by owner, bucket and time. */
int usage_compare(const void *a, const void *b);
/* The first group of so many sorted rows. */
struct usage_rows usage_group(const struct dsdn_row_object *items, size_t cnt);

/* In a day. */
struct usage {
    uint64_t fees;            /* gas, proofs and rows, without deposits */
    uint64_t lock_rent;       /* that new and extended locks pay in advance */
    uint64_t deposits;        /* that are added, ... */
    uint64_t deposits_end_ms; /* ... until the first locks end, and as many return */
};

/* With `has_nights`, a bucket that was begun within the last day counts as a nightly backup. */
struct usage usage_of(const struct payer *p, struct usage_rows rows, bool has_nights);

/* A backup in which little has changed, to a bucket whose packs have so many copies. */
struct usage usage_of_night(const struct payer *p, uint8_t copies, bool locks);

/* The `size` of a new container.  `head` is NULL if the bucket has none yet. */
uint64_t usage_container_size(const struct dsdn_row_object *head);

#endif
