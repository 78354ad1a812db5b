/* catalogue_validate.c: mistakes in a user's declarations that compile, and would later look like a damaged
 * log. */
#include "views/modules/catalogue_load.h"

#include "statemachine/bookkeeping.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/ledger.h"

#define WRONG(...) dsdn_fail(error, DSDN_E_CATALOGUE, __VA_ARGS__)

enum { FAMILY_SYSTEM = 0x00, FAMILY_UPGRADE = 0x0D, FIRST_OWN_TABLE = 0x0100 };

static int check_name(const char *name, struct dsdn_error *error)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
    if (!len || name[len] || len > DSDN_CATALOGUE_NAME_MAX)
        return WRONG("a catalogue's name must be 1 to %d letters, digits, _ or -", DSDN_CATALOGUE_NAME_MAX);
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++)
        if (!entry->module && strcmp(entry->catalogue->name, name) == 0)
            return WRONG("the catalogue %s is built in; choose another name", name);
    return DSDN_OK;
}

static int check_events(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    const struct dsdn_event_desc *all = c->events->events;
    if (c->events->event_cnt > DSDN_EVENTS_MAX)
        return WRONG("a catalogue can have at most %u events", DSDN_EVENTS_MAX);
    for (const struct dsdn_event_desc *e = all; e < all + c->events->event_cnt; e++) {
        for (const struct dsdn_event_desc *other = all; other < e; other++)
            if (other->type == e->type || strcmp(other->name, e->name) == 0)
                return WRONG("the events %s (0x%04X) and %s (0x%04X) need different types and names",
                             other->name, other->type, e->name, e->type);
        if (dsdn_event_since(e, e->version) > c->version)
            return WRONG("the event %s needs newer rules than the catalogue has; raise its .version",
                         e->name);
    }
    return DSDN_OK;
}

/* The bytes of a column in a key or an index; 0 if it cannot be part of one. */
static uint32_t width_of(const struct dsdn_column *c)
{
    switch (c->kind) {
    case DSDN_COLUMN_u8: return 1;
    case DSDN_COLUMN_u16: return 2;
    case DSDN_COLUMN_u32:
    case DSDN_COLUMN_ref:
    case DSDN_COLUMN_opt_ref: return 4;
    case DSDN_COLUMN_u64:
    case DSDN_COLUMN_i64:
    case DSDN_COLUMN_time:
    case DSDN_COLUMN_height: return 8;
    case DSDN_COLUMN_ns: return 29;
    case DSDN_COLUMN_id:
    case DSDN_COLUMN_hash:
    case DSDN_COLUMN_addr: return 32;
    case DSDN_COLUMN_str:
    case DSDN_COLUMN_bytes: return c->max;
    case DSDN_COLUMN_refs: break;
    }
    return 0;
}

static int check_index(const struct dsdn_table_desc *t, const struct dsdn_index_desc *index,
                       uint32_t column_cnt, struct dsdn_error *error)
{
    uint32_t len = t->key_len;
    for (uint32_t i = 0; i < index->column_cnt; i++) {
        if (i == sizeof index->columns || index->columns[i] >= column_cnt ||
            !width_of(&dsdn_table_columns(t)[index->columns[i]]))
            return WRONG("the index %s of table %s needs up to %zu column numbers from 0 to %u, and none of "
                         "a COL_REFS",
                         index->name, t->name, sizeof index->columns, column_cnt - 1);
        len += width_of(&dsdn_table_columns(t)[index->columns[i]]);
    }
    if (len <= 2 * DSDN_KEY_MAX) return DSDN_OK;
    return WRONG("the index %s and the key of table %s have %u bytes; the limit is %u", index->name, t->name,
                 len, 2 * DSDN_KEY_MAX);
}

static int check_columns(const struct dsdn_table_desc *t, struct dsdn_error *error)
{
    uint32_t cnt = 0;
    for (const struct dsdn_column *c = dsdn_table_columns(t); c->name; c++, cnt++) {
        if (cnt ? c->key && !c[-1].key : !c->key)
            return WRONG("the table %s must begin with its KEY lines", t->name);
        if ((c->kind == DSDN_COLUMN_str || c->kind == DSDN_COLUMN_bytes) && (!c->max || c->max > UINT8_MAX))
            return WRONG("the column %s of table %s needs a length from 1 to %d", c->name, t->name,
                         UINT8_MAX);
        if (c->key && c->max != width_of(c))
            return WRONG("the key %s of table %s needs the length %u, not %u", c->name, t->name, width_of(c),
                         c->max);
    }
    int rc = DSDN_OK;
    for (uint32_t i = 0; !rc && i < DSDN_INDEX_MAX && t->indexes[i].name; i++)
        rc = check_index(t, &t->indexes[i], cnt, error);
    return rc;
}

