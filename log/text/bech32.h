/* bech32.h: the checksum of Bech32 and Bech32m (BIP-173, BIP-350), over groups of five bits.  It takes the
 * same time for every value, because seeds are written with it. */
#ifndef DSDN_LOG_TEXT_BECH32_H
#define DSDN_LOG_TEXT_BECH32_H

#include <stdint.h>

#define BECH32_ALPHABET "qpzry9x8gf2tvdw0s3jn54khce6mua7l"

/* The sum of a valid text, including its last six groups. */
#define BECH32_VALID  1u
#define BECH32M_VALID 0x2bc830a3u

static inline uint32_t bech32_add(uint32_t sum, unsigned group)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
    uint32_t next = (sum & 0x1ffffff) << 5 ^ group;
    for (unsigned i = 0; i < 5; i++) next ^= (0u - (sum >> (25 + i) & 1)) & generator[i];
    return next;
}

/* The sum of a prefix in lower case, without the separator. */
static inline uint32_t bech32_begin(const char *prefix)
{
    uint32_t sum = 1;
    for (const char *p = prefix; *p; p++) sum = bech32_add(sum, (unsigned)*p >> 5);
    sum = bech32_add(sum, 0);
    for (const char *p = prefix; *p; p++) sum = bech32_add(sum, (unsigned)*p & 31);
    return sum;
}

#endif
