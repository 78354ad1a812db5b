/* ledger_vouching.h: --read-only, an auditor's server that signs its answers
 * (docs/reference/signed-answers.md).
 *
 * It is the ledger's service with a key that the log does not name, and so follows like a standby.  The
 * auditor's key stays here.  The sequencer's parts get another, which nobody else learns, so no log can ever
 * give this process the right to sign a batch.
 *
 * An answer claims that its state was the newest once Celestia's block `height` had been read.  That holds on
 * an idle ledger too, needs no clock, and can be refuted by a replay.  Within a tick a block may be applied
 * in part, and its batches unchecked, so a request waits for the tick's end.
 *
 * One function finds the obstacle to signing, for requests and for /ready alike.
 *
 * Without --read-only, all of this does nothing, except that it refuses such a server's data directory. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_VOUCHING_H
#define DSDN_LEDGER_SERVICE_LEDGER_VOUCHING_H

#include "net/server/server.h"
#include "products/ledger/service/declared_roots.h"
#include "views/rule_changes.h"

#define ANSWER_HEADER "Dsdn-Answer"

struct ledger;
struct health;

struct ledger_vouching {
    struct dsdn_sign_key key;
    struct declared_roots roots;
    struct acknowledged acknowledged;
    uint64_t refreshed_ms; /* by clock_ticks */
};

/* The first follows the loading of the key and the genesis, and the second the opening of the log. */
int ledger_vouching_open(struct ledger *l, struct dsdn_error *error);
int ledger_vouching_attach(struct ledger *l, struct dsdn_error *error);
void ledger_vouching_close(struct ledger_vouching *v);

/* For each batch of the log.  It fails if the key has become the sequencer's. */
int ledger_vouching_applied(struct ledger *l, const struct dsdn_prepared *batch, struct dsdn_error *error);

/* ---- only with --read-only ---- */

/* For each tick, in place of ledger_keys_turn.  It fails if the key is the standby's. */
int ledger_vouching_turn(struct ledger *l, struct dsdn_error *error);

/* Adds the reason why it does not sign now, if there is one. */
void ledger_vouching_health(const struct ledger *l, struct health *h);

/* For a request for rows.  True: its handler is called again after the tick. */
bool ledger_vouching_waits(struct ledger *l, struct dsdn_request *r);
/* For one that need not wait.  False: it has been refused. */
bool ledger_vouching_admit(const struct ledger *l, struct dsdn_request *r, const char *target);
/* Writes the members that a signed answer has besides the stamp. */
void ledger_vouching_write_claim(const struct ledger *l, const char *target, struct dsdn_text *t);
/* Adds the header for this body, of a request that was just admitted. */
void ledger_vouching_sign(const struct ledger *l, struct dsdn_request *r, const struct dsdn_text *body);

#endif
