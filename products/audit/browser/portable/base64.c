#include "products/audit/browser/portable/crypto.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

void portable_base64_encode(char *out, const uint8_t *bytes, size_t len)
{
    unsigned pending = 0, bits = 0;
    for (size_t i = 0; i < len; i++) {
        pending = pending << 8 | bytes[i];
        for (bits += 8; bits >= 6; bits -= 6) *out++ = digits[pending >> (bits - 6) & 63];
    }
    if (bits) *out++ = digits[pending << (6 - bits) & 63];
    *out = 0;
}

size_t portable_base64_decode(uint8_t *out, size_t cap, const char *text, size_t len)
{
    unsigned pending = 0, bits = 0;
    size_t cnt = 0;
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(digits, text[i], 64);
        if (!digit) return SIZE_MAX;
        pending = pending << 6 | (unsigned)(digit - digits);
        if ((bits += 6) < 8) continue;
        if (cnt == cap) return SIZE_MAX;
        bits -= 8;
        out[cnt++] = (uint8_t)(pending >> bits);
    }
    return bits == 6 || pending & ((1u << bits) - 1) ? SIZE_MAX : cnt;
}
