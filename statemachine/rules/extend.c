/* extend.c: whether a schema keeps all that gives the stored bytes of another their meaning
 * (docs/formats/ledger-module.md).  It decides whether a batch is valid, so no release may change it. */
#include "statemachine/rules.h"

#include "statemachine/bookkeeping.h"

#define REFUSE(...) dsdn_fail(error, DSDN_E_CATALOGUE, __VA_ARGS__)

static bool same_name(const char *older, const char *newer)
{
    return newer && strcmp(older, newer) == 0;
}

/* ---- events ---- */

static bool same_field(const struct dsdn_field *a, const struct dsdn_field *b)
{
    return same_name(a->name, b->name) && a->kind == b->kind && a->max == b->max && a->since == b->since;
}

/* A record of a WebAssembly module has no list of records. */
static bool same_record(const struct dsdn_record_desc *older, const struct dsdn_record_desc *newer)
{
    const struct dsdn_field *b = dsdn_record_fields(newer);
    for (const struct dsdn_field *a = dsdn_record_fields(older); a->name; a++, b++)
        if (!same_field(a, b)) return false;
    return !b->name && same_name(older->name, newer->name);
}

static int keep_event(const struct dsdn_event_desc *older, const struct dsdn_event_desc *newer,
                      struct dsdn_error *error)
{
    if (!newer || older->type != newer->type || !same_name(older->name, newer->name))
        return REFUSE("the event %s must keep its type, name and place; add new events at the end",
                      older->name);
    const struct dsdn_field *b = dsdn_event_fields(newer);
    for (const struct dsdn_field *a = dsdn_event_fields(older); a->name; a++, b++)
        if (!same_field(a, b) || (a->record && !same_record(a->record, b->record)))
            return REFUSE("the field %s of the event %s must keep its name, kind, limit and place", a->name,
                          older->name);
    if (b->name && b->since <= older->version)
        return REFUSE("the new field %s needs a new version of the event %s", b->name, older->name);
    bool same = older->author == newer->author && older->version <= newer->version;
    for (uint8_t version = older->version; same && version; version--)
        same = dsdn_event_since(older, version) == dsdn_event_since(newer, version);
    return same ? DSDN_OK
                : REFUSE("the event %s must keep its author, its versions, and the first rules of each",
                         older->name);
}

static int extend_events(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                         struct dsdn_error *error)
{
    const struct dsdn_event_table *a = older->events;
    const struct dsdn_event_table *b = newer->events;
    for (uint32_t i = DSDN_LEDGER_EVENTS; i < a->event_cnt; i++) {
        int rc = keep_event(&a->events[i], i < b->event_cnt ? &b->events[i] : NULL, error);
        if (rc) return rc;
    }
    for (uint32_t i = DSDN_LEDGER_EVENTS; i < b->event_cnt; i++) {
        uint8_t known = i < a->event_cnt ? a->events[i].version : 0;
        for (uint8_t version = b->events[i].version; version > known; version--)
            if (dsdn_event_since(&b->events[i], version) <= older->version)
                return REFUSE("version %u of the event %s is new, so its first rules must be above %u",
                              version, b->events[i].name, DSDN_RULES_NUMBER(older->version));
    }
    return DSDN_OK;
}

/* ---- tables ---- */

static bool same_column(const struct dsdn_column *a, const struct dsdn_column *b)
{
    bool sized = a->kind == DSDN_COLUMN_str || a->kind == DSDN_COLUMN_bytes;
    return same_name(a->name, b->name) && a->kind == b->kind && a->key == b->key && a->added == b->added &&
           a->offset == b->offset && (!sized || a->max == b->max);
}

static bool same_index(const struct dsdn_index_desc *a, const struct dsdn_index_desc *b)
{
    return same_name(a->name, b->name) && a->column_cnt == b->column_cnt &&
           memcmp(a->columns, b->columns, a->column_cnt) == 0;
}

static int keep_table(const struct dsdn_table_desc *older, const struct dsdn_table_desc *newer,
                      struct dsdn_error *error)
{
    if (!newer || older->id != newer->id || !same_name(older->name, newer->name))
        return REFUSE("the table %s must keep its id, name and place; add new tables at the end",
                      older->name);
    if (older->role != newer->role || !same_name(older->role_name, newer->role_name) ||
        older->most != newer->most)
        return REFUSE("the table %s must keep its role, and its bound on the rows", older->name);
    const struct dsdn_column *b = dsdn_table_columns(newer);
    for (const struct dsdn_column *a = dsdn_table_columns(older); a->name; a++, b++)
        if (!same_column(a, b))
            return REFUSE("the column %s of the table %s must keep its name, kind, size and place", a->name,
                          older->name);
    if (newer->row_size < older->row_size)
        return REFUSE("the rows of the table %s cannot shrink", older->name);
    if (b->name && !b->added)
        return REFUSE("the column %s of the table %s is new, so it must be declared as added (COL_ADDED)",
                      b->name, older->name);
    for (uint32_t i = 0; i < DSDN_INDEX_MAX && older->indexes[i].name; i++)
        if (!same_index(&older->indexes[i], &newer->indexes[i]))
            return REFUSE("the index %s of the table %s must keep its name, columns and place",
                          older->indexes[i].name, older->name);
    return DSDN_OK;
}

/* ---- the rest ---- */

static int keep_deadlines(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                          struct dsdn_error *error)
{
    for (const struct dsdn_deadline_kind *a = older->deadlines; a && a->name; a++) {
        const struct dsdn_deadline_kind *b = newer->deadlines;
        while (b && b->name && b->kind != a->kind) b++;
        if (!b || !same_name(a->name, b->name))
            return REFUSE("the deadline %s must keep its kind and name", a->name);
    }
    return DSDN_OK;
}

static int keep_codes(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                      struct dsdn_error *error)
{
    for (const struct dsdn_code_name *a = older->codes; a && a->name; a++)
        if (!same_name(a->name, dsdn_code_name(newer, a->code)))
            return REFUSE("the code %s must keep its number and name", a->name);
    return DSDN_OK;
}

static int keep_balances(const struct dsdn_bookkeeping *older, const struct dsdn_bookkeeping *newer,
                         struct dsdn_error *error)
{
    for (size_t i = 0; older && older->balances[i].table; i++) {
        const struct dsdn_balance *a = &older->balances[i];
        if (!newer || !same_name(a->table, newer->balances[i].table) ||
            !same_name(a->column, newer->balances[i].column))
            return REFUSE("the balance %s.%s must keep its place in the books", a->table, a->column);
    }
    return DSDN_OK;
}

int dsdn_rules_extend(const struct dsdn_catalogue *older, const struct dsdn_catalogue *newer,
                      struct dsdn_error *error)
{
    if (older->strict_since && !newer->strict_since)
        return REFUSE("strict rules must stay strict; keep strict_since");
    int rc = extend_events(older, newer, error);
    for (uint32_t i = 0; !rc && i < older->table_cnt; i++)
        rc = keep_table(&older->tables[i], i < newer->table_cnt ? &newer->tables[i] : NULL, error);
    if (!rc) rc = keep_deadlines(older, newer, error);
    if (!rc) rc = keep_codes(older, newer, error);
    return rc ? rc : keep_balances(older->bookkeeping, newer->bookkeeping, error);
}
