/* schema.h: writes the schema of a catalogue's declarations.  The host checks it. */
#ifndef DSDN_GUEST_SCHEMA_H
#define DSDN_GUEST_SCHEMA_H

#include "dsdn_guest/tables.h"

#include <stdarg.h>

/* A line's tag, then a letter for each number (n) and text (t). */
#define DSDN_LINE_LEDGER    1, "nnt"
#define DSDN_LINE_TABLE     2, "nnnttt"
#define DSDN_LINE_COLUMN    3, "nnntt"
#define DSDN_LINE_INDEX     4, "nnnnt"
#define DSDN_LINE_RECORD    5, "tt"
#define DSDN_LINE_EVENT     6, "nnnnttttt"
#define DSDN_LINE_FIELD     7, "nnnntt"
#define DSDN_LINE_VERSION   8, "nn"
#define DSDN_LINE_INSERTS   9, "nnnt"
#define DSDN_LINE_SIGNED_BY 10, "tt"
#define DSDN_LINE_TOUCH     11, "ntt"
#define DSDN_LINE_DEADLINE  12, "ntt"
#define DSDN_LINE_CODE      13, "ntt"
#define DSDN_LINE_INVARIANT 14, "tt"
#define DSDN_LINE_MIGRATION 15, "n"
#define DSDN_LINE_HOOK      16, "n"
#define DSDN_LINE_BOOKS     17, "nnt"
#define DSDN_LINE_BALANCE   18, "tt"
#define DSDN_LINE_STRICT    19, "n"

static void dsdn_guest_line(uint8_t tag, const char *letters, ...)
{
    va_list parts;
    va_start(parts, letters);
    dsdn_host_output(&tag, 1);
    for (; *letters == 'n'; letters++) {
        const uint32_t number = va_arg(parts, uint32_t);
        dsdn_host_output(&number, sizeof number);
    }
    for (; *letters; letters++) {
        const char *text = va_arg(parts, const char *);
        if (!text) dsdn_guest_abort("each code, deadline and invariant needs a .doc, and the books a .unit");
        dsdn_host_output(text, strlen(text) + 1);
    }
    va_end(parts);
}

static uint32_t dsdn_guest_rules(uint64_t version)
{
    if (version != DSDN_RULES(DSDN_RULES_NUMBER(version)))
        dsdn_guest_abort("the catalogue's .version, and every other, must be DSDN_RULES(N)");
    return DSDN_RULES_NUMBER(version);
}

static inline void dsdn_guest_describe_index(const char *name, const uint32_t *columns, size_t size)
{
    const uint32_t cnt = size / sizeof *columns;
    dsdn_guest_line(DSDN_LINE_INDEX, cnt, columns[0], cnt > 1 ? columns[1] : 0, cnt > 2 ? columns[2] : 0,
                    name);
}

