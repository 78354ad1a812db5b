#include "products/ledger/module/call.h"

#include "log/typed.h"
#include "products/ledger/module/fuel.h"
#include "products/ledger/module/instance.h"
#include "sinks/wasm/traps.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { FUEL_LONG = 100000000, FUEL_LONG_PER_ROW = 20000, FUEL_HOST = 50, BYTES_PER_FUEL = 8 };

bool ledger_fail(struct ledger_call *call, enum dsdn_rule_code code, const char *format, ...)
{
    if (call->failure) return false;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(call->detail, sizeof call->detail, format, arguments);
    va_end(arguments);
    call->detail[dsdn_shown(call->detail, strlen(call->detail))] = 0;
    call->failure = code;
    call->machine.at.status = DSDN_WASM_ABORTED;
    if (!call->machine.code || !ledger_names_find(call->program, &call->machine, call->function))
        (void)snprintf(call->function, sizeof call->function, "%s", call->name);
    call->function[dsdn_shown(call->function, strlen(call->function))] = 0;
    return false;
}

bool ledger_fail_host(struct ledger_call *call)
{
    call->no_memory = true;
    return ledger_fail(call, DSDN_RULE_OUT_OF_ROOM, "this machine has no memory for it");
}

static bool fail_without_fuel(struct ledger_call *call)
{
    return ledger_fail(call, DSDN_RULE_OUT_OF_FUEL, "%s %llu",
                       call->fuel_owed ? "its transaction had only" : "the limit is",
                       (unsigned long long)call->last_step - 1);
}

bool ledger_charge(struct ledger_call *call, uint64_t fuel)
{
    if (call->failure) return false;
    call->machine.at.step += fuel;
    return call->machine.at.step <= call->last_step || fail_without_fuel(call);
}

const uint8_t *ledger_readable(struct ledger_call *call, uint64_t at, uint64_t len)
{
    if (at + len > call->machine.at.len[DSDN_WASM_MEMORY])
        ledger_fail(call, DSDN_RULE_TRAPPED, "it passed an address outside of its memory");
    return ledger_charge(call, len / BYTES_PER_FUEL) ? call->machine.at.bytes[DSDN_WASM_MEMORY] + at : NULL;
}

uint8_t *ledger_writable(struct ledger_call *call, uint64_t at, uint64_t len)
{
    uint8_t *memory = call->machine.at.bytes[DSDN_WASM_MEMORY];
    if (!ledger_readable(call, at, len)) return NULL;
    for (uint64_t page = at / DSDN_WASM_PAGE; page * DSDN_WASM_PAGE < at + len; page++)
        wasm_marks(memory)[page] = 1;
    return memory + at;
}

bool ledger_use_room(struct ledger_call *call, uint32_t table)
{
    if (!call->room[table])
        return ledger_fail(call, DSDN_RULE_OUT_OF_ROOM, "it inserts more rows into table %s than it declares",
                           call->state->tables[table].desc->name);
    call->room[table]--;
    return true;
}

static bool allows(const struct ledger_call *call, enum ledger_need need)
{
    switch (need) {
    case LEDGER_NEEDS_SCHEMA: return call->entry != LEDGER_SCHEMA;
    case LEDGER_NEEDS_READING: return call->state;
    case LEDGER_NEEDS_WRITING: return call->context;
    case LEDGER_NEEDS_EVENT: return call->entry == LEDGER_EVENT;
    default: return true;
    }
}

static void call_host(struct wasm_machine *m)
{
    struct ledger_call *call = m->user;
    const struct dsdn_wasm_cell *cell = &call->program->world.cells.at[m->at.pc];
    assert(cell->op == WASM_HOST);
    const struct ledger_host_function *f = &ledger_host_functions[cell->a];
    uint64_t *stack = wasm_slots(m, DSDN_WASM_STACK);
    if (f->needs == LEDGER_NEEDS_WRITING) call->cursor->walk.table = NULL;
    if (!allows(call, f->needs)) ledger_fail(call, DSDN_RULE_TRAPPED, "it may not call %s", f->name);
    if (!ledger_charge(call, FUEL_HOST - LEDGER_STUB_STEPS + f->fuel)) return;
    stack[m->at.len[DSDN_WASM_STACK] / sizeof *stack - 1] = f->run(call, stack + m->at.fp);
    m->at.pc++;
}

