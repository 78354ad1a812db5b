#include "products/storage/gateway/label.h"

#include "log/text/base32.h"

#include <ctype.h>

void site_label(const uint8_t key[32], char out[SITE_LABEL_LEN + 1])
{
    base32_encode(key, 32, out);
}

bool site_key_parse(const char *text, size_t len, uint8_t key[32])
{
    static const char digits[] = BASE32_DIGITS;
    unsigned bits = 0, held = 0;
    if (len == 64) return dsdn_hex_decode(text, 32, key);
    if (len != SITE_LABEL_LEN) return false;
    for (size_t i = 0; i < len; i++) {
        const char *digit = memchr(digits, tolower((unsigned char)text[i]), 32);
        if (!digit) return false;
        bits = bits << 5 | (unsigned)(digit - digits);
        if ((held += 5) < 8) continue;
        held -= 8;
        *key++ = (uint8_t)(bits >> held);
        bits &= (1u << held) - 1;
    }
    return !bits; /* one label, and so one origin, for each key */
}

bool site_host_parse(const char *header, char out[SITE_HOST_CAP])
{
    size_t len = strcspn(header, ":");
    if (header[len] && header[len + 1 + strspn(header + len + 1, "0123456789")]) return false;
    if (len && header[len - 1] == '.') len--;
    if (!len || len >= SITE_HOST_CAP) return false;
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)header[i];
        bool separates = c == '.' && i && i + 1 < len && header[i - 1] != '.';
        if (!isalnum(c) && c != '-' && c != '_' && !separates) return false;
        out[i] = (char)tolower(c);
    }
    out[len] = 0;
    return true;
}
