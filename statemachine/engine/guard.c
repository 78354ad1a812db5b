#include "statemachine/engine/guard.h"

#include "log/typed.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/migrated.h"

#include <stdio.h>
#include <stdlib.h>

int dsdn_guard_prepare(struct dsdn_engine *e, const struct dsdn_prepared *batch, uint64_t version,
                       struct dsdn_error *error)
{
    int rc = dsdn_guard_status(&e->state, error);
    if (!rc) rc = dsdn_engine_track(e, error);
    if (rc) return rc;
    struct dsdn_guard *guard = e->state.undo ? dsdn_guard_of(&e->state) : calloc(1, sizeof *guard);
    if (!guard) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for undoing events");
    dsdn_undo_attach(&e->state, &guard->log);
    guard->faults.len = 0;
    guard->fuel_owed = 0;
    if (version != dsdn_head(&e->state)->version)
        memset(guard->migrated_rows, 0, sizeof guard->migrated_rows);
    guard->is_strict = dsdn_is_strict(e->catalogue, version);
    guard->print = e->print;
    guard->print_self = e->print_self;
    rc = dsdn_ledger_books_follow(&guard->books, e, version, error);
    if (guard->books.cnt) dsdn_engine_record_movements(e);
    return rc ? rc : dsdn_meter_reset(&e->state, batch, error);
}

int dsdn_guard_status(const struct dsdn_state *s, struct dsdn_error *error)
{
    if (!s->undo || !s->undo->lost) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY,
                     "memory ran out in the middle of a batch; start the program again with more");
}

void dsdn_guard_free(struct dsdn_state *s)
{
    struct dsdn_guard *guard = dsdn_guard_of(s);
    if (!guard) return;
    dsdn_undo_free(&guard->log);
    dsdn_buffer_free(&guard->faults);
    dsdn_buffer_free(&guard->terms);
    dsdn_buffer_free(&guard->fuel.counters);
    free(guard);
    s->undo = NULL;
}

void dsdn_guard_begin(struct dsdn_context *c, enum dsdn_step_kind kind, uint32_t number, const uint8_t *key)
{
    struct dsdn_guard *guard = dsdn_guard_of(c->state);
    if (!guard) return;
    guard->step = (struct dsdn_step){kind, number, key, 0};
    guard->has_failed = false;
    guard->fuel.rule = 0;
    guard->first_movement = guard->reconciled = c->state->movements ? c->state->movements->cnt : 0;
    dsdn_undo_begin(c->state);
}

void dsdn_guard_roll_back(struct dsdn_context *c)
{
    struct dsdn_movements *m = c->state->movements;
    dsdn_undo_roll_back(c->state);
    if (m) m->cnt = m->attributed = dsdn_guard_of(c->state)->first_movement;
    memset(c->carried, 0, sizeof c->carried); /* both may describe rows that are gone */
    memset(c->looked, 0, sizeof c->looked);
}

static bool will_undo(const struct dsdn_guard *guard, dsdn_outcome outcome)
{
    const bool failed =
        guard->step.kind == DSDN_STEP_EVENT ? DSDN_OUTCOME_NUMBER(outcome) : guard->has_failed;
    return failed && (guard->undoes || (guard->is_strict && guard->has_failed));
}

static dsdn_outcome fail_unbalanced(struct dsdn_context *c, const char *name,
                                    const struct dsdn_movement *breach)
{
    struct dsdn_buffer *faults = &dsdn_guard_of(c->state)->faults;
    const size_t at = faults->len;
    char detail[DSDN_RULE_FAULT_TEXT];
    dsdn_ledger_books_describe(c->state, breach, "it", detail, sizeof detail);
    const dsdn_outcome outcome = dsdn_rule_fail(c, DSDN_RULE_TRAPPED, name, detail);
    if (faults->len > at) ((struct dsdn_rule_fault *)(void *)(faults->bytes + at))->unbalanced = true;
    return outcome;
}

dsdn_outcome dsdn_guard_check(struct dsdn_context *c, const char *name, dsdn_outcome outcome)
{
    const struct dsdn_guard *guard = dsdn_guard_of(c->state);
    if (!guard || !guard->books.cnt || will_undo(guard, outcome)) return outcome;
    const struct dsdn_movement *breach = dsdn_ledger_books_reconcile(c->state);
    if (!guard->is_strict || DSDN_OUTCOME_NUMBER(outcome)) return outcome;
    if (c->state->movements->lost) dsdn_rule_abandon(c);
    return breach ? fail_unbalanced(c, name, breach) : outcome;
}

static void count_migrated_rows(struct dsdn_guard *guard)
{
    size_t cnt;
    const struct dsdn_write *writes = dsdn_undo_writes(&guard->log, &cnt);
    for (size_t i = 0; i < cnt; i++) guard->migrated_rows[writes[i].table->number] += writes[i].is_first;
}

const uint64_t *dsdn_migrated_rows(const struct dsdn_state *s)
{
    return s->undo ? dsdn_guard_of(s)->migrated_rows : NULL;
}

