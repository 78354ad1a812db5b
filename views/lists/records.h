/* records.h: lists of records (events, rows) as a table for people, JSON, CSV or a SQLite database.
 *
 * CSV is RFC 4180: a header line, lines end in CRLF, what needs quotes has them.  An absent value is nothing,
 * an empty text is "".  A text that begins with = + - @ ' a tab or a line end has an apostrophe before it: what a
 * stranger wrote is no formula in a spreadsheet.  Numbers stand as they are.
 *
 * A SQLite database has one table; 32-bit and smaller numbers are in INTEGER columns, texts, hex digits and JSON in
 * TEXT columns.  64-bit columns have no declared type: a number is an INTEGER
 * where SQLite can hold it, and decimal text above 2^63 - 1.  Such text does not sort as a number, and a sum
 * of integers can overflow, so each quantity is repeated after the last field in a REAL column NAME_real. */
#ifndef DSDN_VIEWS_LISTS_RECORDS_H
#define DSDN_VIEWS_LISTS_RECORDS_H

#include "views/output.h"

#include "log/json.h"
#include "statemachine/row_json.h"

enum format { FORMAT_TABLE, FORMAT_JSON, FORMAT_NDJSON, FORMAT_CSV, FORMAT_SQLITE };

/* records_format reads `given` (--format), without which the ending of the output's name decides, or it is a table; and sees to it
 * that the output can be written before any work is done.  USAGE, EXISTS. */
int records_format(const char *given, const char *output, bool force, enum format *format,
                   struct dsdn_error *error);

/* What programs will expect in a file of this name. */
enum format records_format_of_file(const char *path);

enum field_type {
    FIELD_TEXT,
    FIELD_NUMBER,   /* at most 32 bits */
    FIELD_LONG,     /* 64 bits */
    FIELD_QUANTITY, /* 64 bits, which people add up; the cell has the number, even if it is shown as HEX */
    FIELD_DECIMAL,  /* a number such as -1.50, whose cell is a text */
    FIELD_ANY       /* each cell has its own type */
};
struct field {
    const char *name;
    enum field_type type;
    bool key;       /* part of the primary key of a SQLite table */
    unsigned width; /* in a table for people; 0: to the end of the line, cut when it is long */
};

/* The fields of a table of the state; returns their number. */
uint32_t records_fields(const struct dsdn_table_desc *desc, struct field fields[DSDN_CELLS_MAX]);

struct database;

struct records {
    enum format format;
    const struct field *fields;
    uint32_t field_cnt;
    struct output out;
    struct database *database;
    struct dsdn_text text; /* what waits for being written out */
    uint64_t cnt;          /* records so far */
    bool terminal;         /* CSV goes to one, which would obey what is in a text */
};

/* records_open starts a list in the file `output`, or on `standard` (output.h); `name` is the table of a SQLite
 * database.  fields live as long as the list.  EXISTS, USAGE, IO.  After a failure there
 * is nothing to close. */
int records_open(struct records *r, FILE *standard, const char *output, bool force, enum format format,
                 const char *name, const struct field *fields, uint32_t field_cnt, struct dsdn_error *error);

/* records_json says whether a record is written as JSON, between records_begin and records_end; otherwise it
 * is one call of records_row. */
bool records_json(const struct records *r);
struct dsdn_text *records_begin(struct records *r);
int records_end(struct records *r, struct dsdn_error *error);

/* records_row adds a record: one cell a field, whose texts stand in `text`. */
int records_row(struct records *r, const struct dsdn_text *text, const struct dsdn_cell *cells,
                struct dsdn_error *error);

/* records_flush writes out what there is, for a list that goes on later. */
int records_flush(struct records *r, struct dsdn_error *error);

/* records_close ends the list.  What came before a failure rc stays visible on standard output; a file gets
 * its name only when rc is 0.  Returns rc, or what went wrong here. */
int records_close(struct records *r, int rc, struct dsdn_error *error);

/* ---- sqlite.c: tables of a new database, written in one transaction.  A table borrows its fields. ---- */

int database_open(struct database **database, const char *path, const char *name, const struct field *fields,
                  uint32_t field_cnt, struct dsdn_error *error);
/* database_add makes another table in the file of `first`.  Close it before `first`, which alone commits. */
int database_add(struct database *first, struct database **table, const char *name, const struct field *fields, uint32_t field_cnt,
                 struct dsdn_error *error);
/* database_run executes one statement; `text` is its parameter, or NULL. */
int database_run(struct database *d, const char *sql, const char *text, struct dsdn_error *error);
int database_row(struct database *d, const struct dsdn_text *text, const struct dsdn_cell *cells,
                 struct dsdn_error *error);
/* database_close commits when rc is 0, and frees in any case. */
int database_close(struct database *d, int rc, struct dsdn_error *error);

#endif
