/* recent.h: what a ledger's sequencer serves beside its days, so that an audit reaches its newest batch
 * (docs/formats/days.md, "Heights after the last day"). */
#ifndef DSDN_ADAPTERS_DAYS_RECENT_H
#define DSDN_ADAPTERS_DAYS_RECENT_H

#define RECENT_STEP   "newest.step"
#define RECENT_PROOFS "proofs/" /* and the first height of a page */

enum {
    RECENT_FIXED = 8,           /* of an entry: the lengths of the step and of the proof, which follow */
    RECENT_PAGE_BYTES = 1 << 20 /* a page ends with the entry that reaches this size */
};

#endif
