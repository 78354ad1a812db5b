/* payjoin.h: payments to which the receiver adds a coin, with the checks of BIP-78.
 *
 * The sender signs an ordinary payment, the original, and sends it to the receiver.  The receiver answers with
 * a proposal that also spends one of its coins, and pays the fee for that.  Both spend the sender's coins, so
 * only one can be applied, and either side can submit the original if the other fails. */
#ifndef PHANTOM_WALLET_PAYJOIN_H
#define PHANTOM_WALLET_PAYJOIN_H

#include "products/phantom/wallet/book.h"
#include "products/phantom/wallet/fund.h"
#include "products/phantom/wallet/request.h"

/* phantom_payjoin_strip removes what tells whose inputs and outputs are: paths, and silent addresses. */
void phantom_payjoin_strip(struct phantom_draft *draft);

/* phantom_payjoin_examine is the receiver's check that an original is complete and pays the request.  The caller
 * also checks, with a node, the draft's genesis and time, and that its inputs can be spent. */
int phantom_payjoin_examine(const struct phantom_draft *original, const struct phantom_request *request,
                            const struct phantom_book *book, struct phantom_rates rates, struct dsdn_error *error);

/* phantom_payjoin_propose turns an original that has passed into a proposal, and signs the receiver's coin. */
int phantom_payjoin_propose(struct phantom_draft *draft, const struct phantom_request *request,
                            const struct phantom_book *book, struct phantom_rates rates, const struct phantom_coin *coin,
                            struct dsdn_error *error);

/* phantom_payjoin_accept is the sender's check.  It replaces the proposal's paths with the sender's own, after
 * which the proposal can be signed.  `original` has not been stripped. */
int phantom_payjoin_accept(struct phantom_draft *proposal, const struct phantom_draft *original,
                           const struct phantom_book *book, struct phantom_rates rates, struct dsdn_error *error);

#endif
