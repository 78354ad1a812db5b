/* repost.h: decides whether a submission with an unknown outcome may be given up while it can still land.
 *
 * Giving up saves two minutes, but the fee is paid twice if the submission lands after all.  So its fee is at
 * risk until its last possible height has been read.  It is then either free again or wasted.
 *
 * A submission may be given up if the fees that are at risk or were wasted do not exceed those that were
 * needed.  Its own fee does not count yet, because its blobs will need that much when they land.  Reposting
 * therefore at most doubles the fees.  An advance covers several losses in a row in a process that has posted
 * little.  It applies only while nothing is wasted, and what it has cost is made up before the next risk.
 *
 * The sums cover today and yesterday, by the time of the blocks.  They are not saved. */
#ifndef DSDN_ADAPTERS_REPOST_H
#define DSDN_ADAPTERS_REPOST_H

#include "adapters/da.h"

enum { REPOST_RISKS_MAX = 128 };

/* Zeroed at first, apart from advance_utia. */
struct repost {
    uint64_t advance_utia; /* 0: nothing is ever given up */
    uint64_t day, height;  /* of the last block that was read */
    struct repost_sums {
        uint64_t needed_utia, wasted_utia;
    } today, yesterday;
    struct repost_risk {
        uint8_t commitment[32]; /* of its first blob; all blobs of a submission land together */
        uint64_t last_height;
        uint32_t utia;
    } risks[REPOST_RISKS_MAX]; /* oldest first */
    uint32_t risk_cnt;
};

bool repost_allows(const struct repost *r);

/* Notes a submission that was given up.  repost_allows must have agreed. */
void repost_risk(struct repost *r, const struct repost_risk *risk);

/* The blobs of a risk were sent again, and that sending can land up to last_height.  If the older copy lands
 * first, it passes for the newer one, whose fee is then the one at risk. */
void repost_prolong(struct repost *r, const uint8_t commitment[32], uint64_t last_height);

/* Takes each verified height, in order.  If the open submission has landed in it, `landed` has the
 * commitments of its landed_cnt blobs, and utia is its fee. */
void repost_saw(struct repost *r, const struct dsdn_da_height *h, const uint8_t (*landed)[32],
                uint32_t landed_cnt, uint32_t utia);

#endif
