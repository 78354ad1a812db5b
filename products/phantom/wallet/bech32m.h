/* bech32m.h: the checksummed text encoding of BIP-350.  A "group" is a value of five bits. */
#ifndef PHANTOM_WALLET_BECH32M_H
#define PHANTOM_WALLET_BECH32M_H

#include "log/base.h"
#include "log/error.h"

#define PHANTOM_BECH32M_MAX 255u /* characters */

struct phantom_bech32m {
    char prefix[84]; /* lower case */
    uint8_t groups[PHANTOM_BECH32M_MAX];
    size_t group_cnt;
};

/* phantom_bech32m_decode reads text of at most len_max <= PHANTOM_BECH32M_MAX characters.  It does not copy
 * the text into the error message, so it may be used for secrets. */
int phantom_bech32m_decode(struct phantom_bech32m *code, const char *text, size_t len, size_t len_max,
                           struct dsdn_error *error);

/* phantom_bech32m_bytes converts the groups from `first` on to bytes.  It returns their number, or -1 if the
 * padding is invalid or they exceed cap. */
int phantom_bech32m_bytes(const struct phantom_bech32m *code, size_t first, uint8_t *bytes, size_t cap);

/* phantom_bech32m_encode writes the prefix, one group for the version, the bytes, the checksum and a zero
 * byte: strlen(prefix) + 9 + ceil(8 * len / 5) characters. */
void phantom_bech32m_encode(char *text, const char *prefix, uint8_t version, const uint8_t *bytes, size_t len);

#endif
