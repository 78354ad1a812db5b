/* loaded.h: a loaded module, and the catalogue's functions that call it (entries.c). */
#ifndef DSDN_SINKS_EXEC_LEDGER_LOADED_H
#define DSDN_SINKS_EXEC_LEDGER_LOADED_H

#include "sinks/exec/ledger/program.h"
#include "sinks/exec/ledger/schema.h"

enum { LEDGER_BUILT_IN_TABLES = DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES };

struct ledger_module {
    struct dsdn_catalogue catalogue;
    struct dsdn_event_table event_table;
    uint16_t by_slot[DSDN_TYPE_SLOTS];
    struct dsdn_event_desc events[DSDN_LEDGER_EVENTS + LEDGER_EVENTS_MAX];
    struct dsdn_reducer reducers[DSDN_LEDGER_EVENTS + LEDGER_EVENTS_MAX];
    struct dsdn_table_desc tables[LEDGER_BUILT_IN_TABLES + LEDGER_TABLES_MAX];

    /* Those of slots.c: */
    struct ledger_slot
        *slots[2 * LEDGER_EVENTS_MAX + LEDGER_RECORDS_MAX + LEDGER_TABLES_MAX + LEDGER_INVARIANTS_MAX + 1];
    uint32_t slot_cnt;
    uint32_t references; /* its loader, and the slots that point into it */

    struct ledger_program program;
    uint8_t *schema_bytes;
    struct ledger_schema schema;
};

/* Sets schema_bytes and schema. */
int ledger_ask_schema(struct ledger_module *m, struct dsdn_error *error);

/* These find their module through c->reducers.  `place` is that in the schema. */
dsdn_outcome ledger_apply(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version);
void ledger_fire(struct dsdn_context *c, const uint8_t subject[72], uint32_t place);
void ledger_migrate(struct dsdn_context *c, uint32_t place);

/* The rows of all migrations that the state has yet to run. */
void ledger_migration_rows(const struct ledger_module *m, const struct dsdn_state *s, uint32_t *rows);
int ledger_genesis(const struct ledger_module *m, struct dsdn_context *c,
                   const struct dsdn_ev_genesis_declared *genesis, struct dsdn_error *error);
dsdn_outcome ledger_admits(const struct ledger_module *m, const struct dsdn_state *s,
                           const uint8_t author[32]);
bool ledger_holds(const struct ledger_module *m, const struct dsdn_invariant *invariant,
                  const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                  size_t cap);

#endif
