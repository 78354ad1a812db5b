/* schema_tables.c: the lines of tables and books.  Rows get the layout of the structs of declare_tables.h. */
#include "products/ledger/module/lines.h"
#include "products/ledger/module/rows.h"

#include "statemachine/rules.h"

#include <stdio.h>
#include <strings.h>

enum { FIRST_ID = 0x0100, ROW_MAX = 3584, ROW_SIZE_LEAST = 4 };
enum place { KEY, VALUE, ADDED };

_Static_assert(ROW_MAX + 8 * LEDGER_COLUMNS_MAX <= DSDN_VALUE_MAX, "a row fits with its padding");
_Static_assert(DSDN_COLUMN_height == 11 && DSDN_COLUMN_bytes == 15, "the interface has these numbers");

static bool tables_differ(struct ledger_line *l, const struct dsdn_table_desc *t,
                          const struct dsdn_table_desc *other)
{
    if (t->id == other->id) return ledger_refuse(l, "%s has the same id", other->name);
    if (t->role == other->role ? strcmp(t->role_name, other->role_name) != 0
                               : strcasecmp(t->role_name, other->role_name) == 0)
        return ledger_refuse(l, "its role and role id must both be those of %s, or both differ", other->name);
    return ledger_names_differ(l, t->name, other->name);
}

bool ledger_read_table(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    const struct dsdn_table_desc *built_in[DSDN_STATE_TABLES_MAX];
    if (!ledger_not_reserved(l, l->texts[0]) ||
        !ledger_has_room(l, "tables", s->table_cnt, LEDGER_TABLES_MAX) ||
        !ledger_in_range(l, "the id", l->numbers[0], FIRST_ID, UINT16_MAX) ||
        !ledger_in_range(l, "the role id", l->numbers[1], 1, UINT16_MAX))
        return false;
    struct ledger_table *t = &s->tables[s->table_cnt++];
    t->desc = (struct dsdn_table_desc){.id = (uint16_t)l->numbers[0],
                                       .role = (uint16_t)l->numbers[1],
                                       .most = l->numbers[2],
                                       .name = l->texts[0],
                                       .role_name = l->texts[1],
                                       .doc = l->texts[2]};
    l->owner = (struct ledger_owner){.table = t};
    for (uint32_t i = dsdn_catalogue_tables(&dsdn_ledger_catalogue, built_in); i--;)
        if (!tables_differ(l, &t->desc, built_in[i])) return false;
    for (const struct ledger_table *other = s->tables; other < t; other++)
        if (!tables_differ(l, &t->desc, &other->desc)) return false;
    return true;
}

static enum place place_of(const struct dsdn_column *c)
{
    if (c->key) return KEY;
    return c->added ? ADDED : VALUE;
}

static uint32_t aligned_for(const struct dsdn_column *c, uint32_t offset)
{
    const uint32_t width = ledger_column_width(c);
    if (c->key || ledger_column_counted(c) || width > sizeof(uint64_t)) return offset;
    return (offset + width - 1) & ~(width - 1);
}

static void add_to_runs(struct ledger_table *t, const struct dsdn_column *c)
{
    const bool counted = ledger_column_counted(c);
    const uint16_t start = counted ? c->count_offset : c->offset;
    struct ledger_run *run = t->run_cnt ? &t->runs[t->run_cnt - 1] : NULL;
    if (!run || run->row_at + run->len != start) {
        run = &t->runs[t->run_cnt++];
        *run = (struct ledger_run){.row_at = start, .guest_at = (uint16_t)t->guest_len};
    }
    run->len = (uint16_t)(run->len + (counted ? 1 : ledger_column_width(c)));
    run->text = counted ? c : NULL;
}

static void lay_out(struct ledger_table *t, struct dsdn_column *c)
{
    const uint32_t width = ledger_column_width(c), len = width + ledger_column_counted(c);
    if (ledger_column_counted(c)) c->count_offset = (uint16_t)t->desc.row_size++;
    c->offset = (uint16_t)aligned_for(c, t->desc.row_size);
    t->desc.row_size = c->offset + width;
    add_to_runs(t, c);
    t->guest_offsets[c - t->columns] = (uint16_t)t->guest_len;
    t->guest_len += len;
    if (c->key) {
        c->max = (uint16_t)width;
        t->desc.key_len += width;
    } else {
        t->desc.value_max += len;
    }
}

bool ledger_read_column(struct ledger_line *l)
{
    struct ledger_table *t = l->owner.table;
    const uint32_t kind = l->numbers[0], size = l->numbers[1], place = l->numbers[2];
    const char *name = l->texts[0];
    const bool sized = kind == DSDN_COLUMN_str || kind == DSDN_COLUMN_bytes;
    if (!ledger_has_room(l, "columns", t->column_cnt, LEDGER_COLUMNS_MAX)) return false;
    if (kind > DSDN_COLUMN_height && !sized)
        return ledger_refuse(l, "the column %s has the unknown kind %u", name, kind);
    if (sized ? !size || size > UINT8_MAX : size != 0)
        return ledger_refuse(l, "the column %s needs a size of %s, not %u", name, sized ? "1 to 255" : "0",
                             size);
    if (place > ADDED || (t->column_cnt && place < place_of(&t->columns[t->column_cnt - 1])))
        return ledger_refuse(l, "the column %s is out of order: keys come first, and added columns last",
                             name);
    for (const struct dsdn_column *other = t->columns; other->name; other++)
        if (!ledger_names_differ(l, name, other->name)) return false;
    struct dsdn_column *c = &t->columns[t->column_cnt++];
    *c = (struct dsdn_column)
    {
        .name = name, .kind = (enum dsdn_column_kind)kind, .key = place == KEY
        , .max = (uint16_t)size, .doc = l->texts[1], .added = place == ADDED
    };
    lay_out(t, c);
    return true;
}

