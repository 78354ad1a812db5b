/* verify_range.h: verifies one range of batches from a checkpoint that nobody has to trust (saved/range.h).
 *
 * Three things are outside its first root, and are left to the caller:
 *   - roots that are declared or reported in the range for batches before it (done.earlier);
 *   - the container around the batches (input_check);
 *   - that the source still has the same bytes later (`digest`). */
#ifndef DSDN_AUDIT_CHECK_VERIFY_RANGE_H
#define DSDN_AUDIT_CHECK_VERIFY_RANGE_H

#include "products/audit/check/run.h"

/* For a range whose end is found on the way.  It gets no digest. */
struct range_guide {
    void *self;
    int (*reached)(void *self, const struct range *range, uint64_t *end, struct dsdn_error *error); /* may raise *end */
    void (*applied)(void *self, const struct dsdn_engine *engine);
};

struct range_request {
    const char *checkpoint; /* the state before `first`; NULL: where a plain --verify starts, usually the genesis */
    uint64_t first, end;    /* batches [first, end) */
    const char *save;       /* NULL, or a file for the state after the range */
    const char *save_interrupted; /* NULL, or a file for the state after an interruption */
    const struct range_guide *guide; /* or NULL */
    struct changes *changes;         /* NULL, or gets those of the state after the range, with its notes, */
    const struct acknowledged *accepted; /* judged by this */
    bool is_last;                    /* the invariants are also checked after it */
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

#endif
