#include "statemachine/engine/reducer_check.h"

#include "statemachine/engine/books.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/hooks.h"
#include "statemachine/ledger.h"
#include "statemachine/ordered.h"

#include <stdio.h>

/* Free rows in every table before each step, so that an undeclared insert is reported instead of stopping the
 * program. */
enum { SPARE_ROWS = 32 };

struct check {
    struct dsdn_engine *e;
    const struct dsdn_prepared *p;
    struct dsdn_reducer_fault *fault;
    uint32_t first;                           /* the current step's first entry in old_values */
    uint32_t declared[DSDN_STATE_TABLES_MAX]; /* rows that the current step may insert */
    uint32_t
        shared[DSDN_STATE_TABLES_MAX]; /* what is left of the rows that fees->rows reserved for any step */
    bool migrates, no_memory;
    dsdn_observer *observer; /* the engine's own */
    void *observer_self;
};

bool dsdn_state_differs(const struct dsdn_state *s, const struct dsdn_old_value *old)
{
    uint8_t hash[32] = {0};
    uint32_t row = dsdn_state_row_of(s, old->table, old->key);
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, old->table, row, hash);
    return !dsdn_equal32(hash, old->value_hash);
}

/* An insert that takes the place of a row which the same step erased needs no room. */
static bool needs_room(const struct check *c, const struct dsdn_old_value *old)
{
    if (!dsdn_zero32(old->value_hash)) return false;
    for (const struct dsdn_old_value *before = c->e->state.old_values + c->first; before < old; before++)
        if (before->table == old->table && before->row == old->row) return false;
    return true;
}

static bool is_first_touch(const struct check *c, const struct dsdn_old_value *old)
{
    for (const struct dsdn_old_value *before = c->e->state.old_values + c->first; before < old; before++)
        if (before->table == old->table && memcmp(before->key, old->key, sizeof old->key) == 0) return false;
    return true;
}

static void check_inserts(struct check *c, const char *kind, const char *name, const char *declaration)
{
    const struct dsdn_state *s = &c->e->state;
    uint32_t inserted[DSDN_STATE_TABLES_MAX] = {0};
    for (uint32_t i = c->first; i < s->old_cnt; i++)
        inserted[s->old_values[i].table] += dsdn_zero32(s->old_values[i].value_hash);
    for (uint32_t t = 0; t < s->table_cnt && !c->fault->message[0]; t++) {
        if (inserted[t] <= c->declared[t]) continue;
        uint32_t needed = 0;
        for (uint32_t i = c->first; i < s->old_cnt; i++)
            needed += s->old_values[i].table == t && needs_room(c, &s->old_values[i]);
        if (needed <= c->declared[t]) continue;
        if (needed - c->declared[t] <= c->shared[t])
            c->shared[t] -= needed - c->declared[t];
        else
            snprintf(c->fault->message, sizeof c->fault->message,
                     "%s %s inserts %u row%s into table %s, but reserves %u; correct its %s", kind, name,
                     needed, needed == 1 ? "" : "s", s->tables[t].desc->name, c->declared[t], declaration);
    }
}

/* The row that was just looked at is the one that a new message is about. */
static void note_row(struct check *c, const struct dsdn_old_value *old)
{
    if (!c->fault->message[0]) return;
    c->fault->table = c->e->state.tables[old->table].desc;
    memcpy(c->fault->key, old->key, sizeof old->key);
}

static void check_unchanged(struct check *c, const char *name, dsdn_outcome outcome)
{
    const struct dsdn_state *s = &c->e->state;
    uint16_t code = DSDN_OUTCOME_CODE(outcome);
    for (uint32_t i = c->first; i < s->old_cnt && !c->fault->message[0]; i++) {
        const struct dsdn_old_value *old = &s->old_values[i];
        if (old->table == dsdn_sys_TABLE_dsdn_reference) continue; /* the engine has noted the rejection there */
        if (dsdn_state_differs(s, old) && is_first_touch(c, old))
            snprintf(c->fault->message, sizeof c->fault->message,
                     "event %s is rejected with %s, but changes a row of table %s; a reducer must check "
                     "before it writes",
                     name,
                     code ? dsdn_code_name(c->e->catalogue, code)
                          : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)),
                     s->tables[old->table].desc->name);
        note_row(c, old);
    }
}

