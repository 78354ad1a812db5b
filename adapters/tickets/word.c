#include "adapters/tickets/word.h"

#include "log/text/base32.h"

#include <sodium.h>

enum { VERSION = 1, HEAD_LEN = 3 /* version and length */, CHECKSUM_LEN = 4, BYTES_MAX = HEAD_LEN + WORD_CONTENT_MAX + CHECKSUM_LEN };

static const char alphabet[] = BASE32_DIGITS, spaces[] = " \t\r\n";

_Static_assert(WORD_PREFIX_MAX + BASE32_LEN(BYTES_MAX) < WORD_TEXT_CAP, "the longest word fits");

static char lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static void checksum(const uint8_t *bytes, size_t len, uint8_t out[CHECKSUM_LEN])
{
    uint8_t hash[32];
    crypto_hash_sha256(hash, bytes, len);
    memcpy(out, hash, CHECKSUM_LEN);
}

void word_format(const struct word_kind *kind, struct dsdn_view content, char out[WORD_TEXT_CAP])
{
    uint8_t bytes[BYTES_MAX] = {VERSION};
    size_t len = HEAD_LEN + content.len + CHECKSUM_LEN;
    dsdn_store16(bytes + 1, (uint16_t)len);
    memcpy(bytes + HEAD_LEN, content.bytes, content.len);
    checksum(bytes, len - CHECKSUM_LEN, bytes + len - CHECKSUM_LEN);
    base32_encode(bytes, len, stpcpy(out, kind->prefix));
}

/* The length of a space or a quotation mark, also of a typographic one; 0: none is here. */
static size_t filler_len(const char *at)
{
    static const char *const fillers[] = {" ", "\t", "\r", "\n", "\"", "'", "`", "\u2018", "\u2019", "\u201c", "\u201d"};
    for (size_t i = 0; i < sizeof fillers / sizeof *fillers; i++)
        if (strncmp(at, fillers[i], strlen(fillers[i])) == 0) return strlen(fillers[i]);
    return 0;
}

static const char *skip_fillers(const char *at)
{
    while (filler_len(at)) at += filler_len(at);
    return at;
}

static bool begins_word(const struct word_kind *kind, const char *text)
{
    size_t i = 0;
    while (kind->prefix[i] && lower(text[i]) == kind->prefix[i]) i++;
    return !kind->prefix[i];
}

/* Commands print a word after a label, and people copy the whole line.  NULL: there is no word. */
static const char *find_word(const struct word_kind *kind, const char *text)
{
    text = skip_fillers(text);
    const char *second = skip_fillers(text + strcspn(text, spaces));
    return begins_word(kind, text) ? text : begins_word(kind, second) ? second : NULL;
}

bool word_has_prefix(const struct word_kind *kind, const char *text)
{
    return find_word(kind, text) != NULL;
}

/* Counts the digits, and keeps the bytes of as many as fit. */
static int read_digits(const struct word_kind *kind, const char *text, uint8_t bytes[BYTES_MAX + 2], size_t *cnt, struct dsdn_error *error)
{
    for (const char *at = skip_fillers(text + strlen(kind->prefix)); *at; at = skip_fillers(at + 1)) {
        const char *digit = strchr(alphabet, lower(*at));
        if (!digit)
            return dsdn_fail(error, DSDN_E_USAGE, "the %s has a typo: character %zu is '%c', but it has only letters and 2 to 7", kind->noun,
                             (size_t)(at - text) + 1, *at >= ' ' && *at <= '~' ? *at : '?');
        size_t bit = 5 * (*cnt)++;
        uint32_t value = (uint32_t)(digit - alphabet) << (11 - bit % 8);
        if (bit / 8 > BYTES_MAX) continue;
        bytes[bit / 8] |= (uint8_t)(value >> 8);
        bytes[bit / 8 + 1] |= (uint8_t)value;
    }
    return DSDN_OK;
}

int word_parse(const struct word_kind *kind, const char *text, uint8_t content[WORD_CONTENT_MAX], size_t *content_len, struct dsdn_error *error)
{
    uint8_t bytes[BYTES_MAX + 2] = {0}, sum[CHECKSUM_LEN];
    size_t cnt = 0;
    *content_len = 0;
    text = find_word(kind, text);
    if (!text)
        return dsdn_fail(error, DSDN_E_USAGE, "the beginning of the %s is missing or wrong: it must be \"%s\"", kind->noun, kind->prefix);
    int rc = read_digits(kind, text, bytes, &cnt, error);
    if (rc) return rc;
    size_t len = dsdn_load16(bytes + 1), expected = BASE32_LEN(len);
    bool plausible = len > HEAD_LEN + CHECKSUM_LEN && len <= BYTES_MAX;
    if (5 * cnt < 8 * HEAD_LEN || (plausible && cnt < expected))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the %s is incomplete: it ends after %zu characters. If it was wrapped, copy all its lines and put them in quotes",
                         kind->noun, cnt + strlen(kind->prefix));
    if (plausible && cnt > expected)
        return dsdn_fail(error, DSDN_E_USAGE, "the %s has %zu more characters than it should; copy it again", kind->noun, cnt - expected);
    if (plausible) checksum(bytes, len - CHECKSUM_LEN, sum);
    if (!plausible || bytes[len] || memcmp(sum, bytes + len - CHECKSUM_LEN, CHECKSUM_LEN) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the %s has a typo: its checksum does not match; copy it again", kind->noun);
    if (bytes[0] != VERSION) return dsdn_fail(error, DSDN_E_USAGE, "the %s has version %u and needs a newer release", kind->noun, bytes[0]);
    *content_len = len - HEAD_LEN - CHECKSUM_LEN;
    memcpy(content, bytes + HEAD_LEN, *content_len);
    return DSDN_OK;
}

/* ---- fields ---- */

uint8_t *word_put(uint8_t *at, const void *bytes, size_t len)
{
    return (uint8_t *)memcpy(at, bytes, len) + len;
}

uint8_t *word_put_number(uint8_t *at, uint64_t number, size_t len)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, number);
    return word_put(at, bytes, len);
}

uint8_t *word_put_text(uint8_t *at, const char *text, size_t cap)
{
    size_t len = strnlen(text, cap - 1);
    return word_put(word_put_number(at, len, 1), text, len);
}

void word_take(struct word_reader *r, void *out, size_t len)
{
    r->failed |= len > (size_t)(r->end - r->at);
    if (r->failed) return;
    memcpy(out, r->at, len);
    r->at += len;
}

uint64_t word_take_number(struct word_reader *r, size_t len)
{
    uint8_t bytes[8] = {0};
    word_take(r, bytes, len);
    return dsdn_load64(bytes);
}

void word_take_text(struct word_reader *r, char *out, size_t cap)
{
    size_t len = (size_t)word_take_number(r, 1);
    r->failed |= len >= cap;
    word_take(r, out, len);
    for (size_t i = 0; i < len && !r->failed; i++) r->failed = (uint8_t)out[i] < ' ' || out[i] == 0x7f;
}
