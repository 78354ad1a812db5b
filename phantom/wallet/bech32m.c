/* bech32m.c: the wallet's seed is written in this encoding, so characters are converted without indexing a
 * table by their value. */
#include "phantom/wallet/bech32m.h"

#define CHECKSUM_LEN      6u
#define CHECKSUM_CONSTANT 0x2bc830a3u

static const char alphabet[] = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";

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

static uint32_t absorb(uint32_t sum, unsigned group)
{
    static const uint32_t generator[] = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3};
    uint32_t next = (sum & 0x1ffffff) << 5 ^ group;
    for (unsigned i = 0; i < 5; i++) next ^= (0u - (sum >> (25 + i) & 1)) & generator[i];
    return next;
}

static uint32_t absorb_prefix(const char *prefix)
{
    uint32_t sum = 1;
    for (const char *p = prefix; *p; p++) sum = absorb(sum, (unsigned)*p >> 5);
    sum = absorb(sum, 0);
    for (const char *p = prefix; *p; p++) sum = absorb(sum, (unsigned)*p & 31);
    return sum;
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
    uint32_t sum = absorb_prefix(code->prefix);
    code->group_cnt = 0;
    for (size_t i = prefix_len + 1; i < len; i++) {
        int group = group_of(lower(text[i]));
        if (group < 0)
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "character %zu is not allowed (Bech32m uses digits and letters except 1, b, i and o)",
                             i + 1);
        code->groups[code->group_cnt++] = (uint8_t)group;
        sum = absorb(sum, (unsigned)group);
    }
    if (sum != CHECKSUM_CONSTANT)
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
    *sum = absorb(*sum, group & 31);
    *text = character_of(group & 31);
    return text + 1;
}

void phantom_bech32m_encode(char *text, const char *prefix, uint8_t version, const uint8_t *bytes, size_t len)
{
    uint32_t sum = absorb_prefix(prefix);
    while (*prefix) *text++ = *prefix++;
    *text++ = '1';
    text = put(text, &sum, version);
    unsigned bits = 0, bit_cnt = 0;
    for (size_t i = 0; i < len; i++) {
        bits = (bits << 8 | bytes[i]) & 0xfff;
        for (bit_cnt += 8; bit_cnt >= 5; bit_cnt -= 5) text = put(text, &sum, bits >> (bit_cnt - 5));
    }
    if (bit_cnt) text = put(text, &sum, bits << (5 - bit_cnt));
    for (unsigned i = 0; i < CHECKSUM_LEN; i++) sum = absorb(sum, 0);
    sum ^= CHECKSUM_CONSTANT;
    for (unsigned i = CHECKSUM_LEN; i--;) *text++ = character_of(sum >> 5 * i & 31);
    *text = 0;
}
