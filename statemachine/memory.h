/* memory.h: big growing arrays in whole pages: zero-filled, on huge pages where it pays, and seldom copied: arrays below
 * 64 KiB come from the heap, larger ones grow by mremap; one that passes 1 MiB moves into an address range of a few times its size, of
 * which only what is used is backed by memory.  Where addresses are limited or charged, the range is no larger than the array. */
#ifndef DSDN_STATEMACHINE_MEMORY_H
#define DSDN_STATEMACHINE_MEMORY_H

#include "log/base.h"
#include "log/error.h"

struct dsdn_pages {
    void *start;
    size_t len;   /* usable bytes */
    size_t range; /* bytes of the address range */
};

/* dsdn_pages_grow makes p at least `want` bytes long (zero-initialised struct: nothing yet); new bytes are
 * zero, old ones are kept, the address may change.  NO_MEMORY leaves all as it was.  `what` is for the
 * message. */
int dsdn_pages_grow(struct dsdn_pages *p, size_t want, const char *what, struct dsdn_error *error);
void dsdn_pages_free(struct dsdn_pages *p);

#endif
