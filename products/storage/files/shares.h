/* shares.h: a master key in pieces, so that any `needed` of `cnt` friends, safes or sheets of paper give it
 * back (Shamir's scheme over GF(2^8), polynomial 0x11b; docs/formats/file.md).  Fewer say nothing about it.
 *
 * The master key is the seed of the owner's Ed25519 key.  It opens every file key that is locked for him, so
 * whoever recovers the one can read all the files and signs as their owner. */
#ifndef DSDN_STORAGE_FILES_SHARES_H
#define DSDN_STORAGE_FILES_SHARES_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_SHARE_LEN  72u                         /* bytes of a share */
#define DSDN_SHARE_TEXT (11u + 2u * DSDN_SHARE_LEN) /* "dsdn-share-" and hex, without the final zero byte */

/* dsdn_shares_make cuts a secret into cnt shares, 2 <= needed <= cnt <= 255, one behind the other in out.
 * USAGE. */
int dsdn_shares_make(const uint8_t secret[32], uint32_t needed, uint32_t cnt, uint8_t *out,
                     struct dsdn_error *error);

/* dsdn_shares_join gives it back from cnt shares, in any order; one that comes twice counts once. INCOMPLETE:
 * too few, and the message says how many are missing.  MALFORMED, CHECKSUM: a share with a typing mistake,
 * and which.  USAGE: shares of different keys.  PROOF: every share is whole, and together they give something
 * else. */
int dsdn_shares_join(const uint8_t *shares, uint32_t cnt, uint8_t secret[32], struct dsdn_error *error);

/* A share as a line of text, and back (white space around it does not matter).  The message never repeats the
 * text. */
void dsdn_share_write(const uint8_t share[DSDN_SHARE_LEN], char out[DSDN_SHARE_TEXT + 1]);
int dsdn_share_read(const char *text, size_t len, uint8_t share[DSDN_SHARE_LEN], struct dsdn_error *error);

#endif
