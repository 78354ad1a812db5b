/* grown.h: a catalogue as a later release has it: with one table more (grown_tables.def), behind its own. */
#ifndef DSDN_TESTS_GROWN_H
#define DSDN_TESTS_GROWN_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

#define DSDN_TABLES_DEF    "tests/support/grown_tables.def"
#define DSDN_TABLES_PREFIX test
#define DSDN_TABLES_BASE   0
#define DSDN_TABLES_DEFINE
#include "statemachine/declare_tables.h"
#undef DSDN_TABLES_DEF
#undef DSDN_TABLES_PREFIX
#undef DSDN_TABLES_BASE
#undef DSDN_TABLES_DEFINE

struct grown {
    struct dsdn_catalogue catalogue;
    struct dsdn_table_desc tables[DSDN_STATE_TABLES_MAX];
    uint32_t number; /* of the new table in the state */
};

/* *g must stay where it is. */
static inline const struct dsdn_catalogue *grown_make(struct grown *g, const struct dsdn_catalogue *from)
{
    g->catalogue = *from;
    memcpy(g->tables, from->tables, from->table_cnt * sizeof *g->tables);
    g->tables[from->table_cnt] = test_tables[0];
    g->catalogue.tables = g->tables;
    g->number = DSDN_SYSTEM_TABLES + g->catalogue.table_cnt++;
    return &g->catalogue;
}

#endif
