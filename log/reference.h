/* reference.h: the reference of a transaction, such as an order number, under which it counts only once.
 *
 * The transaction's last event carries a hash of the text:
 *
 *     secret = the author's Ed25519 signature of H("dsdn/refkey/1", genesis)
 *     hash   = H("dsdn/ref/1", secret || trimmed text)
 *
 * The text must be in Unicode Normalization Form C, which client/once.h sees to.
 *
 * Texts are easy to guess, so the secret keeps outsiders from trying them.  It is a signature and not the
 * seed, so that a key in a file and the same key in a hardware module agree.  Never store or show it.
 *
 * This file has what a client needs.  statemachine/references.h has the rule, and tests/references.json has
 * vectors for other languages. */
#ifndef DSDN_LOG_REFERENCE_H
#define DSDN_LOG_REFERENCE_H

#include "log/batch.h"

#define DSDN_TYPE_REFERENCE 0x003A

enum {
    DSDN_REFERENCE_VERSION = 1,
    DSDN_REFERENCE_LEN = 32,       /* of the hash, which is the whole payload */
    DSDN_REFERENCE_FRAME_LEN = 36, /* what the event adds to a transaction */
    DSDN_REFERENCE_DIGEST_LEN = 16
};

/* Removes white space and quotation marks around the text, as dsdn_typed_value does.  *trimmed points into
 * the text.  USAGE if nothing is left, or what is left is not UTF-8 or has a control character: U+0000 to
 * U+001F, or U+007F to U+009F. */
int dsdn_reference_trim(const char *text, size_t len, struct dsdn_view *trimmed, struct dsdn_error *error);

/* Asks an external signer twice, and returns SIGNATURE if its answers differ: such a signer would give a text
 * a new hash each time, and so pay twice.  Wipe the secret after use. */
int dsdn_reference_secret(const struct dsdn_sign_key *key, const uint8_t genesis[32], uint8_t secret[64],
                          struct dsdn_error *error);

void dsdn_reference_hash(const uint8_t secret[64], struct dsdn_view trimmed, uint8_t hash[32]);

/* The three steps above in one, for a caller with a single text. */
int dsdn_reference_from_text(const struct dsdn_sign_key *key, const uint8_t genesis[32], const char *text,
                             uint8_t hash[32], struct dsdn_error *error);

/* Adds the event to the open transaction.  No other event may follow it. */
int dsdn_reference_append(struct dsdn_batch_builder *b, const uint8_t hash[32], struct dsdn_error *error);

/* Returns the hash in the bundle's last event, or NULL if that is not a well-formed reference. */
const uint8_t *dsdn_reference_find(const struct dsdn_bundle *bundle);

/* What the log remembers of a transaction's events: the first bytes of H("dsdn/refevents/1", frames).  The
 * frames are those before the reference, without an offer of a fee, which changes from try to try. */
void dsdn_reference_digest(struct dsdn_view frames, uint8_t digest[DSDN_REFERENCE_DIGEST_LEN]);

/* The frames for that digest, of a bundle in which dsdn_reference_find has found a reference.  `offer_type`
 * is the type of the event that offers a fee, or 0 where there is none, as on a ledger. */
struct dsdn_view dsdn_reference_frames(const struct dsdn_bundle *bundle, uint16_t offer_type);

#endif
