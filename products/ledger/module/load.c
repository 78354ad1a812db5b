/* load.c: links a module's code, asks it for its schema, and puts that behind the built-in events and tables.
 */
#include "products/ledger/module/ledger_module.h"

#include "products/ledger/module/instance.h"
#include "products/ledger/module/loaded.h"
#include "products/ledger/module/payloads.h"
#include "products/ledger/module/rows.h"
#include "statemachine/rules.h"

#include <stdlib.h>

static const struct dsdn_dynamic_fields *bind_fields(struct ledger_fields *fields)
{
    fields->dynamic = (struct dsdn_dynamic_fields){fields->list, ledger_fields_decode};
    return &fields->dynamic;
}

static struct dsdn_reducer bind_event(struct ledger_event *e)
{
    e->desc.dynamic = bind_fields(&e->fields);
    e->reducer.prepare = ledger_event_prepare;
    e->reducer.embedded = e->has_signature ? ledger_event_embedded : NULL;
    return (struct dsdn_reducer){.apply = ledger_apply, .gas = DSDN_GAS_EVENT, .dynamic = &e->reducer};
}

static const struct dsdn_ring_desc *no_ring(void)
{
    static const struct dsdn_ring_desc none;
    return &none;
}

static const struct dsdn_group_desc *no_group(void)
{
    static const struct dsdn_group_desc none;
    return &none;
}

static struct dsdn_table_desc bind_table(struct ledger_table *t)
{
    t->dynamic =
        (struct dsdn_dynamic_table){t->columns, ledger_row_encode, ledger_row_restore, ledger_row_added};
    t->desc.dynamic = &t->dynamic;
    t->desc.ring = no_ring;
    t->desc.group = no_group;
    return t->desc;
}

static void list_events(struct ledger_module *m)
{
    const uint32_t cnt = DSDN_LEDGER_EVENTS + m->schema.event_cnt;
    memcpy(m->events, dsdn_ledger_catalogue.events->events, DSDN_LEDGER_EVENTS * sizeof *m->events);
    memcpy(m->reducers, dsdn_ledger_catalogue.reducers, DSDN_LEDGER_EVENTS * sizeof *m->reducers);
    for (struct ledger_record *r = m->schema.records; r < m->schema.records + m->schema.record_cnt; r++)
        r->desc.dynamic = bind_fields(&r->fields);
    for (uint32_t i = 0; i < m->schema.event_cnt; i++) {
        m->reducers[DSDN_LEDGER_EVENTS + i] = bind_event(&m->schema.events[i]);
        m->events[DSDN_LEDGER_EVENTS + i] = m->schema.events[i].desc;
    }
    for (uint32_t i = 0; i < cnt; i++) m->by_slot[DSDN_TYPE_SLOT(m->events[i].type)] = (uint16_t)(i + 1);
    m->event_table = (struct dsdn_event_table){m->schema.name, m->events, cnt, m->by_slot};
}

static void fill_catalogue(struct ledger_module *m)
{
    struct ledger_schema *s = &m->schema;
    struct dsdn_catalogue *c = &m->catalogue;
    list_events(m);
    memcpy(m->tables, dsdn_ledger_catalogue.tables, LEDGER_BUILT_IN_TABLES * sizeof *m->tables);
    for (uint32_t i = 0; i < s->table_cnt; i++)
        m->tables[LEDGER_BUILT_IN_TABLES + i] = bind_table(&s->tables[i]);
    c->name = s->name;
    c->version = DSDN_RULES(s->rules);
    c->events = &m->event_table;
    c->reducers = m->reducers;
    c->tables = m->tables;
    c->table_cnt = LEDGER_BUILT_IN_TABLES + s->table_cnt;
    c->deadlines = s->deadlines;
    c->codes = s->codes;
    c->migrations = s->migration_cnt ? s->migrations : NULL;
    c->invariants = s->invariant_cnt ? s->invariants : NULL;
    c->bookkeeping = s->books.unit ? &s->books : NULL;
    c->genesis = s->has_genesis ? ledger_genesis : NULL;
    c->strict_since = s->strict_since ? DSDN_RULES(s->strict_since) : 0;
    c->dynamic = &ledger_entries;
}

int dsdn_ledger_module_load(const uint8_t *bytes, size_t len, const struct dsdn_catalogue **catalogue,
                            struct dsdn_error *error)
{
    *catalogue = NULL;
    struct ledger_module *m = ledger_instance_reserve() ? calloc(1, sizeof *m) : NULL;
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a ledger's module");
    int rc = ledger_program_load(&m->program, (struct dsdn_view){bytes, len}, error);
    if (!rc) rc = ledger_ask_schema(m, error);
    if (!rc) fill_catalogue(m);
    if (!rc) rc = dsdn_bookkeeping_validate(&m->catalogue, error);
    if (rc)
        dsdn_ledger_module_free(&m->catalogue);
    else
        *catalogue = &m->catalogue;
    return rc;
}

void dsdn_ledger_module_free(const struct dsdn_catalogue *catalogue)
{
    struct ledger_module *m = (struct ledger_module *)catalogue;
    if (!m) return;
    ledger_program_free(&m->program);
    free(m->schema_bytes);
    free(m);
}