static int check_tables(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    const struct dsdn_table_desc *all[DSDN_STATE_TABLES_MAX];
    uint32_t cnt = dsdn_catalogue_tables(c, all);
    if (cnt != DSDN_SYSTEM_TABLES + c->table_cnt)
        return WRONG("a catalogue can have at most %u tables", cnt - DSDN_SYSTEM_TABLES);
    for (uint32_t i = DSDN_SYSTEM_TABLES; i < cnt; i++)
        for (uint32_t k = 0; k < i; k++)
            if (all[k]->id == all[i]->id || strcmp(all[k]->name, all[i]->name) == 0)
                return WRONG("the tables %s (0x%04X) and %s (0x%04X) need different ids and names",
                             all[k]->name, all[k]->id, all[i]->name, all[i]->id);
    return DSDN_OK;
}

static int check_codes(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    for (const struct dsdn_code_name *code = c->codes; code->name; code++)
        if (!code->code || !code->doc || dsdn_code_name(c, code->code) != code->name)
            return WRONG("the code %s needs a number of its own above 0, and a description", code->name);
    return DSDN_OK;
}

static int check_deadlines(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    for (const struct dsdn_deadline_kind *d = c->deadlines; d->name; d++) {
        const struct dsdn_deadline_kind *first = c->deadlines;
        while (first->kind != d->kind) first++;
        if (first != d || !(d->fire || c->dynamic) || !d->doc)
            return WRONG("the deadline %s needs a .kind of its own, a .doc and a .fire", d->name);
    }
    return DSDN_OK;
}

/* The engine gives some numbers a meaning of its own, or may do so in a later release. */
static int check_ledger(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    const struct dsdn_event_desc *all = c->events->events;
    if (!DSDN_RULES_NUMBER(c->version) || c->version != DSDN_RULES(DSDN_RULES_NUMBER(c->version)))
        return WRONG("DSDN_DEFINE_CATALOGUE needs .version = DSDN_RULES(N), with N from 1 on");
    const uint16_t strict = DSDN_RULES_NUMBER(c->strict_since);
    if (c->strict_since && (!strict || c->strict_since != DSDN_RULES(strict) || c->strict_since > c->version))
        return WRONG(".strict_since must be DSDN_RULES(N), with N from 1 to the catalogue's own rules");
    if (c->strict_since && c->bookkeeping && c->bookkeeping->since > c->version)
        return WRONG(".since of strict books cannot be above the catalogue's own rules, or nothing would be checked");
    if (c->strict_since && c->bookkeeping && (c->fees || c->charge))
        return WRONG("strict books cannot have .fees or .charge, which change balances outside of any rule");
    for (const struct dsdn_event_desc *e = all; e < all + c->events->event_cnt; e++) {
        bool built_in = e < all + DSDN_LEDGER_EVENTS;
        if (!built_in && (e->type >> 8 == FAMILY_SYSTEM || e->type >> 8 == FAMILY_UPGRADE))
            return WRONG("the type 0x%04X of the event %s is reserved; use one from 0x1E01 to 0x1E3F",
                         e->type, e->name);
    }
    const struct dsdn_table_desc *own = c->tables + (DSDN_LEDGER_TABLES - DSDN_SYSTEM_TABLES);
    for (const struct dsdn_table_desc *t = own; t < c->tables + c->table_cnt; t++)
        if (t->id < FIRST_OWN_TABLE || !t->role)
            return WRONG("the table %s needs an id from 0x%04X on, and a role id above 0", t->name,
                         FIRST_OWN_TABLE);
    return DSDN_OK;
}

int catalogue_validate(const struct dsdn_catalogue *c, struct dsdn_error *error)
{
    if (!c->name || !c->events || !c->reducers || (c->table_cnt && !c->tables))
        return WRONG("a catalogue needs a name, events, reducers and tables");
    if (c->strict_since && !dsdn_is_ledger(c)) return WRONG(".strict_since needs DSDN_DEFINE_CATALOGUE");
    int rc = check_name(c->name, error);
    if (!rc && dsdn_is_ledger(c)) rc = check_ledger(c, error);
    if (!rc) rc = check_events(c, error);
    if (!rc) rc = check_codes(c, error);
    if (!rc) rc = check_deadlines(c, error);
    for (const struct dsdn_invariant *i = c->invariants; !rc && i && i->name; i++)
        if (!i->doc || !(i->holds || c->dynamic)) rc = WRONG("the invariant %s needs a .doc and a .holds", i->name);
    for (uint32_t i = 0; !rc && i < c->table_cnt; i++) rc = check_columns(&c->tables[i], error);
    if (!rc) rc = dsdn_bookkeeping_validate(c, error);
    return rc ? rc : check_tables(c, error);
}
