/* schema.h: the statements of a mirror, as text.  Names come from the catalogue and from the user's --schema,
 * and stand in quotes; values never stand in a statement (copy.h). */
#ifndef DSDN_SINKS_MIRROR_SCHEMA_H
#define DSDN_SINKS_MIRROR_SCHEMA_H

#include "sinks/mirror/tables.h"

/* The mirror's own tables come before those of the state. */
enum { DSDN_SCHEMA_POSITION, DSDN_SCHEMA_BATCH, DSDN_SCHEMA_EVENT, DSDN_SCHEMA_CHOICE, DSDN_SCHEMA_OWN };

struct dsdn_schema_column {
    const char *name, *type, *doc; /* doc may be NULL */
};

struct dsdn_schema_layout {
    const char *name, *doc;
    uint32_t key_cnt, column_cnt;
    struct dsdn_schema_column columns[DSDN_MIRROR_COLUMNS]; /* those of the key first */
};

extern const struct dsdn_schema_layout dsdn_schema_own[DSDN_SCHEMA_OWN];

/* dsdn_schema_layout describes one table; number < DSDN_SCHEMA_OWN + tables->cnt. */
struct dsdn_schema_layout dsdn_schema_layout(const struct dsdn_mirror_tables *tables, uint32_t number);

/* dsdn_schema_create creates a table with its descriptions. */
void dsdn_schema_create(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table);
void dsdn_schema_add_column(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table,
                            const struct dsdn_schema_column *column);
/* dsdn_schema_describe sets the comment of a column, or of the table when column is NULL. */
void dsdn_schema_describe(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table,
                          const struct dsdn_schema_column *column);
/* dsdn_schema_function creates at(), which makes a date of a time. */
void dsdn_schema_function(struct dsdn_text *t, const char *schema);
/* dsdn_schema_choices replaces the rows of `choice`. */
void dsdn_schema_choices(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_tables *tables);
/* dsdn_schema_target writes "schema"."name" (columns) for INSERT and COPY: the user may have added columns. */
void dsdn_schema_target(struct dsdn_text *t, const char *schema, const struct dsdn_schema_layout *table);

/* Rows reach a table that has some by way of a temporary one, which is dropped with the transaction.  It has the
 * same columns, and `gone`. */
enum dsdn_schema_step {
    DSDN_SCHEMA_FILL,  /* COPY into the table itself */
    DSDN_SCHEMA_STAGE, /* make the table on the way */
    DSDN_SCHEMA_BRING, /* COPY into it */
    DSDN_SCHEMA_ERASE, /* rows that are `gone` go */
    DSDN_SCHEMA_KEEP,  /* rows that were not brought go */
    DSDN_SCHEMA_MERGE  /* the others are inserted, or replaced where they differ */
};
void dsdn_schema_table(struct dsdn_text *t, const char *schema, const struct dsdn_mirror_table *table,
                       enum dsdn_schema_step step);

/* dsdn_schema_name writes "schema"."name", or the schema alone when name is NULL. */
void dsdn_schema_name(struct dsdn_text *t, const char *schema, const char *name);
/* dsdn_schema_literal writes a name as a string constant. */
void dsdn_schema_literal(struct dsdn_text *t, const char *name);

#endif
