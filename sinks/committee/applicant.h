/* applicant.h: a coordinator that can be drawn for the next committee (docs/rules/committee.md): what it has
 * to tell the log, and how it comes to its share of the next key.
 *
 * All of it follows from the state and from secrets that are durable before the first word that is made of
 * them (keyring.h).  So whoever is killed goes on where it was, and never says two different things.  Its
 * words go to the primary as direct bundles: no authority can leave them out, and the deadlines of a ceremony
 * wait for them.
 *
 * It also registers itself, where its key is that of a validator that can be drawn and has no coordinator yet.  And
 * while it has a seat it vouches for receipts that it would sign and the committee leaves open
 * (OptimisticReceiptPublished): at most once in direct_free_ms, so that its room stays free for a ceremony. */
#ifndef DSDN_SINKS_COMMITTEE_APPLICANT_H
#define DSDN_SINKS_COMMITTEE_APPLICANT_H

#include "log/source.h"
#include "sinks/committee/keyring.h"
#include "sinks/committee/seats.h"

struct dsdn_applicant_options {
    const uint8_t *genesis; /* hash; all of these outlive the applicant */
    const struct dsdn_sign_key *key;
    const char *address; /* HOST:PORT where other members reach it; NULL: it does not register itself */
    struct dsdn_keyring *keyring;
    struct dsdn_seats *seats; /* get its shares */
    uint64_t (*nonce)(void *self); /* reserves one, if others sign with this key too; NULL: it takes the next one */
    void *self;
    uint32_t nonces_left; /* without `nonce`: so many next ones are left to another program with this key */
};

struct dsdn_applicant;

struct dsdn_applicant *dsdn_applicant_new(const struct dsdn_applicant_options *options); /* NULL: no memory */
void dsdn_applicant_free(struct dsdn_applicant *c);

/* dsdn_applicant_applied is for every batch that is applied, also long ago: it fetches the share of a
 * ceremony that is done. */
int dsdn_applicant_applied(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error);

/* dsdn_applicant_word finds what it has to say at the end of the log: a blob for the primary, which is good
 * until the next call; empty: nothing, or it was said less than 16 heights ago.  height: of the primary;
 * time_ms: Unix time. */
int dsdn_applicant_word(struct dsdn_applicant *c, const struct dsdn_state *s, uint64_t height,
                        uint64_t time_ms, struct dsdn_view *blob, struct dsdn_error *error);
/* dsdn_applicant_request: it asks for an early ceremony for this epoch whenever the log would accept that; 0: for none. */
void dsdn_applicant_request(struct dsdn_applicant *c, uint64_t epoch);
/* dsdn_applicant_lacks: base units that its account lacks for the registration; 0: none, as of the newest
 * look for a word. */
uint64_t dsdn_applicant_lacks(const struct dsdn_applicant *c);
/* dsdn_applicant_is_unlisted: this validator has to register, but the log refuses that until its key is listed as an
 * operator.  It does not apply before then, since each try costs a fee on the primary. */
bool dsdn_applicant_is_unlisted(const struct dsdn_state *s, const uint8_t key[32]);
/* dsdn_applicant_said: the newest word was handed to the primary's node. */
void dsdn_applicant_said(struct dsdn_applicant *c, uint64_t height);

#endif
