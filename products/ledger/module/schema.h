/* schema.h: a module's schema, read into the engine's descriptors.
 *
 * Reading checks everything that the engine takes for granted of a catalogue.  Its verdict is part of the
 * interface, so it never changes.  The descriptors get their functions later (load.c). */
#ifndef DSDN_LEDGER_MODULE_SCHEMA_H
#define DSDN_LEDGER_MODULE_SCHEMA_H

#include "statemachine/bookkeeping.h"
#include "statemachine/ledger.h"

enum {
    LEDGER_TABLES_MAX = 63,
    LEDGER_COLUMNS_MAX = 64,
    LEDGER_RECORDS_MAX = 32,
    LEDGER_EVENTS_MAX = 128,
    LEDGER_FIELDS_MAX = 48,
    LEDGER_VERSIONS_MAX = 16,
    LEDGER_INSERTS_MAX = 16,
    LEDGER_DEADLINES_MAX = 32,
    LEDGER_CODES_MAX = 1024,
    LEDGER_INVARIANTS_MAX = 16,
    LEDGER_MIGRATIONS_MAX = 64,
    LEDGER_NAME_MAX = 48
};

enum ledger_entry {
    LEDGER_SCHEMA,
    LEDGER_EVENT,
    LEDGER_DEADLINE,
    LEDGER_ADMITS,
    LEDGER_INVARIANT,
    LEDGER_GENESIS_ROOM,
    LEDGER_GENESIS,
    LEDGER_MIGRATION_ROOM,
    LEDGER_MIGRATION
};

/* A decoded event or record is an array of these, one for each field. */
union ledger_value {
    uint64_t number;
    const uint8_t *bytes;
    struct dsdn_view view;
    struct dsdn_list list;
    struct dsdn_amount amount;
};

struct ledger_table {
    struct dsdn_table_desc desc;
    struct dsdn_dynamic_table dynamic;
    uint32_t column_cnt, index_cnt;
    uint32_t guest_len; /* of a row in the module's memory */
    struct ledger_index {
        uint32_t position_len;
        bool folded; /* it has the exceptional order */
    } indexes[DSDN_INDEX_MAX];
    /* A row is copied in runs of columns that have no padding between them.  A text ends its run. */
    uint32_t run_cnt;
    struct ledger_run {
        uint16_t row_at, guest_at;
        uint16_t len;                   /* up to the text, with its length byte */
        const struct dsdn_column *text; /* or NULL */
    } runs[LEDGER_COLUMNS_MAX];
    uint16_t guest_offsets[LEDGER_COLUMNS_MAX];
    struct dsdn_column columns[LEDGER_COLUMNS_MAX + 1];
};

struct ledger_fields {
    struct dsdn_dynamic_fields dynamic;
    uint32_t cnt;
    struct dsdn_field list[LEDGER_FIELDS_MAX + 1];
};

struct ledger_record {
    struct dsdn_record_desc desc;
    struct ledger_fields fields;
};

/* Tables are named by their numbers in the state, and fields by their places. */
struct ledger_event {
    struct dsdn_dynamic_reducer reducer; /* first, so that its functions find the rest */
    struct dsdn_event_desc desc;
    uint32_t version_cnt, insert_cnt, touch_cnt;
    bool has_signature, inserts_per_item;
    uint8_t signature, signer;
    struct ledger_insert {
        uint8_t table, rows, per_item, list;
    } inserts[LEDGER_INSERTS_MAX];
    struct ledger_touch {
        uint8_t table, first, second;
        bool pair;
    } touches[DSDN_EVENT_KEYS_MAX];
    struct dsdn_event_version versions[LEDGER_VERSIONS_MAX + 1];
    char rows_doc[256];
    struct ledger_fields fields;
};

struct ledger_schema {
    const char *name;
    uint16_t rules, strict_since;
    bool has_admits, has_genesis;
    uint32_t table_cnt, record_cnt, event_cnt, deadline_cnt, code_cnt, invariant_cnt, migration_cnt,
        balance_cnt;
    struct dsdn_bookkeeping books; /* its unit is NULL without a `books` line */
    struct dsdn_balance balances[DSDN_BALANCES_MAX + 1];
    uint32_t balance_key_lens[DSDN_BALANCES_MAX];
    char balance_names[DSDN_BALANCES_MAX][2 * LEDGER_NAME_MAX + 2];
    struct dsdn_deadline_kind deadlines[LEDGER_DEADLINES_MAX + 1];
    struct dsdn_invariant invariants[LEDGER_INVARIANTS_MAX + 1];
    struct dsdn_migration migrations[LEDGER_MIGRATIONS_MAX + 1];
    struct dsdn_code_name codes[LEDGER_CODES_MAX + 1];
    struct ledger_table tables[LEDGER_TABLES_MAX];
    struct ledger_record records[LEDGER_RECORDS_MAX];
    struct ledger_event events[LEDGER_EVENTS_MAX];
};

/* *schema is zero before, and points into `bytes` afterwards.  CATALOGUE: names the first faulty line. */
int ledger_schema_read(struct ledger_schema *schema, struct dsdn_view bytes, struct dsdn_error *error);

#endif
