#include "sinks/exec/ledger/slots.h"

#include "sinks/exec/ledger/pools.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Returns the number of the slot, or -1 if the pool is used up. */
static int take(struct ledger_module *m, struct ledger_slot *pool, size_t cnt, const void *target,
                const uint8_t *digest)
{
    struct ledger_slot *found = NULL;
    for (struct ledger_slot *slot = pool; slot < pool + cnt; slot++) {
        const bool equal = slot->users && digest && dsdn_equal32(slot->digest, digest);
        if (equal || (!found && !slot->users)) found = slot;
    }
    if (!found) return -1;
    if (!found->users) {
        *found = (struct ledger_slot){.target = target, .owner = m, .digest = digest};
        m->references++;
    }
    found->users++;
    m->slots[m->slot_cnt++] = found;
    return (int)(found - pool);
}
#define TAKE(m, pool, target, digest)                                                                        \
    take(m, ledger_pools.pool, sizeof ledger_pools.pool / sizeof(struct ledger_slot), target, digest)

static bool bind_record(struct ledger_module *m, struct ledger_record *r)
{
    const int slot = TAKE(m, records, r, r->fields.digest);
    if (slot < 0) return false;
    r->desc.fields = ledger_record_functions[slot].fields;
    r->desc.decode = ledger_record_functions[slot].decode;
    return true;
}

static bool bind_event(struct ledger_module *m, struct ledger_event *e, struct dsdn_reducer *reducer)
{
    const int slot = TAKE(m, events, e, e->fields.digest);
    const int signature = e->has_signature ? TAKE(m, signatures, e, e->fields.digest) : 0;
    if (slot < 0 || signature < 0) return false;
    e->desc.fields = ledger_event_functions[slot].fields;
    e->desc.decode = ledger_event_functions[slot].decode;
    *reducer =
        (struct dsdn_reducer){.prepare = ledger_event_functions[slot].prepare,
                              .apply = ledger_apply,
                              .embedded = e->has_signature ? ledger_signature_functions[signature] : NULL,
                              .gas = DSDN_GAS_EVENT};
    return true;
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

static bool bind_table(struct ledger_module *m, struct ledger_table *t)
{
    const int slot = TAKE(m, tables, t, t->digest);
    if (slot < 0) return false;
    t->desc.columns = ledger_table_functions[slot].columns;
    t->desc.encode = ledger_table_functions[slot].encode;
    t->desc.restore = ledger_table_functions[slot].restore;
    t->desc.added = ledger_table_functions[slot].added;
    t->desc.ring = no_ring;
    t->desc.group = no_group;
    return true;
}

static bool bind_invariant(struct ledger_module *m, struct dsdn_invariant *invariant)
{
    const int slot = TAKE(m, invariants, invariant, NULL);
    if (slot < 0) return false;
    invariant->holds = ledger_invariant_functions[slot];
    return true;
}

static bool bind_hooks(struct ledger_module *m)
{
    struct ledger_schema *s = &m->schema;
    if (!s->has_admits && !s->has_genesis && !s->migration_cnt) return true;
    const int slot = TAKE(m, hooks, NULL, NULL);
    if (slot < 0) return false;
    if (s->has_admits) m->catalogue.admits = ledger_hook_functions[slot].admits;
    if (s->has_genesis) m->catalogue.genesis = ledger_hook_functions[slot].genesis;
    for (uint32_t i = 0; i < s->migration_cnt; i++) {
        if (s->migrations[i].to != s->migrations[i + 1].to)
            s->migrations[i].rows = ledger_hook_functions[slot].migration_rows;
        s->migrations[i].run = ledger_migration_functions[i];
    }
    return true;
}

int ledger_slots_bind(struct ledger_module *m, struct dsdn_error *error)
{
    struct ledger_schema *s = &m->schema;
    for (uint32_t i = 0; i < s->deadline_cnt; i++) s->deadlines[i].fire = ledger_deadline_functions[i];
    pthread_mutex_lock(&lock);
    bool ok = bind_hooks(m);
    for (uint32_t i = 0; ok && i < s->record_cnt; i++) ok = bind_record(m, &s->records[i]);
    for (uint32_t i = 0; ok && i < s->event_cnt; i++)
        ok = bind_event(m, &s->events[i], &m->reducers[DSDN_LEDGER_EVENTS + i]);
    for (uint32_t i = 0; ok && i < s->table_cnt; i++) ok = bind_table(m, &s->tables[i]);
    for (uint32_t i = 0; ok && i < s->invariant_cnt; i++) ok = bind_invariant(m, &s->invariants[i]);
    pthread_mutex_unlock(&lock);
    if (ok) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_MEMORY,
                     "no room for rules %u of %s: this process has loaded too many different modules",
                     s->rules, s->name);
}

static void drop_reference(struct ledger_module *m)
{
    assert(m->references);
    if (--m->references) return;
    free(m->schema_bytes);
    free(m);
}

void ledger_slots_release(struct ledger_module *m)
{
    pthread_mutex_lock(&lock);
    for (uint32_t i = 0; i < m->slot_cnt; i++) {
        struct ledger_slot *slot = m->slots[i];
        if (!--slot->users) drop_reference(slot->owner);
    }
    drop_reference(m);
    pthread_mutex_unlock(&lock);
}
