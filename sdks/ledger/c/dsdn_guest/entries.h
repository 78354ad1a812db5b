/* entries.h: dsdn_call, which passes each entry on to the catalogue's function for it. */
#ifndef DSDN_GUEST_ENTRIES_H
#define DSDN_GUEST_ENTRIES_H

#include "dsdn_guest/rows.h"
#include "dsdn_guest/schema.h"

/* Keeps a function from being inlined, so that a trap can name it. */
#define DSDN_NOT_INLINED(function) (*(__typeof__(function) volatile *)&(function))

static uint8_t dsdn_guest_long_input[5 << 20]; /* the largest genesis fits */

static dsdn_outcome dsdn_guest_reduce(struct dsdn_context *c, uint32_t number)
{
    switch (number) {
#define EVENT(type, version, id, title, family, author, author_doc, since, doc)                              \
    case type: {                                                                                             \
        struct DSDN_OWN(_ev_, id) e;                                                                         \
        if (!DSDN_OWN(_decode_, id)(c->payload, c->payload + c->payload_len, c->event_version, &e)) break;   \
        return DSDN_OWN(_reduce_, id)(c, &e);                                                                \
    }
#include "log/each_event.h"
    }
    __builtin_unreachable(); /* the host passes only canonical events of the schema */
}

static uint32_t dsdn_guest_fire(struct dsdn_context *c, uint32_t kind)
{
    for (const struct dsdn_deadline_kind *d = dsdn_guest_catalogue.deadlines; d && d->name; d++)
        if (d->kind == kind) DSDN_NOT_INLINED(d->fire)(c, c->payload);
    return 0;
}

static const struct dsdn_ev_genesis_declared *dsdn_guest_genesis(const struct dsdn_context *c)
{
    static struct dsdn_ev_genesis_declared genesis;
    return dsdn_decode_genesis_declared(c->payload, c->payload + c->payload_len, 1, &genesis) ? &genesis
                                                                                              : NULL;
}

static uint32_t dsdn_guest_check(const struct dsdn_context *c, const struct dsdn_invariant *invariant)
{
    char detail[256] = "";
    const bool holds =
        DSDN_NOT_INLINED(invariant->holds)(c->state, dsdn_guest_genesis(c), detail, sizeof detail);
    dsdn_host_output(detail, strlen(detail));
    return !holds;
}

static uint32_t dsdn_guest_found(struct dsdn_context *c)
{
    static struct dsdn_error error;
    const int rc = DSDN_NOT_INLINED(dsdn_guest_catalogue.genesis)(c, dsdn_guest_genesis(c), &error);
    dsdn_host_output(error.message, strlen(error.message));
    return rc != 0;
}

/* `migration` is NULL for the genesis. */
static uint32_t dsdn_guest_room(const struct dsdn_context *c, const struct dsdn_migration *migration)
{
    static uint32_t rows[dsdn_sys_TABLE_deadline + 1];
    if (migration && migration->rows) migration->rows(c->state, rows);
    if (!migration && dsdn_guest_catalogue.genesis_rows)
        dsdn_guest_catalogue.genesis_rows(dsdn_guest_genesis(c), rows);
    dsdn_host_output(&rows[dsdn_sys_TABLE_deadline], sizeof *rows);
    return dsdn_host_output(rows, DSDN_GUEST_TABLES * sizeof *rows);
}

/* The tests of the catalogue's members let the compiler drop what it does not have. */
static uint32_t dsdn_guest_enter(struct dsdn_context *c, enum dsdn_entry entry, uint32_t number)
{
    const struct dsdn_catalogue_for_webassembly *own = &dsdn_guest_catalogue;
    switch (entry) {
    case DSDN_ENTRY_EVENT: return dsdn_guest_reduce(c, number);
    case DSDN_ENTRY_DEADLINE: return dsdn_guest_fire(c, number);
    case DSDN_ENTRY_ADMITS: return own->admits ? own->admits(c->state, c->payload) : DSDN_OUTCOME_OK;
    case DSDN_ENTRY_INVARIANT: return own->invariants && dsdn_guest_check(c, &own->invariants[number]);
    case DSDN_ENTRY_GENESIS_ROOM: return own->genesis && dsdn_guest_room(c, NULL);
    case DSDN_ENTRY_GENESIS: return own->genesis && dsdn_guest_found(c);
    case DSDN_ENTRY_MIGRATION_ROOM: return own->migrations && dsdn_guest_room(c, &own->migrations[number]);
    default:
        if (own->migrations) DSDN_NOT_INLINED(own->migrations[number].run)(c);
        return 0;
    }
}

/* Unless the module calls this, the linker wraps each call in the start and the end of a C program. */
void __wasm_call_ctors(void);

__attribute__((export_name("dsdn_call"))) uint32_t dsdn_call(enum dsdn_entry entry, uint32_t number,
                                                             uint32_t input_len);
uint32_t dsdn_call(enum dsdn_entry entry, uint32_t number, uint32_t input_len)
{
    __wasm_call_ctors();
    if (entry == DSDN_ENTRY_SCHEMA) {
        dsdn_guest_describe(&dsdn_guest_catalogue);
        return 0;
    }
    struct dsdn_state *s = &dsdn_guest.state;
    struct dsdn_context c;
    uint8_t short_input[512], *input = input_len <= sizeof short_input ? short_input : dsdn_guest_long_input;
    dsdn_host_context(&c);
    dsdn_host_input(input);
    c.version = s->head.version = DSDN_RULES(c.dsdn_rules);
    for (uint32_t i = 0; i != DSDN_GUEST_TABLES; i++)
        s->tables[i].row_end = s->tables[i].live_cnt = c.dsdn_row_cnts[i];
    c.state = s;
    c.author = c.dsdn_author;
    c.genesis = c.dsdn_genesis;
    c.payload = input;
    c.payload_len = input_len;
    dsdn_guest.spare = dsdn_guest.last = dsdn_guest.copies;
    const uint32_t result = dsdn_guest_enter(&c, entry, number);
    dsdn_guest_write_all_back(); /* also after a rejection: the native past of a ledger had no undo */
    return result;
}

#endif
