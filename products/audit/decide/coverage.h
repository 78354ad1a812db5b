/* coverage.h: the evidence that the batches of a result are all that were asked for.
 *
 * It starts empty, and an empty one covers nothing.  derive/place.c fills it. */
#ifndef DSDN_AUDIT_DECIDE_COVERAGE_H
#define DSDN_AUDIT_DECIDE_COVERAGE_H

#include "log/error.h"

/* What shows that no batch is missing at the end. */
enum closure {
    CLOSURE_NONE,
    CLOSURE_NEWEST,   /* no end was asked for, and the source is not known to be far behind */
    CLOSURE_SEQUENCE, /* the batch of --to seq:N is there */
    CLOSURE_HEIGHT,   /* the height of --to is proven */
    CLOSURE_FINAL,    /* the first batch after --to is proven, and final */
    CLOSURE_SIGNED    /* it is there; that is enough only where signatures are */
};

struct coverage {
    bool has_start; /* the batch before the first is earlier than --from, or there is none */
    enum closure end;
    struct dsdn_error lack; /* why one of the two is missing */
    /* The result holds from one of these times to the other; 0: unknown.  Each is the time that was asked for
     * if that end is covered, and otherwise the time of the outermost batch. */
    uint64_t from_ms, until_ms;
};

static inline bool coverage_is_whole(const struct coverage *c)
{
    return c->has_start && c->end;
}

/* INCOMPLETE if proofs that end at this time are too old to stand for the newest batches.  The other two
 * times are 0 where they do not count. */
int coverage_check_age(uint64_t proven_ms, uint64_t witness_ms, uint64_t now_ms, struct dsdn_error *error);

#endif