bool ledger_read_index(struct ledger_line *l)
{
    struct ledger_table *t = l->owner.table;
    struct dsdn_index_desc index = {.name = l->texts[0], .column_cnt = (uint8_t)l->numbers[0]};
    if (!ledger_has_room(l, "indexes", t->index_cnt, DSDN_INDEX_MAX) ||
        !ledger_in_range(l, "the number of an index's columns", l->numbers[0], 1, sizeof index.columns))
        return false;
    for (uint32_t i = 0; i < sizeof index.columns; i++) {
        if (!ledger_in_range(l, "a column of an index", l->numbers[1 + i], 0,
                             i < index.column_cnt ? LEDGER_COLUMNS_MAX - 1 : 0))
            return false;
        index.columns[i] = (uint8_t)l->numbers[1 + i];
    }
    for (const struct dsdn_index_desc *other = t->desc.indexes; other->name; other++)
        if (!ledger_names_differ(l, index.name, other->name)) return false;
    t->desc.indexes[t->index_cnt++] = index;
    return true;
}

static bool measure_index(struct ledger_line *l, const struct dsdn_index_desc *index,
                          struct ledger_index *out)
{
    const struct ledger_table *t = l->owner.table;
    uint32_t len = t->desc.key_len;
    bool leads = true;
    for (uint32_t i = 0; i < index->column_cnt; i++) {
        if (!ledger_in_range(l, "a column of an index", index->columns[i], 0, t->column_cnt - 1))
            return false;
        len += ledger_column_width(&t->columns[index->columns[i]]);
        leads = leads && index->columns[i] == i && t->columns[i].key;
    }
    const enum dsdn_column_kind first = t->columns[index->columns[0]].kind;
    out->position_len = leads ? t->desc.key_len : len;
    out->folded = out->position_len >= LEDGER_FOLDED_LEN &&
                  (first == DSDN_COLUMN_id || first == DSDN_COLUMN_hash || first == DSDN_COLUMN_addr);
    return ledger_in_range(l, "the length of an index with the key", len, 1, LEDGER_POSITION_MAX);
}

bool ledger_end_table(struct ledger_line *l)
{
    struct ledger_table *t = l->owner.table;
    if (!ledger_in_range(l, "the length of the key", t->desc.key_len, 1, DSDN_KEY_MAX) ||
        !ledger_in_range(l, "the length of a row", t->guest_len, 1, ROW_MAX))
        return false;
    if (t->desc.row_size < ROW_SIZE_LEAST) t->desc.row_size = ROW_SIZE_LEAST;
    for (const struct dsdn_column *c = t->columns; c->name; c++)
        t->desc.row_size = aligned_for(c, t->desc.row_size);
    for (uint32_t i = 0; i < t->index_cnt; i++)
        if (!measure_index(l, &t->desc.indexes[i], &t->indexes[i])) return false;
    return true;
}

bool ledger_read_books(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    const uint32_t decimals = l->numbers[0], since = l->numbers[1];
    if (s->books.unit) return ledger_refuse(l, "the books are declared twice");
    s->books = (struct dsdn_bookkeeping){.unit = l->texts[0],
                                         .decimals = (uint8_t)decimals,
                                         .balances = s->balances,
                                         .since = since ? DSDN_RULES(since) : 0};
    return ledger_in_range(l, "the number of decimals", decimals, 0, DSDN_DECIMALS_MAX) &&
           ledger_in_range(l, "the number of their first rules", since, 0, s->rules);
}

/* dsdn_bookkeeping_validate checks the column. */
bool ledger_read_balance(struct ledger_line *l)
{
    struct ledger_schema *s = l->schema;
    if (!ledger_has_room(l, "balances", s->balance_cnt, DSDN_BALANCES_MAX)) return false;
    for (const struct ledger_table *t = s->tables; t < s->tables + s->table_cnt; t++) {
        if (strcmp(t->desc.name, l->texts[0]) != 0) continue;
        char *name = s->balance_names[s->balance_cnt];
        (void)snprintf(name, sizeof *s->balance_names, "%s.%s", l->texts[0], l->texts[1]);
        s->balance_key_lens[s->balance_cnt] = t->desc.key_len;
        s->balances[s->balance_cnt++] = (struct dsdn_balance){l->texts[0], l->texts[1], {name, name, false}};
        return true;
    }
    return ledger_refuse(l, "there is no table %s", l->texts[0]);
}
