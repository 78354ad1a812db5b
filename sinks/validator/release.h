/* release.h: a wallet asks a jailed validator to leave jail now (docs/formats/invitations.md).
 *
 * Only the validator's key can sign that, and by itself it neither pays the fee nor risks a third offence.
 * It does both for the delegator that has over half of its power, who has more to lose.  A request names one
 * jailing of one validator, so a copy of it is of no use.  No I/O and no clock. */
#ifndef DSDN_SINKS_VALIDATOR_RELEASE_H
#define DSDN_SINKS_VALIDATOR_RELEASE_H

#include "sinks/validator/outbox.h"

enum { DSDN_RELEASE_LEN = 4 + 32 + 64 };

#define DSDN_RELEASE_MAGIC  "DSUJ"
#define DSDN_RELEASE_AGREED "agreed" /* an answer is the magic, and this or the reason for a refusal */

static inline bool dsdn_release_is_meant(struct dsdn_view frame)
{
    return frame.len == DSDN_RELEASE_LEN && memcmp(frame.bytes, DSDN_RELEASE_MAGIC, 4) == 0;
}

/* The validator must be in jail. */
void dsdn_release_write(const struct dsdn_state *s, const struct dsdn_sign_key *wallet,
                        const uint8_t validator[32], uint8_t request[DSDN_RELEASE_LEN]);
/* NULL: the validator agrees. */
const char *dsdn_release_refusal(const struct dsdn_state *s, const uint8_t validator[32],
                                 const uint8_t request[DSDN_RELEASE_LEN]);

/* Whether the validator should ask the log for its release now, and for which fee.  `agreed` is the
 * jailed_until of the jailing for which it has agreed to a request, or 0. */
bool dsdn_release_due(const struct dsdn_state *s, const uint8_t validator[32], uint64_t agreed,
                      struct dsdn_duty *duty, uint64_t *fee);

#endif
