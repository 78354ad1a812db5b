/* fund.h: coin selection and fees.
 *
 * The fee is the ledger's minimum, because a higher one buys nothing.  A set of coins that needs no change is
 * preferred.  Otherwise as few coins as possible are spent, and the last is the smallest that suffices. */
#ifndef PHANTOM_WALLET_FUND_H
#define PHANTOM_WALLET_FUND_H

#include "products/phantom/wallet/draft.h"

#define PHANTOM_KEY_INPUT_LEN 143u /* bytes that an input with a key lock and no datum adds */

struct phantom_rates {
    uint64_t fee_per_byte, output_least;
};

struct phantom_funding {
    struct phantom_coin *coins; /* all locked by a key or by the draft's policy; they get sorted */
    size_t coin_cnt;
    struct phantom_rates rates;
    struct phantom_address change; /* not used for a sweep */
    bool immature;                 /* the ledger then allows at most twice the minimum fee */
    bool sweep;                    /* give the draft's one output as much as one transaction can */
};

/* phantom_draft_fund adds inputs and change to a draft that has its outputs, and sorts it.  AGAIN, with the
 * draft unchanged, if the coins do not suffice. */
int phantom_draft_fund(struct phantom_draft *draft, const struct phantom_funding *funding, struct dsdn_error *error);

#endif
