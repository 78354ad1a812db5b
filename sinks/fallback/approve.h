/* approve.h: what a validator signs beside batches: events that the quorum has to agree to (petition.h).  It
 * signs only what it sees itself: that the primary is silent, or back, by its own reading; and a new quorum
 * set only when its operator named the very same members, or it wants them itself.
 *
 * Nothing is written down before an answer, because nothing can be signed twice to somebody's harm: these
 * events decide nothing but the set, of which the log takes one for each number, and every signature is good
 * for the author's next nonce alone and for minutes. */
#ifndef DSDN_SINKS_FALLBACK_APPROVE_H
#define DSDN_SINKS_FALLBACK_APPROVE_H

#include "log/codec.h"
#include "log/sign.h"
#include "log/fallback_message.h"
#include "statemachine/state.h"

/* What stands in the log as the reason of an outage: words that every validator can check. */
#define DSDN_REASON_SILENT "the DA layer produces no readable blocks"

/* The sequencer's operator chose the fallback layers.  Validators agree if the place of the author's signature holds the
 * sequencer's signature of dsdn_manual_message, until the author signs. */
#define DSDN_REASON_MANUAL "manual"
/* The primary makes blocks, which validators see, but takes no batches.  The sequencer asks in the same way, and validators agree if
 * their own log has batches that the primary lacks. */
#define DSDN_REASON_POSTING "batches cannot be posted to the DA layer"
void dsdn_manual_message(const uint8_t genesis[32], const uint8_t activation_id[32], uint64_t activated_at, uint8_t digest[32]);

#define DSDN_APPROVAL_MS 600000u /* so long a bundle may be good that a validator signs as its author */

/* A dismissal is the exception to the rule of the next nonce and of minutes.  The sequencer can delay it for origin_lag_max heights,
 * so it does not expire, and its nonce is so far ahead that its author's other transactions do not use it up meanwhile.  It is good
 * for one epoch only. */
#define DSDN_DISMISSAL_NONCE_LEAD 32u

struct dsdn_approver {
    const uint8_t *genesis; /* hash */
    const struct dsdn_sign_key *key;
    const struct dsdn_state *state;
    uint32_t needed;         /* members of the set that must sign */
    uint64_t time_ms;        /* Unix time */
    bool away;               /* the primary, by its own reading ... */
    uint64_t read;           /* ... which came to this height, or its log did before a restart */
    uint64_t next, included; /* of its log: the next batch; the primary has those below */
    /* Did the operator agree to these members (ascending)?  NULL: to none. */
    bool (*agreed)(void *self, const struct dsdn_list *members);
    bool (*heir)(void *self, uint8_t key[32]); /* the sequencer that the operator agreed to; false, or NULL: none */
    void *self;
};

/* Whether the quorum set has exactly these members (ascending). */
bool dsdn_is_present_set(const struct dsdn_state *s, const struct dsdn_list *members);

/* dsdn_approve: SIGNED, with the signature that the bundle lacks of this key; WAITS or REFUSED, with the
 * reason. */
enum dsdn_witness_answer dsdn_approve(const struct dsdn_approver *a, struct dsdn_view bundle,
                                      uint8_t signature[64], struct dsdn_error *why);

#endif
