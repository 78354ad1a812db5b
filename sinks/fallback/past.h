/* past.h: does a validator know all that its key signed?  A backup that was written over --data, a clone of a
 * whole machine and an emptied directory look like the real one, and know less: the key could sign another
 * batch beside one.  What gives them away are certificates that others have: one with a signature of this key
 * that is not written down here.
 *
 * From then on nothing is signed until the log is current; nor the batch that comes next there, which may
 * have been signed, too.  Behind it the key is as good as any.  Where the authority is lost nothing comes
 * behind it without this key, so a takeover waits for no more than a current log. */
#ifndef DSDN_SINKS_FALLBACK_PAST_H
#define DSDN_SINKS_FALLBACK_PAST_H

#include "sinks/publish/signer.h"
#include "statemachine/follow.h"

struct dsdn_past {
    const uint8_t *genesis; /* hash */
    const struct dsdn_sign_key *key;
    struct dsdn_follow *follow;
    const struct dsdn_signer_file *signer;
    uint64_t from; /* batches below are not signed; 0: all is known, UINT64_MAX: none is */
    struct dsdn_error why;
};

/* The signature of the member at this position; NULL: it did not sign. */
const uint8_t *dsdn_signature_of(const struct dsdn_certificate *c, uint32_t member);

/* dsdn_past_saw: somebody has this certificate of a batch that the follower applied or that comes next. */
void dsdn_past_saw(struct dsdn_past *p, uint64_t sequence, const uint8_t hash[32],
                   const struct dsdn_certificate *certificate);

/* dsdn_past_current: the log has all that the primary has, or, while that is away, the other members. */
void dsdn_past_current(struct dsdn_past *p);

/* dsdn_past_allows: may the batch be signed?  False: *why says why not. */
bool dsdn_past_allows(const struct dsdn_past *p, const struct dsdn_batch *batch, struct dsdn_error *why);

#endif
