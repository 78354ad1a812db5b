/* loaded.h: a loaded module, and the catalogue's functions that call it (entries.c). */
#ifndef DSDN_LEDGER_MODULE_LOADED_H
#define DSDN_LEDGER_MODULE_LOADED_H

#include "products/ledger/module/program.h"
#include "products/ledger/module/schema.h"
#include "statemachine/engine/hooks.h"

enum { LEDGER_BUILT_IN_TABLES = DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES };

struct ledger_module {
    struct dsdn_catalogue catalogue;
    struct dsdn_event_table event_table;
    uint16_t by_slot[DSDN_TYPE_SLOTS];
    struct dsdn_event_desc events[DSDN_LEDGER_EVENTS + LEDGER_EVENTS_MAX];
    struct dsdn_reducer reducers[DSDN_LEDGER_EVENTS + LEDGER_EVENTS_MAX];
    struct dsdn_table_desc tables[LEDGER_BUILT_IN_TABLES + LEDGER_TABLES_MAX];

    struct ledger_program program;
    uint8_t *schema_bytes;
    struct ledger_schema schema;
};

/* Sets schema_bytes and schema. */
int ledger_ask_schema(struct ledger_module *m, struct dsdn_error *error);

/* These find their module through the member `reducers` of the context or catalogue. */
dsdn_outcome ledger_apply(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version);
int ledger_genesis(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                   struct dsdn_error *error);
extern const struct dsdn_dynamic_rules ledger_entries;

#endif