static uint32_t first_from(const struct dsdn_ordered *index, const uint8_t *key, uint32_t len)
{
    uint32_t leaf, slot;
    dsdn_ordered_seek(index, key, len, &leaf, &slot);
    return dsdn_ordered_at(index, &leaf, &slot);
}

/* An entry with the row's present key is the first from that key on, but not from the next key on. */
static bool is_in_place(const struct dsdn_table *t, uint32_t index, uint32_t row)
{
    uint8_t key[2 * DSDN_KEY_MAX];
    if (t->unsettled_bits[row / 32] >> row % 32 * 2 & 2) return true; /* it has yet to be entered */
    uint32_t len = dsdn_index_key(t, index, row, key);
    if (first_from(t->index[index], key, len) != row) return false;
    for (uint32_t at = len; at-- > 0;)
        if (++key[at]) return first_from(t->index[index], key, len) != row;
    return true;
}

/* Returns NULL for a sound row. */
static const char *damage_of(const struct dsdn_table *t, uint32_t row)
{
    const uint8_t *bytes = dsdn_row_at(t, row, t->row_size);
    if (dsdn_state_row_of(t->state, t->number, bytes) != row)
        return "it inserts a key that exists, or changes a key";
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++)
        if (!c->key && (c->kind == DSDN_COLUMN_str || c->kind == DSDN_COLUMN_bytes) &&
            bytes[c->count_offset] > c->max)
            return "it writes a value that is longer than its column";
    for (uint32_t i = 0; i < DSDN_INDEX_MAX && t->index[i]; i++)
        if (!is_in_place(t, i, row)) return "it changes an indexed column through _edit; use _edit_indexed";
    return NULL;
}

static void check_rows(struct check *c, const char *kind, const char *name)
{
    const struct dsdn_state *s = &c->e->state;
    for (uint32_t i = c->first; i < s->old_cnt && !c->fault->message[0]; i++) {
        const struct dsdn_table *t = &s->tables[s->old_values[i].table];
        uint32_t row = s->old_values[i].row;
        const char *damage = dsdn_table_live(t, row) ? damage_of(t, row) : NULL;
        if (damage)
            snprintf(c->fault->message, sizeof c->fault->message, "%s %s damages table %s: %s", kind, name,
                     t->desc->name, damage);
        note_row(c, &s->old_values[i]);
    }
}

static void check_event(struct check *c, const struct dsdn_step *step)
{
    struct dsdn_op op = c->p->ops[step->number];
    const char *name = c->e->catalogue->events->events[op.event].name;
    if (step->outcome) check_unchanged(c, name, step->outcome);
    if (dsdn_reducer_prepare(&c->e->catalogue->reducers[op.event], &op, &c->e->state.hash_key, c->declared))
        check_inserts(c, "event", name, "INSERTS lines");
    check_rows(c, "event", name);
    if (c->fault->message[0]) c->fault->op = step->number;
}

static void check_deadline(struct check *c, uint32_t kind)
{
    for (const struct dsdn_deadline_kind *k = c->e->catalogue->deadlines; k && k->name; k++) {
        if (k->kind != kind) continue;
        for (size_t i = 0; i < sizeof k->insert / sizeof *k->insert; i++)
            c->declared[k->insert[i].table] += k->insert[i].rows;
        check_inserts(c, "deadline", k->name, "member `insert`");
        check_rows(c, "deadline", k->name);
        return;
    }
    if (dsdn_is_ledger(c->e->catalogue))
        snprintf(c->fault->message, sizeof c->fault->message,
                 "a deadline of kind 0x%04X is due, but the catalogue's .deadlines lacks that kind", kind);
}

