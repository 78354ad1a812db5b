/* preview.h: what a wallet command is about to cause.  Amounts are base units. */
#ifndef DSDN_VIEWS_CLIENT_PREVIEW_H
#define DSDN_VIEWS_CLIENT_PREVIEW_H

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
    PREVIEW_BUMP,
    PREVIEW_TRADE
};

/* A transaction on the market.  The preview's amount is what it puts in escrow. */
struct trade {
    enum trade_action { TRADE_ORDER, TRADE_OFFER, TRADE_CANCEL, TRADE_END /* of a contract */, TRADE_CHALLENGE, TRADE_PUBLISH } action;
    uint8_t programs; /* enum dsdn_programs */
    uint8_t tier, slots;
    uint16_t hours;
    uint64_t price;         /* of a slot for an hour, or a royalty */
    uint64_t expiry_ms;     /* 0: it does not wait in the book */
    uint32_t matched_slots; /* in the present book */
    uint64_t matched_value;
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
    struct trade trade;

    /* Earlier transactions of this wallet; zero: none. */
    uint8_t resumed[32]; /* of the same request, not in the log; at most one of the two counts */
    uint8_t pending[32]; /* of another request, likewise not in the log */
    uint8_t similar[32]; /* of the same request, in the past */
    uint64_t similar_ms;
};

/* report_preview prints it, unless r->out is NULL, and adds the same facts to r->json. */
void report_preview(const struct report *r, const struct preview *p);

/* report_cost prints only its fee and balances, for a command that describes its own request. */
void report_cost(const struct report *r, const struct preview *p);

/* report_note states a consequence, as a line of text and as an item of the JSON array `notes`.  Scripts test its code. */
void report_note(const struct report *r, const char *code, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* report_trade.c: the two parts of report_preview that are about a trade. */
void report_trade_request(const struct report *r, const struct preview *p);
void report_trade_effects(const struct report *r, const struct preview *p);

#endif
