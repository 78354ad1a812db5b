/* typed.h: text of people.  What they type, save in some editor or write into a pipe, like genesis, stories, tokens, keys and
 * drafts, is read as they mean it, or refused for its cause; and what others wrote is shown without doing anything. */
#ifndef DSDN_LOG_TYPED_H
#define DSDN_LOG_TYPED_H

#include "log/io.h"

/* ---- reading ---- */

/* dsdn_typed_read reads a whole text of at most max bytes from whatever path names into *text (malloc, the caller
 * frees), as dsdn_typed_plain leaves it.  MALFORMED, and the errors of dsdn_io_read_file. */
int dsdn_typed_read(const struct dsdn_io *io, const char *path, size_t max, uint8_t **text, size_t *len,
                    struct dsdn_error *error);

/* dsdn_typed_plain makes a text (from malloc; it may move) UTF-8 without a byte-order mark, whose lines end in "\n".  A mark may
 * declare UTF-16 or UTF-32.  MALFORMED, with the line, for invalid bytes, a zero byte or mixed encodings; NO_MEMORY. */
int dsdn_typed_plain(uint8_t **text, size_t *len, struct dsdn_error *error);

/* dsdn_typed_value cuts off what comes along when one value is copied: white space of any kind, quotation marks on both sides. */
void dsdn_typed_value(const char **text, size_t *len);

/* dsdn_typed_hex reads `bytes` bytes from hex digits of either case, with or without 0x before them, as dsdn_typed_value leaves
 * them.  USAGE, beginning with `what`, says what is wrong and does not repeat the text: it may be a secret. */
int dsdn_typed_hex(const char *what, const char *text, size_t len, uint8_t *out, size_t bytes, struct dsdn_error *error);

/* dsdn_typed_protocol reads a protocol version, "X.Y.Z", into *protocol, packed by DSDN_PROTOCOL.  False for
 * other text. */
bool dsdn_typed_protocol(const char *text, uint64_t *protocol);

/* dsdn_typed_time reads a time as it is shown, in milliseconds: 2023-11-14T22:13:21.000Z, or less of it, a
 * blank in place of the T, the Z left out.  It is UTC.  False: it is none. */
bool dsdn_typed_time(const char *text, uint64_t *ms);

/* dsdn_typed_keep makes a path good for being read again and in any order.  What a pipe gives, it gives once: it is
 * kept in memory until the process ends, max bytes and one, and *path then names that.  Other paths, NULL too, stay
 * as they are. */
int dsdn_typed_keep(const char **path, uint64_t max, struct dsdn_error *error);

/* ---- showing ---- */

/* dsdn_acts says whether the character at p (of at least one byte) does something instead of being seen: it controls a
 * terminal, ends a line, or turns the direction of what is beside it.  Returns how many bytes it has, or 0; all are below
 * U+10000. */
size_t dsdn_acts(const char *p, size_t len, unsigned *character);

/* dsdn_shown puts a question mark for each character that acts and each byte that is no UTF-8.  Returns the new length. */
size_t dsdn_shown(char *text, size_t len);

#endif