/* Migrations run in the first step, together with schedules and the fees of direct bundles. */
static void declare_batch(struct check *c)
{
    const struct dsdn_state *s = &c->e->state;
    struct dsdn_tick tick = dsdn_tick_of(s, &c->p->batch.header);
    uint64_t before = dsdn_head(s)->version, after = dsdn_version_at(s, &tick);
    const struct dsdn_fees *fees = c->e->catalogue->fees;
    if (fees && after >= DSDN_PROTOCOL(3, 0, 0)) fees->rows(s, c->p->bundle_cnt, c->p->op_cnt, c->shared);
    c->migrates = before != after;
    if (!c->migrates) return;
    /* A ledger's migrations are those of the batch's module, which the engine has yet to adopt. */
    const bool has_its_tables = c->e->is_ledger && c->p->catalogue->version <= c->e->schema->version;
    dsdn_hook_migration_rows(has_its_tables ? c->p->catalogue : c->e->catalogue, s, after, c->declared);
    c->declared[dsdn_sys_TABLE_nonce] += c->p->signed_cnt;
    c->declared[dsdn_sys_TABLE_parameter] += dsdn_schedules_rows(s);
}

static void keep_spare_rows(struct check *c)
{
    for (struct dsdn_table *t = c->e->state.tables; t < c->e->state.tables + c->e->table_cnt; t++)
        if (c->fault->message[0] || t->row_cap - t->live_cnt < SPARE_ROWS)
            c->no_memory |= dsdn_table_reserve(t, 2 * SPARE_ROWS, NULL) != DSDN_OK;
}

uint32_t dsdn_engine_end_step(struct dsdn_engine *e, uint32_t first)
{
    struct dsdn_state *s = &e->state;
    for (uint32_t i = first; i < s->old_cnt; i++) {
        const struct dsdn_old_value *old = &s->old_values[i];
        s->tables[old->table].touched[old->row / 64] &= ~((uint64_t)1 << old->row % 64);
    }
    return s->old_cnt;
}

static void on_step(void *self, const struct dsdn_state *s, const struct dsdn_step *step)
{
    struct check *c = self;
    if (!c->fault->message[0] && c->first < s->old_cnt) {
        if (step->kind == DSDN_STEP_EVENT) check_event(c, step);
        if (step->kind == DSDN_STEP_DEADLINE) check_deadline(c, step->number);
        if (step->kind == DSDN_STEP_SCHEDULE && c->migrates) {
            check_inserts(c, "a", "migration", "function `rows`");
            check_rows(c, "a", "migration");
        }
    }
    if (c->observer) c->observer(c->observer_self, s, step);
    c->first = dsdn_engine_end_step(c->e, c->first);
    memset(c->declared, 0, sizeof c->declared);
    keep_spare_rows(c);
}

static void check_books(struct check *c)
{
    const struct dsdn_movement *m =
        dsdn_ledger_books_breach(c->e, c->p, NULL, c->fault->message, sizeof c->fault->message);
    if (m && m->cause == DSDN_CAUSE_EVENT) c->fault->op = m->number;
}

int dsdn_engine_apply_checked(struct dsdn_engine *e, struct dsdn_prepared *p,
                              struct dsdn_reducer_fault *fault, struct dsdn_error *error)
{
    struct check c = {.e = e, .p = p, .fault = fault, .observer = e->observer, .observer_self = e->observer_self};
    *fault = (struct dsdn_reducer_fault){.op = UINT32_MAX};
    declare_batch(&c);
    keep_spare_rows(&c);
    dsdn_engine_observe(e, on_step, &c);
    int rc = dsdn_engine_apply(e, p, error);
    dsdn_engine_observe(e, c.observer, c.observer_self);
    if (!rc && !fault->message[0]) check_books(&c);
    if (!rc && (c.no_memory || e->state.failed || e->movements.lost))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for checking the reducers");
    return rc;
}
