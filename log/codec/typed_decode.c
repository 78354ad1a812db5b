/* typed_decode.c: turns the bytes of a user's file into text.
 *
 * A text is UTF-8, or what its byte-order mark declares.  Nothing else chooses an encoding, and all that is
 * not valid in the chosen one is refused.  So is a file to which another encoding was appended, although
 * most bytes are valid UTF-16: it would lose its last lines, such as exclusions, without a word. */
#include "log/event.h"
#include "log/typed.h"

#include <assert.h>
#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

/* A mark that begins with another comes before it. */
static const struct encoding {
    const char *name, *mark;
    size_t unit; /* bytes of a code unit, and so of the mark */
} encodings[] = {{"UTF-32LE", "\xFF\xFE\0\0", 4},
                 {"UTF-32BE", "\0\0\xFE\xFF", 4},
                 {"UTF-16LE", "\xFF\xFE", 2},
                 {"UTF-16BE", "\xFE\xFF", 2}};

static const char UTF8_MARK[] = "\xEF\xBB\xBF", SWAPPED_MARK[] = "\xEF\xBF\xBE";

/* TextEdit saves RTF by default.  That is valid UTF-8, but as a list of exclusions it would exclude nothing.
 */
static const char RTF_MARK[] = "{\\rtf";

static unsigned line_at(const uint8_t *text, size_t offset)
{
    unsigned line = 1;
    for (size_t i = 0; i < offset; i++) line += text[i] == '\n';
    return line;
}

/* ---- UTF-8 in a file of UTF-16 ---- */

static bool is_text_byte(uint8_t byte)
{
    return byte >= ' ' || byte == '\t' || byte == '\r' || byte == '\n';
}

/* Whether these bytes, which follow the mark or an ASCII character, are as good as UTF-8: up to the end of
 * the file, or in little-endian files, to which PowerShell goes on appending, up to a line feed. */
static bool reads_as_utf8(const uint8_t *bytes, size_t len, bool begins_line, bool is_little)
{
    enum { LINE_MIN = 4 }; /* shorter ones would be single characters of some Asian scripts */
    size_t run = 0;
    while (run < len && is_text_byte(bytes[run])) run++;
    if (run == len && dsdn_utf8_valid(bytes, len))
        return begins_line ? len >= LINE_MIN || (len && bytes[len - 1] == '\n')
                           : len >= LINE_MIN && bytes[len - 1] == '\n';
    for (size_t end = LINE_MIN; begins_line && is_little && end <= run; end += 2)
        if (bytes[end - 1] == '\n' && bytes[end - 3] != '\n') return dsdn_utf8_valid(bytes, end);
    return false;
}

/* The offset at which UTF-8 begins, or len. */
static size_t find_appended_utf8(const uint8_t *bytes, size_t len)
{
    const bool is_little = bytes[0] == 0xFF;
    for (size_t at = 2; at < len; at += 2) {
        const uint8_t high = bytes[at - 2 + is_little], low = bytes[at - 1 - is_little];
        if ((!high || at == 2) && reads_as_utf8(bytes + at, len - at, low == '\n', is_little)) return at;
    }
    return len;
}

/* ---- decoding ---- */

/* It leaves in *text the UTF-8 of all that comes before a fault. */
static int convert(const struct encoding *e, uint8_t **text, size_t *len, struct dsdn_error *error)
{
    const size_t end = e->unit == 2 ? find_appended_utf8(*text, *len) : *len, cap = *len / 2 * 3, all = *len;
    iconv_t converter = iconv_open("UTF-8", e->name);
    if ((intptr_t)converter == -1)
        return dsdn_fail_errno(error, errno, "this system cannot convert %s; save the text as UTF-8",
                               e->name);
    char *from = (char *)*text, *converted = malloc(cap), *to = converted;
    size_t left = end, room = cap;
    const bool is_valid = converted && iconv(converter, &from, &left, &to, &room) != (size_t)-1;
    (void)iconv_close(converter);
    if (!converted) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a text of %zu bytes", all);
    assert(is_valid == !left);
    explicit_bzero(*text, all);
    free(*text);
    *text = (uint8_t *)converted;
    *len = cap - room;
    if (!is_valid)
        return dsdn_fail(
            error, DSDN_E_MALFORMED,
            "line %u is not valid %s, which the byte-order mark declares; save the text as UTF-8",
            line_at(*text, *len), e->name);
    const uint8_t *swapped = memmem(*text, *len, SWAPPED_MARK, strlen(SWAPPED_MARK));
    if (end == all && !swapped) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_MALFORMED,
                     "the text begins as %s, and goes on in another encoding in line %u; save it as UTF-8",
                     e->name, line_at(*text, swapped ? (size_t)(swapped - *text) : *len));
}

static int check_utf8(const uint8_t *text, size_t len, struct dsdn_error *error)
{
    unsigned line = 1;
    for (size_t at = 0, line_len; at < len; at += line_len + 1, line++) {
        const uint8_t *end = memchr(text + at, '\n', len - at);
        line_len = end ? (size_t)(end - text) - at : len - at;
        const uint8_t *zero = memchr(text + at, 0, line_len);
        if (zero)
            return dsdn_fail(error, DSDN_E_MALFORMED,
                             "line %u has a zero byte at offset %td, as in binary data, or in UTF-16 that is "
                             "appended or has no byte-order mark; save the text as UTF-8",
                             line, zero - text);
        if (!dsdn_utf8_valid(text + at, line_len))
            return dsdn_fail(error, DSDN_E_MALFORMED, "line %u is not valid UTF-8; save the text as UTF-8",
                             line);
    }
    return DSDN_OK;
}

/* Returns the new length. */
static size_t normalize(uint8_t *text, size_t len)
{
    const size_t mark_len = strlen(UTF8_MARK);
    size_t from = 0, to = 0;
    while (len - from >= mark_len && memcmp(text + from, UTF8_MARK, mark_len) == 0)
        from += mark_len; /* each program adds its own */
    for (; from < len; from++) {
        if (text[from] != '\r')
            text[to++] = text[from];
        else if (from + 1 == len || text[from + 1] != '\n')
            text[to++] = '\n';
    }
    while (to && text[to - 1] == 0x1A) to--; /* Ctrl-Z: the end of a text for some programs of Windows */
    explicit_bzero(text + to, len - to);     /* it may be a key */
    return to;
}

int dsdn_typed_plain(uint8_t **text, size_t *len, struct dsdn_error *error)
{
    const struct encoding *e = encodings, *end = encodings + sizeof encodings / sizeof *encodings;
    while (e < end && (*len < e->unit || memcmp(*text, e->mark, e->unit) != 0)) e++;
    int rc = e < end ? convert(e, text, len, error) : DSDN_OK;
    if (!rc) rc = check_utf8(*text, *len, error);
    if (!rc && *len >= strlen(RTF_MARK) && memcmp(*text, RTF_MARK, strlen(RTF_MARK)) == 0)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "the file is RTF; save it as plain text");
    if (!rc) *len = normalize(*text, *len);
    return rc;
}
