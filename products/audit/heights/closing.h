/* closing.h: where following ends for a period that --to closes.
 *
 * A period is closed at the height at which its last batch becomes final.  Whatever is published later
 * belongs to a later period, so the verdict stays the same when the log grows.  A time does not name the last
 * batch: the period stays open until the first later batch is final too, and what was met on that way is
 * dropped.  So is what earlier runs have read beyond the period. */
#ifndef DSDN_AUDIT_HEIGHTS_CLOSING_H
#define DSDN_AUDIT_HEIGHTS_CLOSING_H

#include "products/audit/derive/celestia.h"
#include "products/audit/heights/finality.h"

struct closing {
    struct place to;      /* a sequence or a time; NONE: the period stays open */
    uint64_t from_height; /* of --from, until the follower has come to it; otherwise 0 */
    uint64_t end;         /* the first batch after the period; UINT64_MAX: none has been seen */
    uint64_t first;       /* of the follower's log */
    uint64_t settled;     /* as of the last height */
    struct finality last; /* of the period's newest final batch, if this run has seen it become final */
    bool alarmed;         /* the follower had raised an alarm by then */
    FILE *saved;          /* finality.h; NULL if the log is temporary */
};

/* Comes before the first height.  closing_end must follow, also after a failure. */
int closing_begin(struct closing *c, const struct input *in, struct dsdn_follow *follow,
                  struct dsdn_error *error);
void closing_end(struct closing *c);

/* For each event of the follower, and then for the height. */
void closing_event(struct closing *c, const struct dsdn_follow_event *event);
void closing_height(struct closing *c, const struct dsdn_follow *follow, struct da_facts *facts);

/* Whether following may stop. */
bool closing_is_done(const struct closing *c);

/* If the period is closed, takes the facts and the cases back to that height.  False: it is, but an earlier
 * run has passed the height and left no record of it. */
bool closing_apply(struct closing *c, struct da_facts *da, struct conduct *conduct);

/* Drops the cases that were published above a height, except those about batches below `kept_below`. */
void closing_drop_cases(struct conduct *conduct, uint64_t height, uint64_t kept_below);

#endif
