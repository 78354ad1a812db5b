/* references.h: the log remembers references (log/reference.h), so that a payment counts once, whichever
 * machine sends it, and however often it is signed.
 *
 * The first transaction of an author and a reference that uses its nonce also uses up the reference, whatever
 * becomes of its events.  So the engine writes the row beside the nonce's, outside of every rule, and nothing
 * that a rule undoes can take it back.  A later transaction is turned away before its fee and its nonce.
 *
 * A network remembers references from protocol 8.0.0 on.  A ledger does once its table has the row with the
 * zero key, which a new genesis or the sequencer's DsdnReferencesAdopted writes. */
#ifndef DSDN_STATEMACHINE_REFERENCES_H
#define DSDN_STATEMACHINE_REFERENCES_H

#include "log/reference.h"
#include "statemachine/undo.h"

#define DSDN_REFERENCES_SINCE DSDN_PROTOCOL(8, 0, 0)

/* Precondition codes, the same on networks and ledgers.  Every event of the transaction gets the code. */
enum dsdn_reference_code {
    DSDN_CODE_OF_REPETITION = DSDN_RULE_UNDONE + 1, /* REFERENCE_REPEATED */
    DSDN_CODE_OF_OTHER_EVENTS,                      /* REFERENCE_USED */
    DSDN_CODE_OF_MISPLACEMENT                       /* REFERENCE_MISPLACED */
};

bool dsdn_references_remembered(const struct dsdn_state *s);

/* For the engine: makes a ledger remember references.  The table has room for one row. */
void dsdn_references_adopt(struct dsdn_state *s);

/* The transaction that has used up a reference. */
struct dsdn_reference_use {
    uint64_t sequence;
    uint32_t bundle; /* its place in that batch, from 0 */
    /* As dsdn_ledger_rejections counts on a ledger.  On a network, every outcome but OK is a rejection. */
    uint32_t rejected_cnt;
    uint32_t first_rejected; /* the number of that event, not counting an offer of a fee */
    dsdn_outcome outcome;    /* of that event; OK if none was rejected */
    uint8_t digest[DSDN_REFERENCE_DIGEST_LEN];
};

/* The key of the row in the table dsdn_reference: H("dsdn/refrow/1", author || hash). */
void dsdn_reference_key(const uint8_t author[32], const uint8_t hash[32], uint8_t key[32]);

/* False if the reference is unused. */
bool dsdn_reference_use_of(const struct dsdn_state *s, const uint8_t author[32], const uint8_t hash[32],
                           struct dsdn_reference_use *use);

enum dsdn_reference_verdict {
    DSDN_REFERENCE_NONE,      /* the transaction has none */
    DSDN_REFERENCE_DISABLED,  /* the state does not remember references */
    DSDN_REFERENCE_MISPLACED, /* one is not the last event, or is malformed */
    DSDN_REFERENCE_UNUSED,
    DSDN_REFERENCE_REPEATED, /* it was used up by the same events */
    DSDN_REFERENCE_USED      /* it was used up by other events */
};

/* Looks at neither the nonce nor the expiry of the signed bundle.  *use is set for REPEATED and USED, and may
 * be NULL.  Refuse DISABLED and MISPLACED at the door: in the log they use a nonce and reject every event. */
enum dsdn_reference_verdict dsdn_reference_judge(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                                                 struct dsdn_reference_use *use);

/* The digest that this state would remember of a bundle that ends with a reference. */
void dsdn_reference_digest_in(const struct dsdn_state *s, const struct dsdn_bundle *bundle,
                              uint8_t digest[DSDN_REFERENCE_DIGEST_LEN]);

#endif
