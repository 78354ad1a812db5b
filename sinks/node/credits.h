/* credits.h: what each account has paid a node for downloads, less what it has read.  Amounts are bytes.  No
 * I/O; one thread.
 *
 * Payments come from the log.  Those of batches that are not final are remembered, and taken back when a
 * batch with their sequence or an earlier one is applied.  So each counts once, however often a restart or a
 * rollback repeats it. */
#ifndef DSDN_SINKS_NODE_CREDITS_H
#define DSDN_SINKS_NODE_CREDITS_H

#include "log/source.h"
#include "statemachine/prepare.h"

enum { DSDN_CREDITS_MAX = 16384 }; /* accounts; beyond it the smallest credit or debt is forgotten */
#define DSDN_ADVANCES_A_DAY (INT64_C(100) << 30) /* unpaid, to all accounts together */

/* All zeros: empty. */
struct dsdn_credits {
    struct dsdn_buffer accounts, payments;
    uint64_t settled;               /* payments of earlier batches are counted for good */
    uint64_t advanced, advanced_ms; /* recently, and when that last faded; not saved */
};

void dsdn_credits_free(struct dsdn_credits *c);

/* Negative: a debt. */
int64_t dsdn_credits_of(const struct dsdn_credits *c, const uint8_t account[32]);

/* dsdn_credits_allow: the account has credit, or gets an advance because it could pay for it. */
bool dsdn_credits_allow(struct dsdn_credits *c, const struct dsdn_state *s, const uint8_t account[32],
                        uint64_t now_ms);
void dsdn_credits_charge(struct dsdn_credits *c, const uint8_t account[32], uint32_t bytes);

/* dsdn_credits_applied counts the batch's transfers to `node`, and returns true if there were any.  `s` is
 * the state after it. */
bool dsdn_credits_applied(struct dsdn_credits *c, const struct dsdn_state *s,
                          const struct dsdn_prepared *batch, const uint8_t node[32]);
/* The batches below `sequence` are final. */
void dsdn_credits_settle(struct dsdn_credits *c, uint64_t sequence);

/* Both fill an empty destination.  CHECKSUM: the bytes are damaged. */
int dsdn_credits_encode(const struct dsdn_credits *c, struct dsdn_buffer *out, struct dsdn_error *error);
int dsdn_credits_decode(struct dsdn_credits *c, struct dsdn_view bytes, struct dsdn_error *error);

#endif