uint64_t ledger_row_total(const struct ledger_schema *schema, const struct dsdn_state *s)
{
    uint64_t rows = 0;
    for (uint32_t i = 0; s && i < schema->table_cnt; i++) rows += s->tables[DSDN_LEDGER_TABLES + i].live_cnt;
    return rows;
}

static uint64_t fuel_of(const struct ledger_call *call)
{
    if (call->entry == LEDGER_EVENT || call->entry == LEDGER_DEADLINE || call->entry == LEDGER_ADMITS)
        return LEDGER_FUEL_SHORT - call->fuel_owed;
    return FUEL_LONG + FUEL_LONG_PER_ROW * ledger_row_total(call->schema, call->state);
}

static bool is_result(enum ledger_entry entry, uint32_t result)
{
    if (entry == LEDGER_INVARIANT || entry == LEDGER_GENESIS) return true;
    if (entry != LEDGER_EVENT && entry != LEDGER_ADMITS) return !result;
    if (DSDN_OUTCOME_NUMBER(result) == DSDN_OUTCOME_PRECONDITION)
        return result < DSDN_PRECONDITION(DSDN_RULE_CODES);
    return result <= DSDN_OUTCOME_NO_EFFECT;
}

static bool judge_end(struct ledger_call *call)
{
    const struct wasm_machine *m = &call->machine;
    if (call->failure) return false;
    /* The fast loop allocates only to locate a trap, and leaves stack overflows to the exact one. */
    if (m->no_memory) return ledger_fail(call, DSDN_RULE_TRAPPED, "this machine has no memory to say why");
    if (m->at.status == DSDN_WASM_RUNNING) return fail_without_fuel(call);
    if (m->at.status == DSDN_WASM_TRAPPED)
        return ledger_fail(call,
                           m->at.code == DSDN_WASM_TRAP_STACK ? DSDN_RULE_OUT_OF_ROOM : DSDN_RULE_TRAPPED,
                           "%s", wasm_trap_text(m->at.code));
    call->result = m->at.code;
    return is_result(call->entry, call->result) ||
           ledger_fail(call, DSDN_RULE_TRAPPED, "it returned the invalid result %u", call->result);
}

bool ledger_call_run(struct ledger_call *call)
{
    struct wasm_machine *m = &call->machine;
    const uint64_t params[LEDGER_CALL_PARAMS] = {call->entry, call->number, call->input.len};
    assert(!call->state || call->state->table_cnt >= DSDN_LEDGER_TABLES + call->schema->table_cnt);
    struct ledger_instance *instance = ledger_instance_take(call->program, m);
    memcpy(m->at.bytes[DSDN_WASM_STACK], params, sizeof params);
    m->at.len[DSDN_WASM_STACK] = sizeof params;
    struct ledger_cursor cursor;
    cursor.walk.table = NULL;
    call->cursor = &cursor;
    m->host = call_host;
    m->user = call;
    call->last_step = 1 + fuel_of(call); /* the step that opens a machine is free */
    wasm_run(m, call->last_step, false);
    const bool ok = judge_end(call);
    call->fuel_used = (ok || m->at.step < call->last_step ? m->at.step : call->last_step) - 1;
    call->fuel_owed = ok ? call->fuel_owed + call->fuel_used : LEDGER_FUEL_SHORT;
    ledger_instance_return(instance, call->program, m);
    m->code = NULL;
    call->cursor = NULL;
    for (uint32_t i = 0; call->scans && i < call->schema->table_cnt; i++) free(call->scans[i].keys);
    free(call->scans);
    return ok;
}
