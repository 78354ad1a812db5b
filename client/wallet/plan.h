/* plan.h: from what a user typed to one event and its preview.  Nothing here signs, sends or changes anything. */
#ifndef DSDN_CLIENT_WALLET_PLAN_H
#define DSDN_CLIENT_WALLET_PLAN_H

#include "statemachine/catalogue.h"
#include "views/client/preview.h"

/* ---- order.c ---- */

/* A command as it was typed.  What a kind does not use is NULL. */
struct wallet_request {
    enum preview_kind kind;
    const char *target; /* an address, a validator, a proposal's number, or a transaction's ID */
    const char *value;  /* an amount, a percentage or a vote */
    const char *reference, *memo;
    const char *name, *website, *description; /* NULL: unchanged */
};

struct wallet_order {
    struct wallet_request request;
    uint8_t target[32];
    char id[65]; /* for a bump: the beginning of an ID */
    struct amount amount;
    uint64_t number; /* a commission or a proposal */
    uint8_t vote;
    uint8_t reference[32]; /* its SHA-256, which never leaves the home; zero: none */
    uint8_t memo[32];      /* its SHA-256 */
    uint8_t logged[32];    /* the reference's hash for a log that remembers it (log/reference.h); otherwise zero */
};

/* wallet_read checks all that needs no state.  USAGE. */
int wallet_read(const struct wallet_request *request, struct wallet_order *order, struct dsdn_error *error);
/* wallet_read_id reads at least 8 digits of a transaction's ID. */
int wallet_read_id(const char *text, char id[65], struct dsdn_error *error);
/* wallet_check_text: the value of an option, which may be NULL, is one printable line of at most `most` bytes, up to 255. */
int wallet_check_text(const char *option, const char *text, size_t most, struct dsdn_error *error);

/* wallet_resolve checks that the network supports the order, and finds and checks its target. */
int wallet_resolve(const struct dsdn_state *s, const uint8_t account[32], struct wallet_order *order, struct dsdn_error *error);

/* wallet_find_validator takes an address, a name, or at least 6 digits of a public key.  USAGE if several match; NOT_FOUND. */
int wallet_find_validator(const struct dsdn_state *s, const char *text, uint8_t key[32], struct dsdn_error *error);

/* wallet_needs_tokens fails with USAGE unless the network has tokens. */
int wallet_needs_tokens(const struct dsdn_state *s, struct dsdn_error *error);

/* wallet_intent is the same for two resolved orders exactly when they ask for the same. */
void wallet_intent(const struct wallet_order *order, uint8_t intent[32]);

/* ---- plan.c ---- */

struct wallet_account {
    const struct dsdn_state *state;
    const uint8_t *key;
    uint64_t now_ms;
    uint64_t gas_price; /* 0: the network's minimum */
};

enum { WALLET_PAYLOAD_MAX = 512 };

struct wallet_plan {
    struct preview preview; /* its texts point into the order or the state */
    uint64_t cost;          /* what leaves the balance, without gas */
    uint16_t type;
    uint8_t version;
    uint32_t len;
    uint8_t payload[WALLET_PAYLOAD_MAX];
    uint8_t reference[32]; /* the hash that follows the event; zero: none */
};

/* wallet_plan fails if the log would reject a resolved order now: with INCOMPLETE for want of tokens, and otherwise USAGE;
 * for the stake on a node, with AUTHORITY. */
int wallet_plan(const struct wallet_account *account, const struct wallet_order *order, struct wallet_plan *plan, struct dsdn_error *error);

/* wallet_charge adds the gas and the balances to a plan that has its event and cost. */
int wallet_charge(const struct wallet_account *account, struct wallet_plan *plan, struct dsdn_error *error);

/* wallet_finish also sets the event, and the cost from the preview's fee and what else leaves the balance. */
int wallet_finish(const struct wallet_account *account, struct wallet_plan *plan, uint32_t event, const void *fields, uint64_t spent, struct dsdn_error *error);

/* wallet_refuse fails with USAGE and the meaning of an outcome. */
int wallet_refuse(dsdn_outcome outcome, struct dsdn_error *error);

#endif
