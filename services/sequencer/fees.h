/* fees.h: what the Celestia node really pays.
 *
 * blob.Submit returns only a height, so the node reveals its fees through nothing but the balance of its
 * account.  What leaves the account counts as paid, whoever has spent it; a deposit hides what was paid since
 * the reading before.  Where the balance cannot be read, only the submitter's estimate is left.
 *
 * The gas price is the median over the latest readings, so that one withdrawal does not pass for expensive
 * gas. */
#ifndef DSDN_SERVICES_SEQUENCER_FEES_H
#define DSDN_SERVICES_SEQUENCER_FEES_H

#include <stdbool.h>
#include <stdint.h>

enum { FEES_PRICES = 5 };

/* Zeroed at first. */
struct fees {
    bool is_measured;   /* the balance has been read */
    uint64_t paid_utia; /* since then */
    uint64_t balance_utia;
    struct {
        uint64_t paid_utia, gas; /* the totals when the last price was taken */
    } priced;
    uint64_t prices_nano[FEES_PRICES], price_cnt;
};

/* fees_note takes a reading of the balance, with the gas of all submissions so far. */
void fees_note(struct fees *f, uint64_t balance_utia, uint64_t gas);

/* fees_price_nano is in 10^-9 utia; 0: it is not known, or does not differ measurably from the usual price.
 */
uint64_t fees_price_nano(const struct fees *f);

#endif
