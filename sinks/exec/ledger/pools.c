#include "sinks/exec/ledger/pools.h"

#include "sinks/exec/ledger/payloads.h"
#include "sinks/exec/ledger/rows.h"

struct ledger_pools ledger_pools;

/* clang-format off */

/* TIMES_N(X, 0) is X(n) for each n below N, written in octal. */
#define TIMES_8(X, n)   X(n##0) X(n##1) X(n##2) X(n##3) X(n##4) X(n##5) X(n##6) X(n##7)
#define TIMES_32(X, n)  TIMES_8(X, n##0) TIMES_8(X, n##1) TIMES_8(X, n##2) TIMES_8(X, n##3)
#define TIMES_64(X, n)  TIMES_32(X, n) TIMES_8(X, n##4) TIMES_8(X, n##5) TIMES_8(X, n##6) TIMES_8(X, n##7)
#define TIMES_256(X, n) TIMES_64(X, n##0) TIMES_64(X, n##1) TIMES_64(X, n##2) TIMES_64(X, n##3)
#define TIMES_512(X, n) TIMES_256(X, n) TIMES_64(X, n##4) TIMES_64(X, n##5) TIMES_64(X, n##6) TIMES_64(X, n##7)

#define DEFINE_EVENT(n) \
    static const struct dsdn_field *event_fields_##n(void) \
    { return ((const struct ledger_event *)ledger_pools.events[n].target)->fields.list; } \
    static bool event_decode_##n(const uint8_t *p, const uint8_t *end, uint8_t version, void *event) \
    { return ledger_event_decode(ledger_pools.events[n].target, p, end, version, event); } \
    static bool prepare_##n(struct dsdn_op *op, const struct dsdn_hash_key *key, uint32_t *reserve) \
    { return ledger_event_prepare(ledger_pools.events[n].target, op, key, reserve); }
#define LIST_EVENT(n) {event_fields_##n, event_decode_##n, prepare_##n},
TIMES_512(DEFINE_EVENT, 0)
const struct ledger_event_functions ledger_event_functions[] = {TIMES_512(LIST_EVENT, 0)};

#define DEFINE_SIGNATURE(n) \
    static bool embedded_##n(const uint8_t *payload, uint32_t len, uint8_t version, struct dsdn_embedded *out) \
    { return ledger_event_embedded(ledger_pools.signatures[n].target, payload, len, version, out); }
#define LIST_SIGNATURE(n) embedded_##n,
TIMES_256(DEFINE_SIGNATURE, 0)
bool (*const ledger_signature_functions[])(const uint8_t *, uint32_t, uint8_t, struct dsdn_embedded *) = {
    TIMES_256(LIST_SIGNATURE, 0)};

#define DEFINE_RECORD(n) \
    static const struct dsdn_field *record_fields_##n(void) \
    { return ((const struct ledger_record *)ledger_pools.records[n].target)->fields.list; } \
    static const uint8_t *record_decode_##n(const uint8_t *p, const uint8_t *end, void *record) \
    { return ledger_record_decode(ledger_pools.records[n].target, p, end, record); }
#define LIST_RECORD(n) {record_fields_##n, record_decode_##n},
TIMES_64(DEFINE_RECORD, 0)
const struct ledger_record_functions ledger_record_functions[] = {TIMES_64(LIST_RECORD, 0)};

#define DEFINE_TABLE(n) \
    static const struct dsdn_column *columns_##n(void) \
    { return ((const struct ledger_table *)ledger_pools.tables[n].target)->columns; } \
    static uint32_t encode_##n(const struct dsdn_state *s, const void *row, uint8_t *out, const uint32_t *const *ranks) \
    { (void)s; (void)ranks; return ledger_row_encode(ledger_pools.tables[n].target, row, out); } \
    static const uint8_t *restore_##n(const uint8_t *p, const uint8_t *end, void *row, const uint32_t *limits, uint32_t added) \
    { (void)limits; return ledger_row_restore(ledger_pools.tables[n].target, p, end, row, added); } \
    static uint32_t added_##n(const void *row) \
    { return ledger_row_added(ledger_pools.tables[n].target, row); }
#define LIST_TABLE(n) {columns_##n, encode_##n, restore_##n, added_##n},
TIMES_256(DEFINE_TABLE, 0)
const struct ledger_table_functions ledger_table_functions[] = {TIMES_256(LIST_TABLE, 0)};

#define DEFINE_HOOKS(n) \
    static dsdn_outcome admits_##n(const struct dsdn_state *s, const uint8_t *author) \
    { return ledger_admits(ledger_pools.hooks[n].owner, s, author); } \
    static int genesis_##n(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *g, struct dsdn_error *error) \
    { return ledger_genesis(ledger_pools.hooks[n].owner, c, g, error); } \
    static void migration_rows_##n(const struct dsdn_state *s, uint32_t *rows) \
    { ledger_migration_rows(ledger_pools.hooks[n].owner, s, rows); }
#define LIST_HOOKS(n) {admits_##n, genesis_##n, migration_rows_##n},
TIMES_256(DEFINE_HOOKS, 0)
const struct ledger_hook_functions ledger_hook_functions[] = {TIMES_256(LIST_HOOKS, 0)};

#define DEFINE_INVARIANT(n) \
    static bool holds_##n(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *g, char *detail, size_t cap) \
    { return ledger_holds(ledger_pools.invariants[n].owner, ledger_pools.invariants[n].target, s, g, detail, cap); }
#define LIST_INVARIANT(n) holds_##n,
TIMES_512(DEFINE_INVARIANT, 0)
bool (*const ledger_invariant_functions[])(const struct dsdn_state *, const struct dsdn_ev_genesis_declared *, char *, size_t) = {
    TIMES_512(LIST_INVARIANT, 0)};

#define DEFINE_DEADLINE(n) static void fire_##n(struct dsdn_context *c, const uint8_t *subject) { ledger_fire(c, subject, n); }
#define LIST_DEADLINE(n)   fire_##n,
TIMES_32(DEFINE_DEADLINE, 0)
void (*const ledger_deadline_functions[])(struct dsdn_context *, const uint8_t *) = {TIMES_32(LIST_DEADLINE, 0)};

#define DEFINE_MIGRATION(n) static void migrate_##n(struct dsdn_context *c) { ledger_migrate(c, n); }
#define LIST_MIGRATION(n)   migrate_##n,
TIMES_64(DEFINE_MIGRATION, 0)
void (*const ledger_migration_functions[])(struct dsdn_context *) = {TIMES_64(LIST_MIGRATION, 0)};
