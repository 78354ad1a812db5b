/* copy.h: rows in the binary form of PostgreSQL's COPY (its manual, "COPY", Binary Format).  Values go as
 * values: what strangers wrote never becomes a part of a statement.
 *
 *     dsdn_copy_begin(t);
 *     dsdn_copy_row(t, 2);  dsdn_copy_int(t, 7, 8);  dsdn_copy_bytes(t, label, len);     each row
 *     dsdn_copy_end(t);
 *
 * Failures stick to the text (log/json.h). */
#ifndef DSDN_SINKS_MIRROR_COPY_H
#define DSDN_SINKS_MIRROR_COPY_H

#include "log/json.h"

void dsdn_copy_begin(struct dsdn_text *t);
void dsdn_copy_end(struct dsdn_text *t);

/* A row of so many fields, which follow. */
void dsdn_copy_row(struct dsdn_text *t, uint32_t fields);

void dsdn_copy_null(struct dsdn_text *t);
void dsdn_copy_bool(struct dsdn_text *t, bool value);
/* Of 2, 4 or 8 bytes: smallint, integer, bigint. */
void dsdn_copy_int(struct dsdn_text *t, uint64_t value, uint32_t width);
/* numeric: holds every 64-bit number. */
void dsdn_copy_numeric(struct dsdn_text *t, uint64_t value);
/* numeric, from at most 40 digits and perhaps a point. */
void dsdn_copy_decimal(struct dsdn_text *t, const char *digits, size_t len);
/* timestamptz, from Unix time; as at() of schema.h, infinity where it is beyond all dates. */
void dsdn_copy_time(struct dsdn_text *t, uint64_t ms);
/* jsonb, from a document without \u0000. */
void dsdn_copy_jsonb(struct dsdn_text *t, const char *json, size_t len);
/* text: the hex digits of any bytes. */
void dsdn_copy_hex(struct dsdn_text *t, const uint8_t *bytes, size_t len);
/* bytea, or text, which must be UTF-8 without zero bytes. */
void dsdn_copy_bytes(struct dsdn_text *t, const void *bytes, size_t len);
void dsdn_copy_string(struct dsdn_text *t, const char *string);

/* An array of cnt values, which follow; dsdn_copy_array_end gets what it returned. */
size_t dsdn_copy_array(struct dsdn_text *t, uint32_t cnt, uint32_t element_type);
void dsdn_copy_array_end(struct dsdn_text *t, size_t begin);
enum {
    DSDN_COPY_BYTEA = 17,
    DSDN_COPY_TEXT = 25
}; /* element types: the server's numbers, the same everywhere */

#endif
