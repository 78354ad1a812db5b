/* declare.h: when the sequencer and the validators declare a root (CheckpointDeclared), and what a state records
 * of it.  Only settled roots that this follower computed itself are declared.  No I/O and no clock. */
#ifndef DSDN_SINKS_JOIN_DECLARE_H
#define DSDN_SINKS_JOIN_DECLARE_H

#include "sinks/join/signers.h"
#include "statemachine/follow.h"

#define DSDN_DECLARATION_LEN 256u /* enough for a bundle with that one event */

/* dsdn_declare_due finds the root that `key` (NULL: the sequencer) has not yet declared in state s. */
bool dsdn_declare_due(const struct dsdn_follow *follow, const struct dsdn_state *s, const uint8_t *key,
                      struct dsdn_declared *due);

/* dsdn_declare_expected: somebody may need this key's declaration for `sequence`.  That holds for active
 * validators, for members of the quorum set or the committee, and for a validator that declared the previous root:
 * followers with an older state still count on it.  The log records only those of active validators; the
 * signatures of the others serve all the same. */
bool dsdn_declare_expected(const struct dsdn_state *s, const uint8_t key[32], uint64_t sequence);

/* One validator's declaration on its way into the log.  Zeroed: there is none yet. */
struct dsdn_declarer {
    uint64_t sequence, nonce, again_ms;
    uint8_t bundle[DSDN_DECLARATION_LEN];
    size_t len;
};

/* dsdn_declarer_next returns a bundle to submit now, or an empty view.  The same bundle is returned every few
 * seconds until the log has used its nonce.  Call it only when the follower has caught up. */
struct dsdn_view dsdn_declarer_next(struct dsdn_declarer *d, struct dsdn_follow *follow,
                                    const struct dsdn_sign_key *key, uint64_t now_ms);

/* dsdn_declared_newest finds the sequencer's newest declaration in a state, and only without any a validator's.  That may be wrong, and
 * it expires, so later states need not have it. */
bool dsdn_declared_newest(const struct dsdn_state *s, struct dsdn_declared *newest);

enum dsdn_recorded { DSDN_RECORDED_NONE, DSDN_RECORDED_SAME, DSDN_RECORDED_OTHER };
/* dsdn_declared_find: does a state record this root for that sequence, or else another one from the sequencer? */
enum dsdn_recorded dsdn_declared_find(const struct dsdn_state *s, const struct dsdn_declared *declared);

#endif
