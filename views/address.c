#include "views/address.h"

#include "log/text/bech32.h"
#include "log/typed.h"

#include <ctype.h>
#include <strings.h>

#define NAME   "dsdn"
#define PREFIX NAME "1"

enum { PREFIX_LEN = sizeof PREFIX - 1, KEY_GROUPS = 52, GROUPS = KEY_GROUPS + 6, PHRASE_WORDS = 12 };

static const char alphabet[] = BECH32_ALPHABET;

/* `groups` have five bits each. */
static uint32_t checksum(const uint8_t groups[GROUPS])
{
    uint32_t sum = bech32_begin(NAME);
    for (int i = 0; i < GROUPS; i++) sum = bech32_add(sum, groups[i]);
    return sum;
}

const char *address_text(const uint8_t key[32], char out[ADDRESS_TEXT_LEN])
{
    uint8_t groups[GROUPS] = {0};
    for (int bit = 0; bit < 256; bit++) groups[bit / 5] |= (uint8_t)((key[bit / 8] >> (7 - bit % 8) & 1) << (4 - bit % 5));
    uint32_t sum = checksum(groups) ^ BECH32M_VALID;
    for (int i = KEY_GROUPS; i < GROUPS; i++) groups[i] = sum >> 5 * (GROUPS - 1 - i) & 31;
    memcpy(out, PREFIX, PREFIX_LEN);
    for (int i = 0; i < GROUPS; i++) out[PREFIX_LEN + i] = alphabet[groups[i]];
    out[PREFIX_LEN + GROUPS] = 0;
    return out;
}

static int parse_checksummed(const char *what, const char *text, size_t len, uint8_t key[32], struct dsdn_error *error)
{
    uint8_t groups[GROUPS];
    if (len != PREFIX_LEN + GROUPS)
        return dsdn_fail(error, DSDN_E_USAGE, "%s has %zu characters, but an address has %d; copy it again", what, len, PREFIX_LEN + GROUPS);
    for (int i = 0; i < GROUPS; i++) {
        char c = text[PREFIX_LEN + i];
        const char *at = strchr(alphabet, c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        if (!at) return dsdn_fail(error, DSDN_E_USAGE, "%s has a character at position %d that no address has; copy it again", what, PREFIX_LEN + i + 1);
        groups[i] = (uint8_t)(at - alphabet);
    }
    if (checksum(groups) != BECH32M_VALID || groups[KEY_GROUPS - 1] & 15)
        return dsdn_fail(error, DSDN_E_USAGE, "%s has a typing error: its checksum is wrong; copy it again", what);
    memset(key, 0, 32);
    for (int bit = 0; bit < 256; bit++) key[bit / 8] |= (uint8_t)((groups[bit / 5] >> (4 - bit % 5) & 1) << (7 - bit % 8));
    return DSDN_OK;
}

static bool is_secret(const char *text, size_t len)
{
    size_t words = 1;
    for (size_t i = 1; i < len; i++) words += text[i] != ' ' && text[i - 1] == ' ';
    return words >= PHRASE_WORDS || strstr(text, "PRIVATE KEY");
}

int address_parse(const char *what, const char *text, uint8_t key[32], struct dsdn_error *error)
{
    size_t len = strlen(text);
    dsdn_typed_value(&text, &len);
    if (is_secret(text, len))
        return dsdn_fail(error, DSDN_E_USAGE, "%s looks like a recovery phrase or a private key; keep that secret, and give an address", what);
    if (len >= PREFIX_LEN && strncasecmp(text, PREFIX, PREFIX_LEN) == 0) return parse_checksummed(what, text, len, key, error);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!dsdn_typed_hex("a public key", text, len, key, 32, &why)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "%s is neither an address (" PREFIX "...) nor a public key: %s", what, why.message);
}

/* The length of the quoted string, the word or the single character at the start of `text`. */
static size_t token_len(const char *text)
{
    size_t len = 1;
    if (*text != '"' && *text != '\'') {
        while (isalnum((unsigned char)*text) && (isalnum((unsigned char)text[len]) || text[len] == '_' || text[len] == '.')) len++;
        return len;
    }
    while (text[len] && text[len] != *text) len += *text == '"' && text[len] == '\\' && text[len + 1] ? 2 : 1;
    return len + (text[len] != 0);
}

int address_expand(const char *what, const char *text, char *out, size_t cap, struct dsdn_error *error)
{
    size_t at = 0;
    for (size_t len; *text; text += len) {
        uint8_t key[32];
        len = token_len(text);
        const bool is_address = len > PREFIX_LEN + KEY_GROUPS / 2 && strncasecmp(text, PREFIX, PREFIX_LEN) == 0;
        if (at + (is_address ? 2 * sizeof key : len) >= cap) return dsdn_fail(error, DSDN_E_USAGE, "%s is longer than %zu bytes", what, cap - 1);
        if (is_address && parse_checksummed("the address", text, len, key, error)) return DSDN_E_USAGE;
        if (is_address)
            dsdn_hex_encode(key, sizeof key, out + at);
        else
            memcpy(out + at, text, len);
        at += is_address ? 2 * sizeof key : len;
    }
    out[at] = 0;
    return DSDN_OK;
}
