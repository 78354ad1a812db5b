/* recent.h: what a ledger's sequencer serves beside its days, so that an audit reaches its newest batch
 * (docs/formats/days.md, "Heights after the last day"), and the reader of it.  Nothing is verified here. */
#ifndef DSDN_ADAPTERS_DAYS_READ_RECENT_H
#define DSDN_ADAPTERS_DAYS_READ_RECENT_H

#include "adapters/days/read/mirror.h"

#define RECENT_STEP   "newest.step"
#define RECENT_PROOFS "proofs/" /* and the first height of a page */

enum {
    RECENT_FIXED = 8,           /* of an entry: the lengths of the step and of the proof, which follow */
    RECENT_PAGE_BYTES = 1 << 20 /* a page ends with the entry that reaches this size */
};

/* Zeroed: closed. */
struct recent {
    struct mirror *mirror;
    uint64_t last;           /* 0: the copy offers none */
    bool has_answered;       /* with a step, even if that was too low */
    struct dsdn_buffer step; /* of `last` */
    struct dsdn_buffer page;
    uint64_t first;  /* the height at which the page begins */
    size_t at;       /* of the next entry in the page */
    uint64_t height; /* of that entry */
};

/* Asks for the newest height, also again later.  False: the copy has nothing above that one. */
bool recent_open(struct recent *r, struct mirror *m, uint64_t above);
void recent_close(struct recent *r);

/* Gives a proof without steps, and its step, which may be empty.  Both live until the next call. */
int recent_read(struct recent *r, uint64_t height, struct dsdn_view *proof, struct dsdn_view *step,
                struct dsdn_error *error);

#endif
