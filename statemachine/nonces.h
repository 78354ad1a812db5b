/* nonces.h: which nonces of an author are spent, and which transactions of a batch have used theirs.
 *
 * A transaction can be in the log many times, and only the occurrence that uses the nonce runs its events.
 * The outcomes do not tell which one that is, because a ledger's rules may return the same outcomes as the
 * check of the nonce. */
#ifndef DSDN_STATEMACHINE_NONCES_H
#define DSDN_STATEMACHINE_NONCES_H

#include "statemachine/engine.h"

enum {
    DSDN_NONCE_WINDOW = 64,  /* a nonce that is this far below the highest is stale */
    DSDN_NONCE_REACH = 65536 /* how far above the highest the next one may be */
};

/* Bit i of the window says that the nonce `highest - i` is used.  Both are zero for a new author. */
struct dsdn_nonces {
    uint64_t highest, window;
};

struct dsdn_nonces dsdn_nonces_of(const struct dsdn_state *s, const uint8_t author[32]);

/* Whether the nonce is used or stale.  It then is so in every later state. */
bool dsdn_nonce_is_spent(struct dsdn_nonces nonces, uint64_t nonce);

/* Whether the nonce is beyond the reach.  A later state may accept it. */
bool dsdn_nonce_is_far(struct dsdn_nonces nonces, uint64_t nonce);

struct dsdn_nonce_use {
    uint32_t bundle;
    struct dsdn_nonces before; /* of its author */
};

/* Those of the newest batch, in order.  It needs dsdn_engine_options.changes. */
const struct dsdn_nonce_use *dsdn_engine_nonce_uses(const struct dsdn_engine *e, uint32_t *cnt);

#endif
