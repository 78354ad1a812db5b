/* sources.h: where the generator's values come from (sources.c), and what it remembers for that. */
#ifndef DSDN_AUDIT_FUZZ_SOURCES_H
#define DSDN_AUDIT_FUZZ_SOURCES_H

#include "products/audit/fuzz/generator.h"

enum { VALUE_MAX = 300, VALUES_KEPT = 16, SOURCES_KEPT = 32, CHOICES_MAX = 64, CONSTANTS_MAX = 512 };

enum value_class { CLASS_NUMBER, CLASS_ID /* 32 bytes */, CLASS_BYTES, CLASS_CNT };

struct value {
    uint64_t number;
    uint32_t len;
    uint8_t bytes[VALUE_MAX];
};

/* The latest VALUES_KEPT. */
struct values {
    struct value all[VALUES_KEPT];
    uint64_t added;
};

/* What is known about one field of one event, or about its author. */
struct habit {
    const struct dsdn_field *field;
    enum value_class class;
    uint32_t sources[SOURCES_KEPT]; /* of the latest accepted values */
    uint64_t rewards;
    struct values accepted, told; /* by the rules; in stories */
    uint64_t largest;             /* number that was accepted */
};

struct state_column {
    const struct dsdn_column *desc;
    uint32_t table;
};

struct generator {
    const struct dsdn_catalogue *catalogue;
    struct scene *scene;
    struct habit *habits[DSDN_EVENTS_MAX]; /* of each event: the author first, and a NULL field last */
    struct state_column *columns;
    uint32_t column_cnt;
    uint64_t constants[CONSTANTS_MAX];
    uint32_t constant_cnt;
    struct values recent[CLASS_CNT];
    uint32_t written[DSDN_STATE_TABLES_MAX]; /* the latest row of each table; it may be gone */
    uint64_t serial;

    /* Of the event that is being drawn: */
    struct choice {
        struct habit *habit;
        uint32_t source;
        struct value value;
    } choices[CHOICES_MAX];
    uint32_t choice_cnt;
    uint32_t focus[DSDN_STATE_TABLES_MAX]; /* the row of each table that it is about, or DSDN_NO_ROW */
    uint32_t explore_one_in;
};

enum { SOURCE_COPIED = 0 }; /* from the event that this one is like */

/* Sets c->source and c->value for c->habit.  The value may not fit the field. */
void source_draw(struct generator *g, struct choice *c);

/* Reads a column of a row.  CLASS_CNT: it is a reference. */
enum value_class column_value(const struct dsdn_column *column, const uint8_t *row, struct value *out);

#endif
