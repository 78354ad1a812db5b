/* ledger_schema.c: GET /schema, all that a client needs to encode events and read rows under the rules in
 * force. */
#include "products/ledger/service/ledger.h"

#include "log/choice_text.h"
#include "log/kind.h"
#include "statemachine/approvers.h"
#include "statemachine/references.h"
#include "statemachine/rules.h"
#include "statemachine/undo.h"
#include "views/column_kinds.h"

static const char *const form_names[] = {
    [DSDN_FORM_NUMBER] = "integer", [DSDN_FORM_DECIMAL] = "integer", [DSDN_FORM_HEX] = "hex",
    [DSDN_FORM_AMOUNT] = "amount",  [DSDN_FORM_TEXT] = "text",       [DSDN_FORM_BYTES] = "bytes",
    [DSDN_FORM_HASHES] = "hashes",  [DSDN_FORM_RECORDS] = "records"};

static const struct dsdn_catalogue *catalogue_of(const struct ledger *l)
{
    return dsdn_engine_catalogue(dsdn_follow_engine(l->seq.follow));
}

const struct dsdn_event_desc *ledger_builtin(const struct ledger *l, const struct dsdn_state *s,
                                             uint16_t type)
{
    const struct dsdn_catalogue *catalogue = catalogue_of(l);
    const int event = dsdn_event_find(catalogue->events, type);
    return event >= 0 && dsdn_rules_recorded(catalogue, s) ? &catalogue->events->events[event] : NULL;
}

bool ledger_is_own_table(const struct dsdn_state *s, uint32_t table)
{
    return strcmp(s->tables[table].desc->role_name, "system") != 0;
}

void ledger_write_rules(struct dsdn_text *t, const struct dsdn_state *s)
{
    dsdn_text_member_u64(t, "rules", DSDN_RULES_NUMBER(dsdn_head(s)->version));
}

static void open_list(struct dsdn_text *t, const char *key)
{
    dsdn_text_key(t, key);
    dsdn_text_open(t, '[');
}

static void open_item(struct dsdn_text *t, const char *name, const char *doc)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", name);
    dsdn_text_member_string(t, "doc", doc ? doc : "");
}

static void write_flag(struct dsdn_text *t, const char *key, bool value)
{
    dsdn_text_key(t, key);
    dsdn_text_bool(t, value);
}

/* Nothing, unless the description declares an enumeration.  A number that JavaScript would round is a string.
 */
