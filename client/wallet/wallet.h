/* wallet.h: the wallet of `dsdn` (docs/reference/wallet.md).  Call these between agent_begin and agent_end.
 *
 * A request is applied at most once, however often it is interrupted and repeated: a transaction is recorded (outbox.h) before it is
 * sent, and a repetition either finds it in the log or signs with the same nonce.  A payment whose reference the log remembers
 * (client/once.h) does not depend on that record, which then serves only `dsdn tx` and `dsdn bump`. */
#ifndef DSDN_CLIENT_WALLET_WALLET_H
#define DSDN_CLIENT_WALLET_WALLET_H

#include "client/wallet/history.h"
#include "client/wallet/plan.h"

struct wallet_dialogue {
    struct report report; /* for the outcome; `out` may be NULL */
    FILE *preview;        /* NULL: it is not printed */
    bool dry_run;
    /* Called after the preview.  Unless it returns OK, nothing is signed.  May be NULL. */
    int (*confirm)(struct dsdn_error *error);
};

/* wallet_check_home comes before the call for a payment with a reference.  If the log cannot remember that, it refuses a home that has
 * never signed although its key has: another home may have paid already. */
int wallet_check_home(struct dsdn *a, struct dsdn_error *error);

/* wallet_send needs a call that writes.  *done is the preview; its amount is 0 if an earlier command has done the work. */
int wallet_send(struct dsdn *a, struct wallet_order *order, const struct wallet_dialogue *dialogue, struct preview *done, struct dsdn_error *error);

/* wallet_send_plan is the same for a plan that the caller has made.  Plans with the same intent count as one
 * request.  *repeated: an earlier command has done the work.  If plan is NULL, it only looks for such a
 * command. */
int wallet_send_plan(struct dsdn *a, struct wallet_plan *plan, const uint8_t intent[32], const struct wallet_dialogue *dialogue, bool *repeated,
                     struct dsdn_error *error);

/* wallet_show prints a transaction, of this wallet or from the log.  `id` is from wallet_read_id. */
int wallet_show(struct dsdn *a, const char *id, const struct report *r, struct dsdn_error *error);

#endif
