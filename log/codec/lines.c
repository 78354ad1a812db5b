#include "log/lines.h"

#include "log/typed.h"

#include <stdlib.h>
#include <string.h>

/* ---- files ---- */

int dsdn_lines_decode(const uint8_t *bytes, size_t len, char **text, struct dsdn_error *error)
{
    uint8_t *plain = malloc(len + 1);
    size_t plain_len = len;
    *text = NULL;
    if (!plain) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a text of %zu bytes", len);
    if (len) memcpy(plain, bytes, len);
    int rc = dsdn_typed_plain(&plain, &plain_len, error);
    if (!rc && !(*text = strndup((const char *)plain, plain_len)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a text of %zu bytes", len);
    free(plain);
    return rc;
}

int dsdn_lines_read(const char *path, size_t max, char **text, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    *text = NULL;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, max, &bytes, &len, error);
    if (rc) return rc;
    rc = dsdn_lines_decode(bytes, len, text, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

/* ---- lines ---- */

static struct dsdn_line after(struct dsdn_line line, size_t skipped)
{
    return skipped ? (struct dsdn_line){line.at + skipped, line.len - skipped} : line;
}

struct dsdn_line_reader dsdn_lines_of(const char *text, size_t len)
{
    return (struct dsdn_line_reader){.rest = {text, len}};
}

bool dsdn_lines_next(struct dsdn_line_reader *lines, struct dsdn_line *line)
{
    if (!lines->rest.len) return false;
    const char *end = memchr(lines->rest.at, '\n', lines->rest.len);
    *line = (struct dsdn_line){lines->rest.at, end ? (size_t)(end - lines->rest.at) : lines->rest.len};
    lines->rest = after(lines->rest, line->len + (end != NULL));
    lines->number++;
    return true;
}

bool dsdn_lines_next_entry(struct dsdn_line_reader *lines, struct dsdn_line *line)
{
    while (dsdn_lines_next(lines, line)) {
        *line = dsdn_line_content(*line);
        if (line->len) return true;
    }
    return false;
}

size_t dsdn_lines_count_entries(struct dsdn_line_reader lines)
{
    size_t cnt = 0;
    for (struct dsdn_line line; dsdn_lines_next_entry(&lines, &line);) cnt++;
    return cnt;
}

/* ---- one line ---- */

enum side { FRONT, BACK };

/* The bytes of the white space character at one side, or 0. */
static size_t space_len(struct dsdn_line line, enum side side)
{
    static const char *const wide[] = {"\u00A0", "\u200B", "\u202F", "\u3000", "\uFEFF"};
    if (!line.len) return 0;
    uint8_t c = (uint8_t)line.at[side == FRONT ? 0 : line.len - 1];
    if (c < 0x80) return c == ' ' || c == '\t' || c == '\n' || c == '\r';
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) {
        size_t len = strlen(wide[i]);
        if (len <= line.len && memcmp(side == FRONT ? line.at : line.at + line.len - len, wide[i], len) == 0)
            return len;
    }
    return 0;
}

struct dsdn_line dsdn_line_trim(struct dsdn_line line)
{
    for (size_t len; (len = space_len(line, FRONT));) line = after(line, len);
    for (size_t len; (len = space_len(line, BACK));) line.len -= len;
    return line;
}

struct dsdn_line dsdn_line_content(struct dsdn_line line)
{
    struct dsdn_line content = {line.at, 0};
    while (content.len < line.len &&
           (line.at[content.len] != '#' || (content.len && !space_len(content, BACK))))
        content.len++;
    return dsdn_line_trim(content);
}

bool dsdn_line_next_word(struct dsdn_line *line, struct dsdn_line *word)
{
    *line = dsdn_line_trim(*line);
    *word = (struct dsdn_line){line->at, 0};
    for (; line->len && !space_len(*line, FRONT); *line = after(*line, 1)) word->len++;
    return word->len > 0;
}

bool dsdn_line_is(struct dsdn_line line, const char *text)
{
    return line.len == strlen(text) && memcmp(line.at, text, line.len) == 0;
}

bool dsdn_line_copy(struct dsdn_line line, char *out, size_t cap)
{
    if (line.len >= cap || memchr(line.at, 0, line.len)) return false;
    memcpy(out, line.at, line.len);
    out[line.len] = 0;
    return true;
}

/* ---- codes ---- */

static bool append_group(struct dsdn_line group, char *out, size_t cap, size_t *len)
{
    for (size_t i = 0; i < group.len; i++) {
        char c = group.at[i];
        if (c == '-') continue;
        if (!c || *len + 1 == cap) return false;
        out[(*len)++] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
    }
    return true;
}

bool dsdn_lines_join_code(const char *text, size_t len, char *out, size_t cap)
{
    size_t out_len = 0;
    bool fits = true;
    dsdn_typed_value(&text, &len);
    struct dsdn_line_reader lines = dsdn_lines_of(text, len);
    for (struct dsdn_line line, group; fits && dsdn_lines_next_entry(&lines, &line);)
        while (fits && dsdn_line_next_word(&line, &group)) fits = append_group(group, out, cap, &out_len);
    out[out_len] = 0;
    return fits;
}
