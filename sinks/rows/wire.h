/* wire.h: the questions that a light client asks, and the parts of their answers (docs/formats/rows.md). */
#ifndef DSDN_SINKS_ROWS_WIRE_H
#define DSDN_SINKS_ROWS_WIRE_H

#include "log/byte_cursor.h"
#include "statemachine/engine.h"

enum rows_question {
    ROWS_ROOT = 1,
    ROWS_KEYS,
    ROWS_TABLE,
    ROWS_OWNED,
    ROWS_NAMESAKES,
    ROWS_OUTCOMES,
    ROWS_CHECKPOINT,
    ROWS_CHUNKS,
    ROWS_NODES,
    ROWS_PAID
};

enum {
    ROWS_KEYS_MAX = 512, /* in one question */
    ROWS_QUESTION_MAX = 56 << 10,
    ROWS_ANSWER_MAX = 32 << 20,
    ROWS_TABLE_MAX = 1 << 16, /* rows of a table that is served whole */
    ROWS_UNSTAKED_MAX = 1024, /* nodes beyond the number of staked ones, in a table that a writer gets whole */
    ROWS_NAMESAKES_MAX = 64,
    ROWS_PAID_MAX = 4096, /* rows of each table */
    ROWS_NAME_PREFIX = 8,
    ROWS_BASE_TABLES = 5
};

/* The tables that a light client always has whole: they say where the log is, and who signs. */
extern const uint32_t rows_base_tables[ROWS_BASE_TABLES];

/* The tables of DSDN's catalogue.  Messages name them by id, because their numbers differ between releases.
 */
const struct dsdn_table_desc *rows_desc(uint32_t table);
/* DSDN_NO_ROW: there is none. */
uint32_t rows_table_of(uint64_t id);

/* For qsort and bsearch, of items that begin with 32 bytes. */
int rows_by_id(const void *a, const void *b);

/* A lack of memory sets `failed`, so that a caller checks once, with rows_status. */
struct rows_out {
    struct dsdn_buffer buffer;
    bool failed;
};

void rows_put(struct rows_out *out, const void *bytes, size_t len);
void rows_put_number(struct rows_out *out, uint64_t number, size_t len);
int rows_status(const struct rows_out *out, struct dsdn_error *error);
void rows_free(struct rows_out *out);
struct dsdn_view rows_written(const struct rows_out *out);
struct bytes_in rows_in(struct dsdn_view bytes);

static inline bool rows_more(const struct bytes_in *in)
{
    return !in->failed && in->at < in->end;
}

/* A part has its length in front. */
void rows_put_part(struct rows_out *out, struct dsdn_view part);
struct dsdn_view rows_get_part(struct bytes_in *in);

/* A row with its canonical value; value.bytes is NULL if it is absent. */
struct rows_entry {
    const uint8_t *key;
    struct dsdn_view value;
};

void rows_put_entry(struct rows_out *out, uint32_t table, struct rows_entry entry);
/* False: there is no further one, or `in` has failed. */
bool rows_get_entry(struct bytes_in *in, uint32_t table, struct rows_entry *entry);
/* rows_entry_of encodes a row of a state into `value`. */
struct rows_entry rows_entry_of(const struct dsdn_table *t, uint32_t row, uint8_t value[DSDN_VALUE_MAX]);

/* rows_merge applies changes to the rows of a table.  Both are in the order of their keys. */
void rows_merge(struct rows_out *out, uint32_t table, struct dsdn_view rows, struct dsdn_view changes);

/* The roots of the tables that have rows.  Reading them computes the state root.  UPGRADE_REQUIRED: a table
 * is unknown. */
void rows_put_roots(struct rows_out *out, const struct dsdn_roots *roots);
int rows_get_roots(struct bytes_in *in, struct dsdn_roots *roots, struct dsdn_error *error);

#endif
