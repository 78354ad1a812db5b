/* copy.h: heights from a copy of the history: a folder of days, its URL, a ledger's URL, a recording or an
 * export.  They are not verified.  A job reads a slice at a time, so the caller never waits for a disk or a
 * server. */
#ifndef DSDN_ADAPTERS_DAYS_KEEP_COPY_H
#define DSDN_ADAPTERS_DAYS_KEEP_COPY_H

#include "log/da.h"
#include "log/error.h"

enum { COPY_STEP_REACH = 2048 }; /* heights between two steps, and between a step and the proof that has it */

struct history_copy;

/* USAGE: it is neither an HTTP URL, which is not asked, nor a folder or archive with this genesis hash. */
int history_copy_check(const char *name, const uint8_t *genesis, struct dsdn_error *error);

/* From a URL, up to two days are downloaded to scratch_dir, under names that differ for each `user`.  All
 * arguments must outlive the copy; genesis is a hash. */
int history_copy_open(const char *name, const uint8_t *genesis, const char *scratch_dir, unsigned user,
                      struct history_copy **out, struct dsdn_error *error);
/* Whether closing it would wait for its job. */
bool history_copy_is_busy(struct history_copy *c);
/* NULL is fine. */
void history_copy_close(struct history_copy *c);

/* Gives the proof and step of the first height from `height` on that the copy has, until the next call, and
 * reads ahead as far as `last`.  AGAIN: ask again later.  NOT_FOUND: it has none of these. */
int history_copy_get(struct history_copy *c, uint64_t height, uint64_t last, struct dsdn_da_height *out,
                     struct dsdn_error *error);
/* After NOT_FOUND: whether a ledger's host has shown that its newest height is a lower one.  If so, the next
 * call of history_copy_get asks it again. */
bool history_copy_may_grow(struct history_copy *c);

#endif