void dsdn_guard_end(struct dsdn_context *c, dsdn_outcome outcome)
{
    struct dsdn_guard *guard = dsdn_guard_of(c->state);
    if (!guard) return;
    if (will_undo(guard, outcome)) {
        dsdn_guard_roll_back(c);
        return;
    }
    if (guard->step.kind == DSDN_STEP_SCHEDULE) count_migrated_rows(guard);
    dsdn_undo_commit(c->state);
}

const struct dsdn_rule_fault *dsdn_rule_failure(const struct dsdn_state *s, const struct dsdn_step *step)
{
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(s, &cnt), *last = cnt ? &faults[cnt - 1] : NULL;
    if (!last || last->step != step->kind || last->number != step->number) return NULL;
    return step->kind != DSDN_STEP_DEADLINE || dsdn_guard_of(s)->has_failed ? last : NULL;
}

bool dsdn_rule_wrote(const struct dsdn_state *s, uint32_t table, const uint8_t *key)
{
    size_t cnt;
    const struct dsdn_table *t = &s->tables[table];
    const struct dsdn_write *writes = dsdn_undo_writes(s->undo, &cnt);
    for (size_t i = 0; i < cnt; i++)
        if (writes[i].table == t &&
            memcmp(s->undo->rows.bytes + writes[i].before, key, t->desc->key_len) == 0)
            return true;
    return false;
}

/* ---- faults ---- */

static void copy_shown(char *out, size_t cap, const char *text)
{
    (void)snprintf(out, cap, "%s", text ? text : "");
    out[dsdn_shown(out, strlen(out))] = 0;
}

dsdn_outcome dsdn_rule_fail(struct dsdn_context *c, enum dsdn_rule_code code, const char *function,
                            const char *detail)
{
    struct dsdn_guard *guard = dsdn_guard_of(c->state);
    if (!guard || !guard->log.is_open || guard->has_failed) return DSDN_PRECONDITION(code);
    struct dsdn_rule_fault fault = {.step = guard->step.kind, .number = guard->step.number, .code = code};
    if (guard->step.key) memcpy(fault.deadline, guard->step.key, sizeof fault.deadline);
    fault.kept = guard->is_strict && fault.step == DSDN_STEP_DEADLINE;
    copy_shown(fault.function, sizeof fault.function, function);
    copy_shown(fault.detail, sizeof fault.detail, detail);
    guard->has_failed = true;
    if (dsdn_buffer_add(&guard->faults, (const uint8_t *)&fault, sizeof fault, NULL)) dsdn_rule_abandon(c);
    return DSDN_PRECONDITION(code);
}

uint64_t *dsdn_rule_fuel_owed(const struct dsdn_context *c)
{
    struct dsdn_guard *guard = dsdn_guard_of(c->state);
    if (guard->fuel_bundle != c->bundle_ordinal) guard->fuel_owed = 0;
    guard->fuel_bundle = c->bundle_ordinal;
    return &guard->fuel_owed;
}

void dsdn_rule_abandon(struct dsdn_context *c)
{
    if (c->state->undo) c->state->undo->lost = true;
}

const struct dsdn_rule_fault *dsdn_rule_faults(const struct dsdn_state *s, uint32_t *cnt)
{
    const struct dsdn_guard *guard = dsdn_guard_of(s);
    *cnt = guard ? (uint32_t)(guard->faults.len / sizeof(struct dsdn_rule_fault)) : 0;
    return guard ? (const void *)guard->faults.bytes : NULL;
}

const char *dsdn_rule_fault_text(const struct dsdn_rule_fault *fault, char out[DSDN_RULE_FAULT_TEXT])
{
    const char *what = fault->code == DSDN_RULE_OUT_OF_FUEL   ? "ran out of fuel"
                       : fault->code == DSDN_RULE_OUT_OF_ROOM ? "ran out of room"
                                                              : "trapped";
    (void)snprintf(out, DSDN_RULE_FAULT_TEXT, "function %s %s%s%s", fault->function, what,
                   fault->detail[0] ? ": " : "", fault->detail);
    return out;
}

const char *dsdn_rule_name(const struct dsdn_prepared *batch, enum dsdn_step_kind kind, uint32_t number,
                           char out[DSDN_RULE_NAME_TEXT])
{
    const struct dsdn_catalogue *catalogue = batch->catalogue;
    (void)snprintf(out, DSDN_RULE_NAME_TEXT, "a migration");
    if (kind == DSDN_STEP_EVENT)
        (void)snprintf(out, DSDN_RULE_NAME_TEXT, "event %s",
                       catalogue->events->events[batch->ops[number].event].name);
    if (kind != DSDN_STEP_DEADLINE) return out;
    for (const struct dsdn_deadline_kind *k = catalogue->deadlines; k->name; k++)
        if (k->kind == number) (void)snprintf(out, DSDN_RULE_NAME_TEXT, "deadline %s", k->name);
    return out;
}

uint32_t dsdn_first_rejected(const dsdn_outcome *outcomes, uint32_t cnt)
{
    uint32_t undone = cnt; /* an older catalogue may have that number as a code of its own */
    for (uint32_t i = 0; i < cnt; i++) {
        if (outcomes[i] && outcomes[i] != DSDN_PRECONDITION(DSDN_RULE_UNDONE)) return i;
        if (outcomes[i] && undone == cnt) undone = i;
    }
    return undone;
}