static void dsdn_guest_describe_tables(void)
{
#define DSDN_COLUMN_LINE(kind, name, size, place, doc)                                                       \
    dsdn_guest_line(DSDN_LINE_COLUMN, DSDN_COLUMN_##kind, DSDN_COLUMN_SIZED(kind) ? (uint32_t)(size) : 0,    \
                    place, name, doc);
#define TABLE(id, name, role, role_id, doc)                                                                  \
    dsdn_guest_line(DSDN_LINE_TABLE, (uint32_t)(id), (uint32_t)(role_id), DSDN_OWN(_ROWS_MOST_, name),       \
                    #name, #role, doc);
#define KEY(kind, name, size, doc)       DSDN_COLUMN_LINE(kind, #name, size, 0, doc)
#define COL(kind, name, size, doc)       DSDN_COLUMN_LINE(kind, #name, size, 1, doc)
#define COL_ADDED(kind, name, size, doc) DSDN_COLUMN_LINE(kind, #name, size, 2, doc)
#define INDEX(name, ...)                                                                                     \
    dsdn_guest_describe_index(#name, (const uint32_t[])__VA_ARGS__, sizeof((uint32_t[])__VA_ARGS__));
#include "statemachine/each_table.h"
}

/* The rows of an INSERTS line are evaluated for lists of 0, 1 and many items. */
enum { DSDN_GUEST_MANY = 1000 };
struct dsdn_guest_each {
    const char *list;
    uint32_t items;
};

static inline uint32_t dsdn_guest_items(struct dsdn_guest_each *each, const char *list)
{
    if (*each->list && strcmp(each->list, list) != 0)
        dsdn_guest_abort("each list needs an INSERTS line of its own");
    each->list = list;
    return each->items;
}

static inline void dsdn_guest_describe_inserts(uint32_t table, uint32_t none, uint32_t one, uint32_t many,
                                               const char *list)
{
    if (many != none + DSDN_GUEST_MANY * (one - none))
        dsdn_guest_abort("the rows of an INSERTS line must be A + B * EACH(list)");
    dsdn_guest_line(DSDN_LINE_INSERTS, table == dsdn_sys_TABLE_deadline ? UINT32_MAX : table, none,
                    one - none, list);
}

enum {
#define RECORD(name, doc) DSDN_GUEST_RECORD_##name,
#include "log/each_event.h"
    DSDN_GUEST_RECORDS
};

/* The lines of an event that can name its fields.  In a list they may come before those, but not in a schema.
 */
/* clang-format off */
#define EVENT(type, version, id, title, family, author, author_doc, since, doc) static void dsdn_guest_uses_of_##id(void) {
#define EACH(list)            dsdn_guest_items(&dsdn_each, #list)
#define DSDN_WITH(cnt, rows)  (dsdn_each.items = (cnt), (uint32_t)(rows))
#define INSERTS(table, rows) \
    { \
        struct dsdn_guest_each dsdn_each = {"", 0}; \
        const uint32_t dsdn_none = DSDN_WITH(0, rows), dsdn_one = DSDN_WITH(1, rows), dsdn_many = DSDN_WITH(DSDN_GUEST_MANY, rows); \
        dsdn_guest_describe_inserts(DSDN_OWN(_TABLE_, table), dsdn_none, dsdn_one, dsdn_many, dsdn_each.list); \
    }
#define SIGNED_BY(field, signer)    dsdn_guest_line(DSDN_LINE_SIGNED_BY, #field, #signer);
#define TOUCH(table, field)         dsdn_guest_line(DSDN_LINE_TOUCH, DSDN_OWN(_TABLE_, table), #field, "");
#define TOUCH2(table, field, other) dsdn_guest_line(DSDN_LINE_TOUCH, DSDN_OWN(_TABLE_, table), #field, #other);
#define END_EVENT(id)               }
/* clang-format on */
#include "log/each_event.h"

static void dsdn_guest_describe_events(void)
{
#define RECORD(name, doc) dsdn_guest_line(DSDN_LINE_RECORD, #name, doc);
#define EVENT(type, version, id, title, family, author, author_doc, since, doc)                              \
    dsdn_guest_line(DSDN_LINE_EVENT, (uint32_t)(type), (uint32_t)(version), author, dsdn_guest_rules(since), \
                    #title, #id, #family, author_doc, doc);
#define FIELD_SINCE(since, kind, name, max, doc)                                                             \
    dsdn_guest_line(DSDN_LINE_FIELD, DSDN_K_##kind, (uint32_t)(max), (uint32_t)(since), 0, #name, doc);
#define FIELD(kind, name, max, doc) FIELD_SINCE(1, kind, name, max, doc)
#define LIST(record, name, max, doc)                                                                         \
    dsdn_guest_line(DSDN_LINE_FIELD, DSDN_K_list, (uint32_t)(max), 1, DSDN_GUEST_RECORD_##record, #name, doc);
#define VERSION_SINCE(version, since)                                                                        \
    dsdn_guest_line(DSDN_LINE_VERSION, (uint32_t)(version), dsdn_guest_rules(since));
#define END_EVENT(id) dsdn_guest_uses_of_##id();
#include "log/each_event.h"
}

static void dsdn_guest_describe_functions(const struct dsdn_catalogue_for_webassembly *c)
{
    for (const struct dsdn_deadline_kind *d = c->deadlines; d && d->name; d++) {
        if (!d->fire) dsdn_guest_abort("each deadline needs a .fire");
        dsdn_guest_line(DSDN_LINE_DEADLINE, d->kind, d->name, d->doc);
        for (const struct dsdn_insert *insert = d->insert; insert < d->insert + 2; insert++)
            if (insert->rows)
                dsdn_guest_describe_inserts(insert->table, insert->rows, insert->rows, insert->rows, "");
    }
    for (const struct dsdn_invariant *i = c->invariants; i && i->name; i++) {
        if (!i->holds) dsdn_guest_abort("each invariant needs a .holds");
        dsdn_guest_line(DSDN_LINE_INVARIANT, i->name, i->doc);
    }
    for (const struct dsdn_migration *m = c->migrations; m && m->to; m++) {
        if (!m->run) dsdn_guest_abort("each migration needs a .run");
        dsdn_guest_line(DSDN_LINE_MIGRATION, dsdn_guest_rules(m->to));
    }
    if (c->admits) dsdn_guest_line(DSDN_LINE_HOOK, DSDN_ENTRY_ADMITS);
    if (c->genesis) dsdn_guest_line(DSDN_LINE_HOOK, DSDN_ENTRY_GENESIS);
}

__attribute__((noinline)) static void dsdn_guest_describe(const struct dsdn_catalogue_for_webassembly *c)
{
    const struct dsdn_bookkeeping *books = c->bookkeeping;
    dsdn_guest_line(DSDN_LINE_LEDGER, 1, dsdn_guest_rules(c->version), DSDN_STRING(DSDN_CATALOGUE));
    if (c->strict_since) dsdn_guest_line(DSDN_LINE_STRICT, dsdn_guest_rules(c->strict_since));
    dsdn_guest_describe_tables();
    dsdn_guest_describe_events();
    dsdn_guest_describe_functions(c);
    for (const struct dsdn_code_name *code = c->codes; code && code->name; code++)
        dsdn_guest_line(DSDN_LINE_CODE, code->code, code->name, code->doc);
    if (!books) return;
    dsdn_guest_line(DSDN_LINE_BOOKS, books->decimals, books->since ? dsdn_guest_rules(books->since) : 0,
                    books->unit);
    for (const struct dsdn_balance *b = books->balances; b && b->table; b++)
        dsdn_guest_line(DSDN_LINE_BALANCE, b->table, b->column);
}

#endif
