#include "client/program_json.h"

#include "log/typed.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { CHARACTER_MAX = 4, ESCAPE_LEN = sizeof "\\ud800" - 1 };

/* ---- what jansson refuses: each function copies one piece of the text, and returns its length ---- */

/* `digits` are the second hex digits of one half of the surrogates. */
static bool is_surrogate(const char *at, size_t left, const char *digits)
{
    return left >= ESCAPE_LEN && at[0] == '\\' && at[1] == 'u' && tolower((uint8_t)at[2]) == 'd' && at[3] &&
           strchr(digits, tolower((uint8_t)at[3])) && isxdigit((uint8_t)at[4]) && isxdigit((uint8_t)at[5]);
}

static size_t copy_escape(struct dsdn_text *to, const char *at, size_t left)
{
    size_t len = left < 2 ? left : 2;
    if (is_surrogate(at, left, "89ab") && is_surrogate(at + ESCAPE_LEN, left - ESCAPE_LEN, "cdef")) {
        len = (size_t)2 * ESCAPE_LEN;
    } else if (is_surrogate(at, left, "89abcdef")) {
        dsdn_text_format(to, PROGRAM_JSON_REPLACEMENT);
        return ESCAPE_LEN;
    }
    dsdn_text_put(to, at, len);
    return len;
}

static size_t copy_character(struct dsdn_text *to, const char *at, size_t left)
{
    for (size_t len = 1; len <= CHARACTER_MAX && len <= left; len++) {
        if ((uint8_t)*at >= 0x80 && !dsdn_utf8_valid((const uint8_t *)at, len)) continue;
        dsdn_text_put(to, at, len);
        return len;
    }
    dsdn_text_format(to, PROGRAM_JSON_REPLACEMENT);
    return 1;
}

static size_t copy_number(struct dsdn_text *to, const char *at, size_t left)
{
    const size_t sign = *at == '-';
    const char *most = sign ? "9223372036854775808" : "9223372036854775807";
    size_t len = sign;
    while (len < left && isdigit((uint8_t)at[len])) len++;
    const size_t digits = len - sign;
    while (len < left && at[len] && strchr("0123456789.eE+-", at[len])) len++;
    dsdn_text_put(to, at, len);
    if (len == sign + digits &&
        (digits > strlen(most) || (digits == strlen(most) && memcmp(at + sign, most, digits) > 0)))
        dsdn_text_format(to, ".0");
    return len;
}

static void copy_for_jansson(struct dsdn_text *to, const char *text, size_t len)
{
    bool is_quoted = false;
    for (size_t at = 0; at < len;) {
        const char c = text[at];
        is_quoted ^= c == '"';
        if (is_quoted && c == '\\')
            at += copy_escape(to, text + at, len - at);
        else if (!is_quoted && (c == '-' || isdigit((uint8_t)c)))
            at += copy_number(to, text + at, len - at);
        else
            at += copy_character(to, text + at, len - at);
    }
}

/* ---- documents ---- */

/* `lines_before` are those of the source that come before this text. */
static int parse(const char *source, uint64_t lines_before, const char *text, size_t len, json_t **value,
                 struct dsdn_error *error)
{
    static const char mark[] = "\xef\xbb\xbf";
    const size_t start = len >= strlen(mark) && memcmp(text, mark, strlen(mark)) == 0 ? strlen(mark) : 0;
    json_error_t why = {.line = 1, .text = "it has a zero byte"};
    struct dsdn_text copy;
    *value = NULL;
    if (!len) return dsdn_fail(error, DSDN_E_MALFORMED, "%.200s is empty", source);
    if (!memchr(text, 0, len) && !(*value = json_loadb(text + start, len - start, 0, &why))) {
        dsdn_text_init(&copy, PTRDIFF_MAX, 0);
        copy_for_jansson(&copy, text + start, len - start);
        const int rc = dsdn_text_status(&copy, error);
        if (!rc && copy.len) *value = json_loadb(copy.bytes, copy.len, 0, &why);
        dsdn_text_free(&copy);
        if (rc) return rc;
    }
    if (*value) return DSDN_OK;
    why.text[dsdn_shown(why.text, strlen(why.text))] = 0; /* it quotes the text */
    return dsdn_fail(error, DSDN_E_MALFORMED, "%.200s, line %" PRIu64 ", is not JSON in UTF-8: %s", source,
                     lines_before + (uint64_t)(why.line > 0 ? why.line : 1), why.text);
}

int program_json_read(const char *source, const char *text, size_t len, json_t **value,
                      struct dsdn_error *error)
{
    return parse(source, 0, text, len, value, error);
}

/* ---- lines ---- */

/* Plain text may begin with a brace too, but hardly with a quote behind it. */
static bool begins_like_object(const char *line)
{
    return line[0] == '{' && (!line[1] || line[1] == '"');
}

static int take_line(const struct program_lines *l, const char *line, size_t len, struct dsdn_error *error)
{
    json_t *value;
    if (l->take_text && !begins_like_object(line)) {
        l->take_text(l->self, line);
        return DSDN_OK;
    }
    int rc = parse(l->source, l->cnt, line, len, &value, error);
    if (!rc && !json_is_object(value))
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "%.200s, line %" PRIu64 ", is not a JSON object", l->source,
                       l->cnt + 1);
    if (!rc) rc = l->take_object(l->self, value, error);
    json_decref(value);
    return rc;
}

static void take_lines(struct program_lines *l, struct dsdn_text *output, bool has_ended)
{
    size_t at = 0;
    while (at < output->len) {
        char *line = output->bytes + at;
        const char *end = memchr(line, '\n', output->len - at);
        if (!end && !has_ended) break;
        const size_t len = end ? (size_t)(end - line) : output->len - at;
        struct dsdn_error why = DSDN_ERROR_INIT;
        line[len] = 0;
        if (len && take_line(l, line, len, &why) && !l->failure.code) l->failure = why;
        l->cnt++;
        at += len + (end != NULL);
    }
    if (!at) return;
    output->len -= at;
    memmove(output->bytes, output->bytes + at, output->len + 1);
}

void program_lines_take(struct program_lines *l, struct dsdn_text *output)
{
    take_lines(l, output, false);
}

int program_lines_finish(struct program_lines *l, struct dsdn_text *output, struct dsdn_error *error)
{
    take_lines(l, output, !output->failed);
    if (output->failed == DSDN_E_TOO_LARGE)
        return dsdn_fail(error, DSDN_E_MALFORMED, "%.200s is too long to read", l->source);
    if (l->failure.code && error) *error = l->failure;
    return l->failure.code ? l->failure.code : dsdn_text_status(output, error);
}
