/* recent.h: what a ledger's sequencer serves beside its days, so that an audit reaches its newest batch
 * (docs/formats/days.md, "Heights after the last day"). */
#ifndef DSDN_ADAPTERS_DAYS_RECENT_H
#define DSDN_ADAPTERS_DAYS_RECENT_H

#include "log/base.h"

#define RECENT_STEP   "newest.step"
#define RECENT_PROOFS "proofs/" /* and the first height of a page */

enum {
    RECENT_FIXED = 8,           /* of an entry: the lengths of the step and of the proof, which follow */
    RECENT_PAGE_BYTES = 1 << 20 /* a page ends with the entry that reaches this size */
};

/* Reads the entry at *at, and moves past it.  False: the page ends before it does. */
static inline bool recent_take_entry(struct dsdn_view page, size_t *at, struct dsdn_view *step,
                                     struct dsdn_view *proof)
{
    const size_t left = page.len - *at;
    if (left < RECENT_FIXED) return false;
    const uint8_t *entry = page.bytes + *at;
    const uint32_t step_len = dsdn_load32(entry), proof_len = dsdn_load32(entry + 4);
    if ((uint64_t)step_len + proof_len > left - RECENT_FIXED) return false;
    *step = (struct dsdn_view){entry + RECENT_FIXED, step_len};
    *proof = (struct dsdn_view){step->bytes + step_len, proof_len};
    *at += RECENT_FIXED + step->len + proof->len;
    return true;
}

#endif
