/* entries.c: turns the engine's calls of a catalogue into calls of its module, and their failures into what
 * the engine expects. */
#include "products/ledger/module/call.h"
#include "products/ledger/module/fuel.h"
#include "products/ledger/module/loaded.h"
#include "products/ledger/module/payloads.h"

#include "log/typed.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/print.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum { SUBJECT_LEN = 72, ROOM_BASE = 262144, ROOM_PER_ROW = 4, GENESIS_FIXED_MAX = 2048 };

#define CALL_OF(m, ...) {.program = &(m)->program, .schema = &(m)->schema, __VA_ARGS__}

static const struct ledger_module *module_of(const struct dsdn_reducer *reducers)
{
    const struct ledger_module *m =
        (const void *)((const char *)reducers - offsetof(struct ledger_module, reducers));
    assert(m->catalogue.reducers == reducers);
    return m;
}

/* ---- failures ---- */

static const char *failure_text(const struct ledger_call *call, char out[DSDN_RULE_FAULT_TEXT])
{
    struct dsdn_rule_fault fault = {.code = call->failure};
    (void)snprintf(fault.function, sizeof fault.function, "%s", call->function);
    (void)snprintf(fault.detail, sizeof fault.detail, "%s", call->detail);
    return dsdn_rule_fault_text(&fault, out);
}

static int fail_with_error(const struct ledger_call *call, const char *what, struct dsdn_error *error)
{
    char text[DSDN_RULE_FAULT_TEXT];
    return dsdn_fail(error, call->no_memory ? DSDN_E_NO_MEMORY : DSDN_E_CATALOGUE, "%s: %s", what,
                     failure_text(call, text));
}

static void abandon_without_memory(const struct ledger_call *call)
{
    if (call->no_memory) dsdn_rule_abandon(&(struct dsdn_context){.state = (struct dsdn_state *)call->state});
}

static dsdn_outcome fail_rule(const struct ledger_call *call, struct dsdn_context *c)
{
    abandon_without_memory(call);
    return dsdn_rule_fail(c, call->failure, call->function, call->detail);
}

/* The output as a string that is safe to print.  Its buffer has a byte more than output_cap. */
static const char *output_text(const struct ledger_call *call)
{
    char *text = call->output;
    text[dsdn_shown(text, call->output_len < call->output_cap ? call->output_len : call->output_cap)] = 0;
    return text;
}

/* ---- the schema, events and deadlines ---- */

