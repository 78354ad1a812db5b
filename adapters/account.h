/* account.h: watches the balance of a Celestia node's account, and estimates how long it lasts. */
#ifndef DSDN_ADAPTERS_ACCOUNT_H
#define DSDN_ADAPTERS_ACCOUNT_H

#include "adapters/primary.h"

/* Spending is measured by the balance, so it includes other users of the account and the real gas price.  Zeroed at first. */
struct dsdn_spending {
    uint64_t balance_utia, read_ms; /* the latest reading; read_ms 0: none */
    uint64_t spent_utia, during_ms; /* over about the last day */
};

void dsdn_spending_note(struct dsdn_spending *s, uint64_t balance_utia, uint64_t now_ms);
/* Whether the latest reading is recent. */
bool dsdn_spending_known(const struct dsdn_spending *s, uint64_t now_ms);
/* dsdn_spending_daily is in utia, and at least what an idle log costs at the lowest gas price. */
uint64_t dsdn_spending_daily(const struct dsdn_spending *s);
uint64_t dsdn_spending_runway_s(const struct dsdn_spending *s);

/* In 10^-9 utia: the price of gas while blocks have room, and the most that a node pays unless it is told otherwise. */
enum { DSDN_SPENDING_USUAL_PRICE = 4000000, DSDN_SPENDING_PRICE_LIMIT = 400000000 };

/* Words in the refusal of a node whose estimate is above its limit. */
#define DSDN_SPENDING_ABOVE_LIMIT "exceeds max gas"

/* The utia that these bytes add to a batch; with `alone`, also those of the batch and its submission.  A price of 0 is the usual one. */
uint64_t dsdn_spending_for(uint64_t bytes, bool alone, uint64_t price_nano);
/* The bytes that so many utia pay for, alone in a batch. */
uint64_t dsdn_spending_buys(uint64_t utia, uint64_t price_nano);

/* Zeroed at first. */
struct dsdn_celestia_account {
    struct dsdn_spending spending;
    struct dsdn_endpoint *endpoint;
    struct dsdn_rpc *rpc; /* NULL: the endpoint is not open */
    struct dsdn_rpc_call *call;
    uint64_t due_ms;
};

/* dsdn_celestia_account_turn never waits, and uses only the URL and the token of `node`.  While requests fail, the balance is unknown. */
void dsdn_celestia_account_turn(struct dsdn_celestia_account *a, const struct dsdn_primary_options *node, uint64_t now_ms);
void dsdn_celestia_account_close(struct dsdn_celestia_account *a);

#endif
