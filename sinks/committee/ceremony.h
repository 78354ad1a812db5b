/* ceremony.h: the members of a committee make their group key together (log/dkg.h), each on its own machine.
 *
 * What a member has to say, it says once, signed, to everybody: a *word* for each stage.  Members show each
 * other all the words that they have, until all have the same ones: whoever told two of them different things
 * is found out and named.
 *
 *     0 OPENING   32 random bytes: together they name this ceremony and no other
 *     1 PACKAGE   commitments, one-time key, proof
 *     2 SHARES    a sealed share for each member
 *     3 READY     hash of all words before: "I have my share, it is on disk"; or a complaint that proves who
 * lied
 *
 * No socket, no clock.  One question is asked of each other member over and over, and answered by all:
 *
 *     dsdn_ceremony_ask(c, member, &out);       send it
 *     dsdn_ceremony_hear(c, message, &out);     a question came: out answers it
 *     dsdn_ceremony_take(c, message);           an answer came
 *     rc = dsdn_ceremony_step(c, &error);       AGAIN: it goes on */
#ifndef DSDN_SINKS_COMMITTEE_CEREMONY_H
#define DSDN_SINKS_COMMITTEE_CEREMONY_H

#include "log/dkg.h"
#include "log/source.h"
#include "sinks/committee/members.h"

struct dsdn_ceremony_options {
    const struct dsdn_sign_key *key; /* of this member; outlives the ceremony */
    const uint8_t (*members)[32];    /* keys of all, ascending: the share index is the place, from 1 */
    uint32_t cnt;
    uint16_t threshold;
    /* Makes the share durable.  The others hear of it afterwards. */
    int (*keep)(void *self, const struct dsdn_frost_secret_share *share, const uint8_t public_share[32],
                struct dsdn_error *error);
    void *self;
};

struct dsdn_ceremony;

/* dsdn_ceremony_new: USAGE for keys that are none, out of order or without this member's, and a threshold
 * that they cannot reach. */
int dsdn_ceremony_new(const struct dsdn_ceremony_options *options, struct dsdn_ceremony **out,
                      struct dsdn_error *error);
void dsdn_ceremony_free(struct dsdn_ceremony *c); /* wipes the secrets */

int dsdn_ceremony_ask(struct dsdn_ceremony *c, uint32_t member, struct dsdn_buffer *out,
                      struct dsdn_error *error);
/* Empty: it is not a member's. */
int dsdn_ceremony_hear(struct dsdn_ceremony *c, struct dsdn_view message, struct dsdn_buffer *out,
                       struct dsdn_error *error);
void dsdn_ceremony_take(struct dsdn_ceremony *c, struct dsdn_view message);

/* dsdn_ceremony_step goes on as far as it can: 0: everybody has his share.  AGAIN: error says who has not
 * said what. Anything else is the end, and error names who lied, or was started twice. */
int dsdn_ceremony_step(struct dsdn_ceremony *c, struct dsdn_error *error);

/* dsdn_ceremony_differs returns whether a member that is being waited for runs with another threshold or list of
 * members, and describes the difference.  The ceremony continues once that member is restarted with the same. */
bool dsdn_ceremony_differs(const struct dsdn_ceremony *c, struct dsdn_error *what);

/* dsdn_ceremony_told: all others have every word that is here, and know that this member has: it may leave.
 */
bool dsdn_ceremony_told(const struct dsdn_ceremony *c);

/* What came of it, once _step returned 0.  transcript: the hash of all words. */
void dsdn_ceremony_result(const struct dsdn_ceremony *c, struct dsdn_members *members,
                          uint8_t transcript[32]);

#endif
