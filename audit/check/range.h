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

#include "audit/check/run.h"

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
    bool is_last;                    /* the invariants are also checked after it */
};

struct range {
    struct audited done; /* it defers */
    bool started;        /* false: the checkpoint could not be used, and the log was not looked at */
    uint8_t first_root[32], last_root[32]; /* before done.first and before done.next */
    uint8_t digest[32];                    /* range_digest of the batches */

    /* Only of a range that followed Celestia's heights (parallel/worker_heights.c). */
    uint8_t first_joint[32], last_joint[32]; /* hashes of its follower and light client; zero at the genesis */
    struct conduct evidence;                 /* that it found between the two */
    struct range_headers headers;            /* what it has assumed there (heights/signed_headers.h) */
    uint64_t anchor_time_ms;                 /* of the trusted header, if it came by */
    bool has_failover;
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

/* The parts of range_verify for another way of getting batches.  The run borrows the input and the options. */
void range_prepare_run(struct run *run, const struct input *input, const struct audit_options *options);
struct audited range_nothing_done(uint64_t first);

/* Whether `next` started from all that `range` led to. */
bool range_meets(const struct range *range, const struct range *next);
/* Appends a copy of `next` to a range that meets it, or is zeroed.  ROOT or INVARIANT: only a replay can tell (audited_join). */
int range_join(struct range *range, const struct range *next, struct dsdn_error *error);

/* After run->done was joined with ranges, moves the session to their last state.  ROOT: the checkpoint has another. */
int range_move_session(struct run *run, const char *checkpoint, const uint8_t root[32], struct dsdn_error *error);

/* Adds a batch and its certificates to a digest, which starts as 32 zero bytes. */
void range_digest(uint8_t digest[32], const struct dsdn_record *record);

#endif
