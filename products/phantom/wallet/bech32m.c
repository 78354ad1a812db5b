/* bech32m.c: the wallet's seed is written in this encoding, so characters are converted without indexing a
 * table by their value. */
#include "products/phantom/wallet/bech32m.h"

#include "log/text/bech32.h"

#define CHECKSUM_LEN 6u

static const char alphabet[] = BECH32_ALPHABET;

/* All ones if a equals b, for values below 256. */
static unsigned same(unsigned a, unsigned b)
{
    return 0u - (((a ^ b) - 1) >> 8 & 1);
}

static char character_of(unsigned group)
{
    unsigned character = 0;
    for (unsigned i = 0; i < 32; i++) character |= same(i, group) & (unsigned)alphabet[i];
    return (char)character;
}

/* Returns -1 for a character outside the alphabet. */
static int group_of(unsigned character)
{
    unsigned place = 0;
    for (unsigned i = 0; i < 32; i++) place |= same((unsigned)alphabet[i], character) & (i + 1);
    return (int)place - 1;
}

static unsigned lower(char character)
{
    unsigned value = (unsigned char)character;
    return value | (unsigned)(value - 'A' < 26) << 5;
}

int phantom_bech32m_decode(struct phantom_bech32m *code, const char *text, size_t len, size_t len_max,
                           struct dsdn_error *error)
{
    if (len > len_max) return dsdn_fail(error, DSDN_E_TOO_LARGE, "it has more than %zu characters", len_max);
    bool has_upper = false, has_lower = false;
    size_t prefix_len = 0;
    for (size_t i = 0; i < len; i++) {
        unsigned character = (unsigned char)text[i];
        if (character < 33 || character > 126)
            return dsdn_fail(error, DSDN_E_MALFORMED, "character %zu is a space or not printable ASCII", i + 1);
        has_upper |= character - 'A' < 26;
        has_lower |= character - 'a' < 26;
        if (character == '1') prefix_len = i;
    }
    if (has_upper && has_lower) return dsdn_fail(error, DSDN_E_MALFORMED, "it mixes upper and lower case");
    if (prefix_len == 0 || prefix_len >= sizeof code->prefix)
        return dsdn_fail(error, DSDN_E_MALFORMED, "it does not start with a prefix and the digit 1");
    if (len - prefix_len - 1 < CHECKSUM_LEN) return dsdn_fail(error, DSDN_E_TRUNCATED, "it is too short");

    for (size_t i = 0; i < prefix_len; i++) code->prefix[i] = (char)lower(text[i]);
    code->prefix[prefix_len] = 0;
    uint32_t sum = bech32_begin(code->prefix);
    code->group_cnt = 0;
    for (size_t i = prefix_len + 1; i < len; i++) {
        int group = group_of(lower(text[i]));
        if (group < 0)
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "character %zu is not allowed (Bech32m uses digits and letters except 1, b, i and o)",
                             i + 1);
        code->groups[code->group_cnt++] = (uint8_t)group;
        sum = bech32_add(sum, (unsigned)group);
    }
    if (sum != BECH32M_VALID)
        return dsdn_fail(error, DSDN_E_CHECKSUM, "the checksum does not match; a character is wrong or missing");
    code->group_cnt -= CHECKSUM_LEN;
    return 0;
}

int phantom_bech32m_bytes(const struct phantom_bech32m *code, size_t first, uint8_t *bytes, size_t cap)
{
    unsigned bits = 0, bit_cnt = 0;
    size_t len = 0;
    for (size_t i = first; i < code->group_cnt; i++) {
        bits = (bits << 5 | code->groups[i]) & 0xfff;
        bit_cnt += 5;
        if (bit_cnt < 8) continue;
        if (len == cap) return -1;
        bit_cnt -= 8;
        bytes[len++] = (uint8_t)(bits >> bit_cnt);
    }
    return bit_cnt >= 5 || bits & ((1u << bit_cnt) - 1) ? -1 : (int)len;
}

static char *put(char *text, uint32_t *sum, unsigned group)
{
    *sum = bech32_add(*sum, group & 31);
    *text = character_of(group & 31);
    return text + 1;
}

void phantom_bech32m_encode(char *text, const char *prefix, uint8_t version, const uint8_t *bytes, size_t len)
{
    uint32_t sum = bech32_begin(prefix);
    while (*prefix) *text++ = *prefix++;
    *text++ = '1';
    text = put(text, &sum, version);
    unsigned bits = 0, bit_cnt = 0;
    for (size_t i = 0; i < len; i++) {
        bits = (bits << 8 | bytes[i]) & 0xfff;
        for (bit_cnt += 8; bit_cnt >= 5; bit_cnt -= 5) text = put(text, &sum, bits >> (bit_cnt - 5));
    }
    if (bit_cnt) text = put(text, &sum, bits << (5 - bit_cnt));
    for (unsigned i = 0; i < CHECKSUM_LEN; i++) sum = bech32_add(sum, 0);
    sum ^= BECH32M_VALID;
    for (unsigned i = CHECKSUM_LEN; i--;) *text++ = character_of(sum >> 5 * i & 31);
    *text = 0;
}
