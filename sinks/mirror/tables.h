/* tables.h: the tables of a catalogue as PostgreSQL has them: names and types of columns, and rows for COPY.
 *
 *     ids, hashes, addresses      bytea
 *     text                        text; a key that is no text stands as hex digits, as in `dsdn-replay query`
 *     numbers of 8, 16, 32 bits   smallint, integer, bigint; by name where the description counts them up ("0
 *                                 Pending, 1 Active"): text
 *     64 bits, times, heights     numeric: 2^64 - 1 is an ordinary value ("without end")
 *     references                  the key of the row that is meant; sets of them: an array in key order
 *
 * No column but those of the key is NOT NULL, so that an older program may write into the tables of a newer
 * one. */
#ifndef DSDN_SINKS_MIRROR_TABLES_H
#define DSDN_SINKS_MIRROR_TABLES_H

#include "log/json.h"
#include "statemachine/catalogue.h"

#define DSDN_MIRROR_COLUMNS 64u

struct dsdn_mirror_column {
    const struct dsdn_column *of;
    const char *type; /* in SQL */
    const struct dsdn_view
        *names; /* of the numbers 0 to 255, empty where there is none; NULL: numbers are numbers */
};

struct dsdn_mirror_table {
    const struct dsdn_table_desc *desc;
    struct dsdn_mirror_column columns[DSDN_MIRROR_COLUMNS]; /* those of the key first */
    uint32_t column_cnt, key_cnt;
    char qualified[64]; /* ROLE.NAME, if one of the mirror's own tables has its name; otherwise "" */
};

static inline const char *dsdn_mirror_table_name(const struct dsdn_mirror_table *t)
{
    return *t->qualified ? t->qualified : t->desc->name;
}

struct dsdn_mirror_tables {
    struct dsdn_mirror_table *list; /* by table number */
    uint32_t cnt;
};

/* dsdn_mirror_tables_make describes all tables of a catalogue, which must outlive them.  NO_MEMORY; USAGE for
 * a catalogue with references to a key of several columns. */
int dsdn_mirror_tables_make(struct dsdn_mirror_tables *tables, const struct dsdn_catalogue *catalogue,
                            struct dsdn_error *error);
void dsdn_mirror_tables_free(struct dsdn_mirror_tables *tables);

/* dsdn_mirror_put_row adds the fields of a row of the state, dsdn_mirror_put_gone those of a row that is not
 * there: its key, and nulls. */
void dsdn_mirror_put_row(struct dsdn_text *t, const struct dsdn_mirror_tables *tables,
                         const struct dsdn_state *s, uint32_t table, uint32_t row);
void dsdn_mirror_put_gone(struct dsdn_text *t, const struct dsdn_mirror_table *table, const uint8_t *key);

#endif
