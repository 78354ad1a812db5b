/* range.h: verifies one range of batches from a checkpoint that nobody has to trust.
 *
 * The result is conditional: IF `first_root` is the true state root before the range, THEN the batches are
 * valid and lead to `last_root`.  The caller supplies the condition, from the range before or from a declared
 * root.
 *
 * The root is recomputed from the checkpoint's rows, and the rows determine everything else in the file:
 * position, batch hash, protocol version and genesis.  Three things are outside the root and are left to the
 * caller:
 *   - roots that are declared or reported in the range for batches before it (done.earlier);
 *   - the container around the batches (input_check);
 *   - that the source still has the same bytes later (`digest`). */
#ifndef DSDN_AUDIT_RANGE_H
#define DSDN_AUDIT_RANGE_H

#include "audit/run.h"

struct range_request {
    const char *checkpoint; /* the state before `first`; NULL: where a plain --verify starts, usually the genesis */
    uint64_t first, end;    /* batches [first, end) */
    const char *save;       /* NULL, or a file for the state after the range */
    const char *save_interrupted; /* NULL, or a file for the state after an interruption */
};

struct range {
    struct audited done; /* it defers */
    bool started;        /* false: the checkpoint could not be used, and the log was not looked at */
    uint8_t first_root[32], last_root[32]; /* before done.first and before done.next */
    uint8_t digest[32];                    /* range_digest of the batches */
};

/* range_verify makes the checks of --verify, container aside, and stops at the first fault.  *range is zeroed by the
 * caller, or holds a range that ends at request->first, which is then extended.  It is valid after a failure too.
 * Of the options, only jobs, stop, progress and quiet are used.  The input may be used for any number of ranges; open
 * it without `verify`, which would hash the whole container on the way.
 *
 * If it fails and range->started is false, the checkpoint is missing, damaged, of another network or not at `first`.
 * Otherwise the error is the one that a plain --verify gives, provided that first_root is true; with a false
 * checkpoint a valid log can fail in any way.  INCOMPLETE if the source ends before `end`. */
int range_verify(struct input *input, const struct audit_options *options, const struct range_request *request,
                 struct range *range, struct dsdn_error *error);
void range_free(struct range *range);

/* Adds a batch and its certificates to a digest, which starts as 32 zero bytes. */
void range_digest(uint8_t digest[32], const struct dsdn_record *record);

#endif
