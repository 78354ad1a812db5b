#include "products/ledger/service/change_selections.h"

#include "products/ledger/service/change_message.h"
#include "products/ledger/service/ledger.h"

#include <assert.h>

enum { SELECTIONS_MAX = 256 };

int change_selection_read(const struct ledger *l, const char *table, const struct selection_query *query,
                          struct selection *s, struct dsdn_error *error)
{
    if (!table) return dsdn_fail(error, DSDN_E_USAGE, "index, prefix, from and to need a table");
    const int rc = ledger_read_selection(l, table, query, s, error);
    if (rc || ledger_is_own_table(host_state(&l->seq.host), s->table->number)) return rc;
    return dsdn_fail(error, DSDN_E_USAGE, "the stream has only the tables that /schema lists");
}

static const char *text_of(const json_t *entry, const char *name)
{
    return json_string_value(json_object_get(entry, name));
}

static bool asks_for_whole(const json_t *entry)
{
    return json_is_object(entry) && !json_object_size(entry);
}

static int read_entry(const struct ledger *l, const json_t *entry, struct selection *s,
                      struct dsdn_error *error)
{
    const char *table = text_of(entry, "table");
    const struct selection_query query = {text_of(entry, "index"), text_of(entry, "prefix"),
                                          text_of(entry, "from"), text_of(entry, "to")};
    const int understood = !!table + !!query.index + !!query.prefix + !!query.from + !!query.to;
    if (!understood || json_object_size(entry) != (size_t)understood)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "it must be an object with strings for table, index, prefix, from and to");
    return change_selection_read(l, table, &query, s, error);
}

int change_selections_parse(struct change_selections *all, const struct ledger *l, const char *text,
                            struct dsdn_error *error)
{
    const int rc = dsdn_json_load(&all->entries, text, strlen(text), error);
    if (rc) all->entries.root = NULL;
    if (rc == DSDN_E_NO_MEMORY) return rc;
    const size_t cnt = json_array_size(all->entries.root);
    if (!cnt || cnt > SELECTIONS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "select must be a JSON array of 1 to %d objects",
                         SELECTIONS_MAX);
    for (size_t i = 0; i < cnt; i++) {
        const json_t *entry = json_array_get(all->entries.root, i);
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct selection s;
        if (asks_for_whole(entry))
            all->wants_whole = true;
        else if (read_entry(l, entry, &s, &why))
            return dsdn_fail(error, why.code, "selection %zu: %s", i, why.message);
    }
    return DSDN_OK;
}

void change_selections_free(struct change_selections *all)
{
    if (all->entries.root) dsdn_json_unload(&all->entries);
    *all = (struct change_selections){.parts_left = 0};
}

/* ---- a batch's message ---- */

static int put(struct dsdn_buffer *pieces, const char *literal)
{
    const struct dsdn_view piece = {(const uint8_t *)literal, strlen(literal)};
    return dsdn_buffer_add(pieces, (const uint8_t *)&piece, sizeof piece, NULL);
}

int change_selections_begin(struct change_selections *all, const struct change_file *file,
                            struct dsdn_buffer *pieces)
{
    int rc = change_message_unclosed(file, all->wants_whole, pieces, NULL);
    if (!rc) rc = put(pieces, ",\"selections\":[");
    if (!rc) all->parts_left = json_array_size(all->entries.root);
    return rc;
}

/* The selection is read again for each batch, since upgrades and rollbacks change the tables. */
static int put_changes(const struct ledger *l, const json_t *entry, const struct change_file *file,
                       struct dsdn_buffer *pieces)
{
    const size_t start = pieces->len;
    struct selection s;
    if (asks_for_whole(entry)) return put(pieces, "[]");
    int rc = read_entry(l, entry, &s, NULL);
    if (!rc) rc = change_message_selected(file, &s, pieces, NULL);
    if (!rc || rc == DSDN_E_NO_MEMORY) return rc;
    pieces->len = start;
    return put(pieces, "null");
}

int change_selections_continue(struct change_selections *all, const struct ledger *l,
                               const struct change_file *file, struct dsdn_buffer *pieces)
{
    const json_t *entries = all->entries.root;
    assert(all->parts_left);
    const int rc =
        put_changes(l, json_array_get(entries, json_array_size(entries) - all->parts_left--), file, pieces);
    return rc ? rc : put(pieces, all->parts_left ? "," : "]}\n\n");
}
