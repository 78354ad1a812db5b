/* preview.h: what a wallet command is about to cause.  Amounts are base units. */
#ifndef DSDN_VIEWS_PREVIEW_H
#define DSDN_VIEWS_PREVIEW_H

#include "views/amounts.h"

enum preview_kind {
    PREVIEW_PAY,
    PREVIEW_DELEGATE,
    PREVIEW_UNDELEGATE,
    PREVIEW_NODE_STAKE,
    PREVIEW_NODE_UNSTAKE,
    PREVIEW_STAKE, /* a validator's own, as are the next four */
    PREVIEW_UNSTAKE,
    PREVIEW_UNJAIL,
    PREVIEW_COMMISSION,
    PREVIEW_DESCRIBE,
    PREVIEW_VOTE,
    PREVIEW_BUMP
};

struct preview {
    enum preview_kind kind;
    uint8_t target[32]; /* the recipient, validator or node; for a bump, the transaction */
    uint64_t amount;
    uint64_t fee, gas;          /* the fee is without the gas */
    uint64_t before, after;     /* the spendable balance */
    uint64_t returned;          /* of the amount, at once */
    uint64_t unbonding;         /* of the amount, at due_ms */
    uint64_t penalty, rounding; /* lost */
    uint64_t due_ms;            /* when it takes effect; 0: at once */
    bool relates;               /* a payment lets either side mark the two wallets as related */
    uint16_t commission;
    struct dsdn_view name, website, description;
    uint64_t proposal, weight;
    uint8_t vote;
    uint64_t gas_price;

    /* Earlier transactions of this wallet; zero: none. */
    uint8_t resumed[32]; /* of the same request, not in the log; at most one of the two counts */
    uint8_t pending[32]; /* of another request, likewise not in the log */
    uint8_t similar[32]; /* of the same request, in the past */
    uint64_t similar_ms;
};

/* report_preview prints it, unless r->out is NULL, and adds the same facts to r->json. */
void report_preview(const struct report *r, const struct preview *p);

#endif
