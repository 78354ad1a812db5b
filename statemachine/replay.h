/* replay.h: a whole span of a log through an engine: read, check, apply, on one thread or several.
 *
 * Batches are read, framed and checked ahead of the engine by `jobs` threads (the calling one among them) in
 * a bounded ring of slots; they are judged and applied in order on the calling thread.  What is reported does
 * not depend on the number of threads: the first bad batch in sequence order, and of its faults the first in
 * the order checksum, form, body hash, signatures, validity (of several bad bundle signatures, that of the
 * first bundle).  A report that depends on which thread was faster could not be compared.  So a fault found
 * early waits until all before it is applied; and a run with fewer checks may name the same bytes by another
 * fault. */
#ifndef DSDN_STATEMACHINE_REPLAY_H
#define DSDN_STATEMACHINE_REPLAY_H

#include "statemachine/engine.h"

#include <signal.h>

#define DSDN_CHECK_ALL (DSDN_CHECK_BODY | DSDN_CHECK_EVENT_IDS | DSDN_CHECK_SIGNATURES)

/* Zeroed options replay the whole source with all checks.  A caller that wants less says so, by `skip` or by an end. */
struct dsdn_replay_options {
    unsigned jobs;        /* threads, 1..64; 0 = 1 */
    uint32_t checks;      /* DSDN_CHECK_* to make even if `skip` names them */
    bool trust_checked;   /* skip signatures of records this installation verified before (its own log
                             directory) */
    uint64_t end;         /* stop before this sequence; 0 without `has_end`, or UINT64_MAX = at the end of the source */
    uint64_t end_time_ms; /* stop before the first batch with a later time; 0 = no such end */
    uint64_t root_every; /* compute the root whenever the number of batches applied since genesis is divisible
                          * by this; 0 = never */
    const volatile sig_atomic_t *interrupted; /* when it is not zero: stop after a batch with INTERRUPTED */
    /* Called when signatures are checked and the source has no certificate of a takeover batch: 0 takes the
     * batch on trust. NULL: the replay stops there with INCOMPLETE. */
    int (*uncertified)(void *self, uint64_t sequence, struct dsdn_error *error);
    /* Called after each applied batch, in order, with the batch's outcomes; non-zero stops the replay with
     * that code. NULL: nothing. */
    int (*applied)(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                   const struct dsdn_record *record, struct dsdn_error *error);
    /* Called with every root of root_every. */
    int (*rooted)(void *self, uint64_t sequence, const struct dsdn_roots *roots, struct dsdn_error *error);
    void *self;
    /* The caller has checked hashes and signatures of the batches below this sequence, and sums their event ids itself.
     * Certificates and signatures inside payloads are still verified. */
    uint64_t checked_below;
    uint32_t skip; /* DSDN_CHECK_* to leave out; other bits mean nothing, so ~X leaves only X */
    bool has_end;  /* `end` counts even if it is 0.  Set it with every computed end, so that an empty range stays empty */
};

struct dsdn_replay_result {
    uint64_t first, next; /* applied [first, next) */
    uint64_t batches, events, bytes, signatures;
    uint8_t event_id_sum[32]; /* XOR of all event ids, unless DSDN_CHECK_EVENT_IDS is skipped */
};

/* dsdn_replay applies the records of source from its current position on.  *result holds what was done also
 * when it fails; the engine is then as after the last applied batch. */
int dsdn_replay(struct dsdn_engine *e, struct dsdn_source *source, const struct dsdn_replay_options *options,
                struct dsdn_replay_result *result, struct dsdn_error *error);

#endif
