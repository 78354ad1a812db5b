/* ledger_nonces.h: GET /nonce/KEY, which with a proof hands out nonces to the workers that share a key
 * (docs/reference/ledger-api.md).
 *
 * None of this affects safety: a nonce that two workers get costs one of them a second signature.  So the
 * counters are only in memory, in a table of a fixed size.  A key keeps its place against those of a lower
 * rank: priority keys come first, then those with a transaction in the log.
 *
 * A worker that has a key alone counts on by itself.  When another one asks, the key becomes *shared*.  The
 * newcomer starts half a window higher, so the first worker can go on until a response tells it to ask too.
 *
 * Workers sign at different speeds, and a nonce dies when one a window above it has run.  So a shared key has
 * a *ceiling*, a window above the lowest nonce that was handed out and is still awaited.  The pool holds back
 * what is above it. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_NONCES_H
#define DSDN_LEDGER_SERVICE_LEDGER_NONCES_H

#include "net/server/server.h"
#include "statemachine/engine.h"

struct ledger;
struct nonce_counters;

void ledger_serve_nonces(void *self, struct dsdn_request *r);

/* The pool has a transaction of this key, so its worker is at work.  Returns whether the key is shared. */
bool ledger_nonces_note_use(struct ledger *l, const uint8_t key[32]);
/* The pool has accepted this nonce for a transaction that may leave it unused, so nothing must wait for it.
 */
void ledger_nonces_spare(struct ledger *l, const uint8_t key[32], uint64_t nonce);

/* The highest nonce of the key that may run after this state. */
uint64_t ledger_nonces_ceiling(void *self, const struct dsdn_state *s, const uint8_t key[32]);

#endif
