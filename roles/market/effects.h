/* effects.h: what workloads, receipts and contracts do to the rows of the market. */
#ifndef DSDN_ROLES_MARKET_EFFECTS_H
#define DSDN_ROLES_MARKET_EFFECTS_H

#include "roles/market/queries.h"
#include "roles/reducers.h"

/* dsdn_reputation_begin creates a node's record unless it exists.  Needs room for 1 reputation. */
void dsdn_reputation_begin(struct dsdn_context *c, const uint8_t node[32]);

/* dsdn_reputation_touch returns the record, aged to the present, or NULL if the node has none. */
struct dsdn_row_reputation *dsdn_reputation_touch(struct dsdn_context *c, const uint8_t node[32]);

/* dsdn_reputation_failed adds the value of failed or late work to a node's record, if it has one. */
void dsdn_reputation_failed(struct dsdn_context *c, const uint8_t node[32], uint64_t value);

/* dsdn_market_pay pays out the reward of a market receipt and returns the node's part.  Needs room for 1 deadline. */
uint64_t dsdn_market_pay(struct dsdn_context *c, struct dsdn_row_receipt *r);

/* dsdn_model_pay pays the royalty of the workload of a receipt that has just been paid, if it names a model. */
void dsdn_model_pay(struct dsdn_context *c, const struct dsdn_row_receipt *r);

/* The steps of an auctioned workload.  Each does nothing to a workload with another pricing. */

/* dsdn_auction_submitted opens the bidding.  Needs room for 1 auction and 1 deadline. */
void dsdn_auction_submitted(struct dsdn_context *c, const struct dsdn_row_workload *w);

/* dsdn_auction_delivered counts the result that the winner has just committed. */
void dsdn_auction_delivered(struct dsdn_context *c, const struct dsdn_row_workload *w);

/* Who can have caused a default.  A submitter can make an honest winner give up, or its result lapse. */
enum dsdn_blame { DSDN_BLAME_WINNER, DSDN_BLAME_EITHER };

/* dsdn_auction_defaulted penalises a winner that gave no result or a false one, and the submitter if it may be to blame. */
void dsdn_auction_defaulted(struct dsdn_context *c, struct dsdn_row_workload *w, enum dsdn_blame blame);

/* dsdn_auction_reopen starts another round after a default, and returns false if that is not possible.  It returns true for other
 * pricings.  Needs room for 1 deadline. */
bool dsdn_auction_reopen(struct dsdn_context *c, struct dsdn_row_workload *w);

/* dsdn_auction_end returns the bond that is still held and erases the auction. */
void dsdn_auction_end(struct dsdn_context *c, const struct dsdn_row_workload *w);

#endif
