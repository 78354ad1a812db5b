/* lines.h: reads files of lines that people write, such as lists, settings and patterns.
 *
 *     struct dsdn_line_reader lines = dsdn_lines_of(text, strlen(text));
 *     for (struct dsdn_line line, word; dsdn_lines_next_entry(&lines, &line);)
 *         while (dsdn_line_next_word(&line, &word)) ...
 *
 * White space includes no-break and zero-width spaces, and the byte-order marks of concatenated files.  A
 * comment begins with a # at the start of a line or after white space.  Lines and words point into the text
 * and are not terminated. */
#ifndef DSDN_LOG_LINES_H
#define DSDN_LOG_LINES_H

#include "log/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dsdn_line {
    const char *at;
    size_t len;
};

struct dsdn_line_reader {
    struct dsdn_line rest;
    unsigned number; /* of the line that was returned last, from 1 */
};

/* dsdn_lines_read reads a file of at most `max` bytes into a string for free(), converted as by
 * dsdn_typed_plain.  MALFORMED also for a zero byte or mixed encodings, which would hide lines.  *text is
 * NULL after a failure. */
int dsdn_lines_read(const char *path, size_t max, char **text, struct dsdn_error *error);
/* dsdn_lines_decode does the same for bytes in memory. */
int dsdn_lines_decode(const uint8_t *bytes, size_t len, char **text, struct dsdn_error *error);

struct dsdn_line_reader dsdn_lines_of(const char *text, size_t len);
/* dsdn_lines_next returns every line as it is, without its line end. */
bool dsdn_lines_next(struct dsdn_line_reader *lines, struct dsdn_line *line);
/* dsdn_lines_next_entry returns the dsdn_line_content of the next line that has any. */
bool dsdn_lines_next_entry(struct dsdn_line_reader *lines, struct dsdn_line *line);
size_t dsdn_lines_count_entries(struct dsdn_line_reader lines);

struct dsdn_line dsdn_line_trim(struct dsdn_line line);
/* dsdn_line_content removes the comment, and trims the rest. */
struct dsdn_line dsdn_line_content(struct dsdn_line line);
/* dsdn_line_next_word takes the first word off a line. */
bool dsdn_line_next_word(struct dsdn_line *line, struct dsdn_line *word);
bool dsdn_line_is(struct dsdn_line line, const char *text);
/* dsdn_line_copy makes a string.  False: it does not fit, or has a zero byte. */
bool dsdn_line_copy(struct dsdn_line line, char *out, size_t cap);

/* dsdn_lines_join_code reads a checksummed code as it is typed from paper.  It drops comments, quotation
 * marks, white space and hyphens, and writes the rest as a string in lower case.  False: it does not fit, or
 * has a zero byte. */
bool dsdn_lines_join_code(const char *text, size_t len, char *out, size_t cap);

#endif
