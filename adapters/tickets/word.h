/* word.h: bytes as one word that people copy: a prefix, then version, length, content and checksum in base32.  Tickets and adoption
 * codes are such words (docs/formats/peers.md).  No I/O. */
#ifndef DSDN_ADAPTERS_TICKETS_WORD_H
#define DSDN_ADAPTERS_TICKETS_WORD_H

#include "log/base.h"
#include "log/error.h"

enum { WORD_CONTENT_MAX = 1344, WORD_PREFIX_MAX = 16, WORD_TEXT_CAP = 2200 };

struct word_kind {
    const char *prefix;
    const char *noun; /* for messages */
};

void word_format(const struct word_kind *kind, struct dsdn_view content, char out[WORD_TEXT_CAP]);
/* White space and case do not matter.  USAGE, with what is wrong. */
int word_parse(const struct word_kind *kind, const char *text, uint8_t content[WORD_CONTENT_MAX], size_t *len, struct dsdn_error *error);
bool word_has_prefix(const struct word_kind *kind, const char *text);

/* ---- fields; a writer returns the end of what it wrote ---- */

uint8_t *word_put(uint8_t *at, const void *bytes, size_t len);
uint8_t *word_put_number(uint8_t *at, uint64_t number, size_t len);
/* A length byte and at most cap - 1 characters. */
uint8_t *word_put_text(uint8_t *at, const char *text, size_t cap);

/* After a failure, nothing more is read. */
struct word_reader {
    const uint8_t *at, *end;
    bool failed;
};

void word_take(struct word_reader *r, void *out, size_t len);
uint64_t word_take_number(struct word_reader *r, size_t len);
/* out must be zeroed.  A control character is a failure. */
void word_take_text(struct word_reader *r, char *out, size_t cap);

#endif