static void write_values(struct dsdn_text *t, const char *doc)
{
    char names[DSDN_CHOICE_LIST_MAX];
    struct dsdn_choices all = dsdn_choices_of(doc);
    struct dsdn_view name;
    if (!dsdn_choice_list(doc, names)) return;
    open_list(t, "values");
    for (uint64_t number; dsdn_choices_next(&all, &number, &name);) {
        dsdn_text_open(t, '{');
        dsdn_text_key(t, "name");
        dsdn_text_bytes(t, name.bytes, name.len);
        dsdn_text_key(t, "value");
        if (number >> 53)
            dsdn_text_decimal(t, number, false);
        else
            dsdn_text_u64(t, number);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static bool is_number(enum dsdn_column_kind kind)
{
    return kind == DSDN_COLUMN_u8 || kind == DSDN_COLUMN_u16 || kind == DSDN_COLUMN_u32 ||
           kind == DSDN_COLUMN_u64 || kind == DSDN_COLUMN_i64 || kind == DSDN_COLUMN_time ||
           kind == DSDN_COLUMN_height;
}

static void write_fields(struct dsdn_text *t, const struct dsdn_field *fields, uint8_t version)
{
    open_list(t, "fields");
    for (const struct dsdn_field *f = fields; f->name; f++) {
        const struct dsdn_kind_info *kind = &dsdn_kinds[f->kind];
        if (f->since > version) continue;
        open_item(t, f->name, f->doc);
        dsdn_text_member_string(t, "kind", kind->name);
        dsdn_text_member_string(t, "form", form_names[kind->form]);
        dsdn_text_member_u64(t, "width", kind->width);
        if (f->since > 1) dsdn_text_member_u64(t, "since", f->since);
        write_flag(t, "signed", kind->is_signed);
        write_flag(t, "optional", kind->optional);
        if (kind->form == DSDN_FORM_NUMBER) dsdn_text_member_u64(t, "max", dsdn_field_max(f));
        if (!kind->width && kind->form != DSDN_FORM_AMOUNT) dsdn_text_member_u64(t, "max", f->max);
        if (kind->form == DSDN_FORM_NUMBER || kind->form == DSDN_FORM_DECIMAL) write_values(t, f->doc);
        if (kind->form == DSDN_FORM_RECORDS) write_fields(t, dsdn_record_fields(f->record), UINT8_MAX);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void write_event(struct dsdn_text *t, const struct dsdn_event_desc *e, uint64_t protocol)
{
    const uint8_t version = dsdn_event_newest(e, protocol);
    open_item(t, e->name, e->doc);
    dsdn_text_member_u64(t, "type", e->type);
    dsdn_text_member_u64(t, "version", version);
    write_fields(t, dsdn_event_fields(e), version);
    dsdn_text_close(t, '}');
}

static void write_marker(struct dsdn_text *t, const char *name, const struct dsdn_event_desc *marker,
                         uint64_t protocol)
{
    dsdn_text_key(t, name);
    if (marker)
        write_event(t, marker, protocol);
    else
        dsdn_text_null(t);
}

static void write_events(struct dsdn_text *t, const struct ledger *l, const struct dsdn_state *s)
{
    const struct dsdn_event_table *table = catalogue_of(l)->events;
    const uint64_t protocol = dsdn_head(s)->version;
    open_list(t, "events");
    for (const struct dsdn_event_desc *e = table->events; e < table->events + table->event_cnt; e++) {
        const bool is_signed = e->author == DSDN_AUTHOR_SIGNED || e->author == DSDN_AUTHOR_EITHER;
        const bool is_marker = e->type == DSDN_TYPE_ATOMIC || e->type == DSDN_TYPE_REFERENCE;
        if (is_signed && e->since <= protocol && !is_marker && !dsdn_is_approver_event(e->type))
            write_event(t, e, protocol);
    }
    dsdn_text_close(t, ']');
    write_marker(t, "atomic", ledger_builtin(l, s, DSDN_TYPE_ATOMIC), protocol);
    write_marker(t, "reference",
                 dsdn_references_remembered(s) ? ledger_builtin(l, s, DSDN_TYPE_REFERENCE) : nullptr,
                 protocol);
}

static void write_indexes(struct dsdn_text *t, const struct dsdn_table_desc *table)
{
    open_list(t, "indexes");
    for (uint32_t order = 0; order < ORDER_BY_KEY; order++) {
        const struct dsdn_index_desc *index = &table->indexes[order];
        if (!order_exists(table, order)) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "name", index->name);
        open_list(t, "columns");
        for (uint32_t i = 0; i < index->column_cnt; i++)
            dsdn_text_string(t, dsdn_table_columns(table)[index->columns[i]].name);
        dsdn_text_close(t, ']');
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void write_table(struct dsdn_text *t, const struct dsdn_table_desc *table)
{
    open_item(t, table->name, table->doc);
    dsdn_text_member_u64(t, "id", table->id);
    dsdn_text_member_u64(t, "role", table->role);
    open_list(t, "columns");
    for (const struct dsdn_column *column = dsdn_table_columns(table); column->name; column++) {
        open_item(t, column->name, column->doc);
        dsdn_text_member_string(t, "kind", column_kind_name(column->kind));
        dsdn_text_member_u64(t, "max", column->max);
        write_flag(t, "key", column->key);
        write_flag(t, "added", column->added);
        if (is_number(column->kind)) write_values(t, column->doc);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
    write_indexes(t, table);
    dsdn_text_close(t, '}');
}

static void write_codes(struct dsdn_text *t, const struct dsdn_catalogue *catalogue)
{
    open_list(t, "codes");
    for (const struct dsdn_code_name *code = NULL; (code = dsdn_code_next(catalogue, code));) {
        open_item(t, code->name, code->doc);
        dsdn_text_member_u64(t, "code", code->code);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

void ledger_serve_schema(void *self, struct dsdn_request *r)
{
    const struct ledger *l = self;
    const struct dsdn_state *s = host_state(&l->seq.host);
    struct dsdn_text t;
    if (!ledger_has_its_rules(l, r)) return;
    ledger_begin_answer(&t);
    ledger_write_stamp(l, &t);
    dsdn_text_member_string(&t, "catalogue", catalogue_of(l)->name);
    ledger_write_rules(&t, s);
    write_events(&t, l, s);
    open_list(&t, "tables");
    for (uint32_t i = 0; i < s->table_cnt; i++)
        if (ledger_is_own_table(s, i)) write_table(&t, s->tables[i].desc);
    dsdn_text_close(&t, ']');
    write_codes(&t, catalogue_of(l));
    ledger_end_answer(r, &t);
}
