/* trade.h: the transactions of `dsdn market`.  They get the wallet's preview, and are applied at most once (wallet.h). */
#ifndef DSDN_CLIENT_WALLET_TRADE_H
#define DSDN_CLIENT_WALLET_TRADE_H

#include "client/wallet/wallet.h"

/* A command as it was typed.  What was not given is 0 or NULL. */
struct trade_request {
    const char *verb;   /* order, offer, cancel, challenge or publish */
    const char *target; /* a number of slots, a key, or a file */
    const char *price, *royalty, *tier, *node, *name;
    uint64_t hours, expires_s;
    bool programs, images;
};

bool trade_is_verb(const char *verb);

/* trade_check_model refuses what it can of `publish` without the file. */
int trade_check_model(struct dsdn *a, const struct trade_request *request, struct dsdn_error *error);

/* trade_send needs a call that writes, unless it is a dry run.  It lists the contracts that an order has become. */
int trade_send(struct dsdn *a, const struct trade_request *request, const struct wallet_dialogue *dialogue, struct dsdn_error *error);

#endif