int ledger_ask_schema(struct ledger_module *m, struct dsdn_error *error)
{
    m->schema_bytes = malloc(LEDGER_OUTPUT_MAX);
    if (!m->schema_bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the module's schema");
    struct ledger_call call = CALL_OF(m, .entry = LEDGER_SCHEMA, .name = "dsdn_call",
                                      .output = m->schema_bytes, .output_cap = LEDGER_OUTPUT_MAX);
    if (!ledger_call_run(&call)) return fail_with_error(&call, "the module gives no schema", error);
    return ledger_schema_read(&m->schema, (struct dsdn_view){m->schema_bytes, call.output_len}, error);
}

static bool run_printing(struct ledger_call *call)
{
    char printed[DSDN_PRINT_MAX + 1];
    call->output = printed;
    call->output_cap = DSDN_PRINT_MAX;
    const bool ok = ledger_call_run(call);
    call->output = NULL;
    dsdn_print_lines(call->state, printed, call->output_len);
    return ok;
}

/* An event, deadline or migration.  Its output is what it prints. */
static bool run_rule(struct ledger_call *call)
{
    const bool ok = dsdn_print_wanted(call->state) ? run_printing(call) : ledger_call_run(call);
    dsdn_meter_rule(call->context->state, call->fuel_used);
    return ok;
}

/* The events of a transaction share their fuel, so that its work is bounded by its size. */
static bool run_in_transaction(struct ledger_call *call)
{
    uint64_t *owed = dsdn_rule_fuel_owed(call->context);
    const uint64_t refill = ledger_fuel_refill(call->input.len);
    call->fuel_owed = *owed > refill ? *owed - refill : 0;
    const bool ok = run_rule(call);
    *owed = call->fuel_owed;
    return ok;
}

dsdn_outcome ledger_apply(struct dsdn_context *c, const uint8_t *payload, uint32_t len, uint8_t version)
{
    const struct ledger_module *m = module_of(c->reducers);
    const int place = dsdn_event_find(&m->event_table, c->event->type) - (int)DSDN_LEDGER_EVENTS;
    assert(place >= 0);
    const struct ledger_event *e = &m->schema.events[place];
    struct ledger_call call = CALL_OF(m, .entry = LEDGER_EVENT, .number = e->desc.type, .name = e->desc.id,
                                      .input = {payload, len}, .state = c->state, .context = c);
    union ledger_value values[LEDGER_FIELDS_MAX];
    if (!e->inserts_per_item || dsdn_event_try_decode(&e->desc, payload, payload + len, version, values))
        ledger_event_inserts(e, values, call.room);
    return run_in_transaction(&call) ? call.result : fail_rule(&call, c);
}

/* Each deadline has its full fuel.  The engine postpones the rest when their sum is too high. */
static void fire(const struct dsdn_deadline_kind *d, struct dsdn_context *c, const uint8_t subject[72])
{
    const struct ledger_module *m = module_of(c->reducers);
    struct ledger_call call = CALL_OF(m, .entry = LEDGER_DEADLINE, .number = d->kind, .name = d->name,
                                      .input = {subject, SUBJECT_LEN}, .state = c->state, .context = c);
    for (size_t i = 0; i < sizeof d->insert / sizeof *d->insert; i++)
        call.room[d->insert[i].table] += d->insert[i].rows;
    if (!run_rule(&call)) fail_rule(&call, c);
    *dsdn_rule_fuel_owed(c) += call.fuel_owed;
}

static dsdn_outcome admits(const struct dsdn_catalogue *catalogue, const struct dsdn_state *s,
                           const uint8_t author[32], uint64_t *fuel)
{
    const struct ledger_module *m = module_of(catalogue->reducers);
    if (!m->schema.has_admits) return DSDN_OUTCOME_OK;
    struct ledger_call call =
        CALL_OF(m, .entry = LEDGER_ADMITS, .name = "admits", .input = {author, 32}, .state = s);
    const bool answered = ledger_call_run(&call);
    *fuel += call.fuel_used;
    if (answered) return call.result;
    abandon_without_memory(&call);
    return DSDN_PRECONDITION(call.failure);
}

/* ---- migrations and the genesis ---- */

/* Runs an entry for room, and adds its answer to rows[], by table of the state. */
static bool ask_room(struct ledger_call *call, uint32_t *rows)
{
    uint32_t asked[1 + LEDGER_TABLES_MAX] = {0};
    unsigned long long total = 0;
    const unsigned long long most = ROOM_BASE + ROOM_PER_ROW * ledger_row_total(call->schema, call->state);
    call->output = asked;
    call->output_cap = sizeof asked;
    const bool answered = ledger_call_run(call);
    call->output = NULL;
    if (!answered) return false;
    for (uint32_t i = 0; i <= call->schema->table_cnt; i++) total += asked[i];
    if (total > most)
        return ledger_fail(call, DSDN_RULE_OUT_OF_ROOM, "it asks for %llu rows; the limit is %llu", total,
                           most);
    rows[dsdn_sys_TABLE_deadline] += asked[0];
    for (uint32_t i = 0; i < call->schema->table_cnt; i++) rows[DSDN_LEDGER_TABLES + i] += asked[1 + i];
    return true;
}

/* The room is asked for right before the call, because an earlier migration of the batch can change the
 * answer.  The rows that are spare now may be meant for the batch's events, so they stay spare. */
static bool reserve_room(struct ledger_call *call)
{
    for (uint32_t i = 0; i < LEDGER_STATE_TABLES; i++) {
        struct dsdn_table *t = &call->context->state->tables[i];
        if (call->room[i] && dsdn_table_reserve(t, t->row_cap - t->live_cnt + call->room[i], NULL) != DSDN_OK)
            return ledger_fail_host(call);
    }
    return true;
}

static void migration_rows(const struct dsdn_catalogue *catalogue, const struct dsdn_migration *migration,
                           const struct dsdn_state *s, uint32_t *rows)
{
    const struct ledger_module *m = module_of(catalogue->reducers);
    const uint32_t place = (uint32_t)(migration - m->schema.migrations);
    struct ledger_call room =
        CALL_OF(m, .entry = LEDGER_MIGRATION_ROOM, .number = place, .name = "migration", .state = s);
    ask_room(&room, rows);
}

static void migrate(const struct dsdn_migration *migration, struct dsdn_context *c)
{
    const struct ledger_module *m = module_of(c->reducers);
    const uint32_t place = (uint32_t)(migration - m->schema.migrations);
    struct ledger_call room =
        CALL_OF(m, .entry = LEDGER_MIGRATION_ROOM, .number = place, .name = "migration", .state = c->state);
    struct ledger_call call = CALL_OF(m, .entry = LEDGER_MIGRATION, .number = place, .name = "migration",
                                      .state = c->state, .context = c);
    if (!ask_room(&room, call.room))
        fail_rule(&room, c);
    else if (!reserve_room(&call) || !run_rule(&call))
        fail_rule(&call, c);
}

/* The caller frees the bytes, which are NULL without memory. */
static struct dsdn_view encode_genesis(const struct dsdn_ev_genesis_declared *g)
{
    const size_t cap = GENESIS_FIXED_MAX + g->profile.len + g->quorum_members.len + g->params.len +
                       g->allocations.len + g->founder_keys.len + g->validators.len + g->committee.len;
    uint8_t *bytes = malloc(cap);
    uint32_t len = 0;
    /* What was decoded can be encoded. */
    if (bytes)
        (void)dsdn_event_encode(&dsdn_log_event_table.events[dsdn_log_EVENT_genesis_declared], 1, g, bytes,
                                cap, &len, NULL);
    return (struct dsdn_view){bytes, len};
}

static int run_genesis(const struct ledger_module *m, struct dsdn_context *c, struct dsdn_view genesis,
                       struct dsdn_error *error)
{
    static const char refused[] = "the rules refuse the genesis";
    char why[256];
    struct ledger_call room = CALL_OF(m, .entry = LEDGER_GENESIS_ROOM, .name = "genesis", .input = genesis);
    struct ledger_call call =
        CALL_OF(m, .entry = LEDGER_GENESIS, .name = "genesis", .input = genesis, .state = c->state,
                .context = c, .output = why, .output_cap = sizeof why - 1);
    if (!ask_room(&room, call.room)) return fail_with_error(&room, refused, error);
    if (!reserve_room(&call) || !ledger_call_run(&call)) return fail_with_error(&call, refused, error);
    return call.result ? dsdn_fail(error, DSDN_E_CATALOGUE, "%s: %s", refused, output_text(&call)) : DSDN_OK;
}

int ledger_genesis(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                   struct dsdn_error *error)
{
    const struct dsdn_view encoded = encode_genesis(genesis);
    if (!encoded.bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a copy of the genesis");
    const int rc = run_genesis(module_of(c->reducers), c, encoded, error);
    free((void *)encoded.bytes);
    return rc;
}

/* ---- invariants ---- */

static bool holds(const struct dsdn_catalogue *catalogue, const struct dsdn_invariant *invariant,
                  const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                  size_t cap)
{
    const struct ledger_module *m = module_of(catalogue->reducers);
    char text[DSDN_RULE_FAULT_TEXT];
    struct ledger_call call =
        CALL_OF(m, .entry = LEDGER_INVARIANT, .number = (uint32_t)(invariant - m->schema.invariants),
                .name = invariant->name, .state = s, .output = text, .output_cap = sizeof text - 1);
    if (genesis) call.input = encode_genesis(genesis);
    const bool ran = genesis && !call.input.bytes ? ledger_fail_host(&call) : ledger_call_run(&call);
    free((void *)call.input.bytes);
    abandon_without_memory(&call);
    (void)snprintf(detail, cap, "%s", ran ? output_text(&call) : failure_text(&call, text));
    if (cap) detail[dsdn_shown(detail, strlen(detail))] = 0; /* it may be cut within a character */
    return ran && !call.result;
}

const struct dsdn_dynamic_rules ledger_entries = {admits, fire, migration_rows, migrate, holds};
