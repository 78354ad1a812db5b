/* lines.h: the lines of the text files in a folder of days, for adapters/days/ only. */
#ifndef DSDN_ADAPTERS_DAYS_LINES_H
#define DSDN_ADAPTERS_DAYS_LINES_H

#include "log/source.h"

#include <stdarg.h>
#include <stdio.h>

enum { LINE_CAP = 160 };

static inline bool take_line(struct dsdn_view *text, char line[LINE_CAP])
{
    const uint8_t *end =
        text->len ? memchr(text->bytes, '\n', text->len < LINE_CAP ? text->len : LINE_CAP) : NULL;
    if (!end) return false;
    size_t len = (size_t)(end - text->bytes);
    const struct dsdn_view rest = {end + 1, text->len - len - 1};
    if (len && end[-1] == '\r') len--;
    memcpy(line, text->bytes, len);
    line[len] = 0;
    *text = rest;
    return strlen(line) == len;
}

/* The first line has the name of the format and the genesis hash. */
static inline bool take_heading(struct dsdn_view *text, const char *words, uint8_t genesis[32])
{
    char line[LINE_CAP];
    const size_t len = strlen(words);
    if (text->len >= 3 && memcmp(text->bytes, "\xef\xbb\xbf", 3) == 0)
        *text = (struct dsdn_view){text->bytes + 3, text->len - 3};
    return take_line(text, line) && strlen(line) == len + 64 && strncmp(line, words, len) == 0 &&
           dsdn_hex_decode(line + len, 32, genesis);
}

__attribute__((format(printf, 3, 4))) static inline int
put_line(struct dsdn_buffer *out, struct dsdn_error *error, const char *format, ...)
{
    char line[2 * LINE_CAP];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(line, sizeof line, format, args);
    va_end(args);
    return dsdn_buffer_add(out, (const uint8_t *)line, strlen(line), error);
}

#endif
