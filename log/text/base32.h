/* base32.h: base32 of RFC 4648 in lower case and without padding. */
#ifndef DSDN_LOG_TEXT_BASE32_H
#define DSDN_LOG_TEXT_BASE32_H

#include <stddef.h>
#include <stdint.h>

#define BASE32_DIGITS   "abcdefghijklmnopqrstuvwxyz234567"
#define BASE32_LEN(len) ((8 * (len) + 4) / 5)

/* Writes BASE32_LEN(len) characters and a zero byte. */
static inline void base32_encode(const uint8_t *bytes, size_t len, char *out)
{
    for (size_t bit = 0; bit < 8 * len; bit += 5) {
        unsigned pair = (unsigned)bytes[bit / 8] << 8 | (bit / 8 + 1 < len ? bytes[bit / 8 + 1] : 0u);
        *out++ = BASE32_DIGITS[pair >> (11 - bit % 8) & 31];
    }
    *out = 0;
}

#endif
