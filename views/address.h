/* address.h: the checksummed form of a public key: Bech32m (BIP 350) with the prefix "dsdn".  Hex remains valid everywhere. */
#ifndef DSDN_VIEWS_ADDRESS_H
#define DSDN_VIEWS_ADDRESS_H

#include "log/base.h"
#include "log/error.h"

#define ADDRESS_TEXT_LEN 64u /* "dsdn1", 52 characters of key, 6 of checksum, and a zero byte */

const char *address_text(const uint8_t key[32], char out[ADDRESS_TEXT_LEN]);

/* address_parse reads either form.  USAGE begins with `what` ("the recipient") and never repeats the text, which may be a secret. */
int address_parse(const char *what, const char *text, uint8_t key[32], struct dsdn_error *error);

/* address_expand copies `text`, with each address that is not in quotes as hex digits.  USAGE. */
int address_expand(const char *what, const char *text, char *out, size_t cap, struct dsdn_error *error);

#endif
