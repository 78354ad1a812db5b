#include "products/ledger/service/change_message.h"

#include "products/ledger/service/change_index.h"
#include "products/ledger/service/ledger.h"
#include "statemachine/undo.h"
#include "views/event.h"

#include <stdlib.h>

/* ---- the whole message ---- */

static void write_failed_deadline(struct dsdn_text *t, const struct dsdn_catalogue *catalogue,
                                  const struct dsdn_rule_fault *fault)
{
    const struct dsdn_deadline_kind *kind = catalogue->deadlines;
    struct dsdn_sys_row_deadline row;
    char message[DSDN_RULE_FAULT_TEXT];
    memcpy(&row, fault->deadline, sizeof fault->deadline);
    while (kind && kind->name && kind->kind != fault->number) kind++;
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "name", kind && kind->name ? kind->name : "");
    dsdn_text_member_u64(t, "kind", fault->number);
    dsdn_text_member_u64(t, "clock", *row.clock);
    dsdn_text_member_decimal(t, "due", dsdn_load64_be(row.due));
    dsdn_text_member_hex(t, "subject", row.subject, sizeof row.subject);
    dsdn_text_member_string(t, "code", dsdn_code_name(catalogue, (uint16_t)fault->code));
    dsdn_text_member_string(t, "message", dsdn_rule_fault_text(fault, message));
    dsdn_text_key(t, "kept");
    dsdn_text_bool(t, fault->kept);
    dsdn_text_close(t, '}');
}

static void write_failed_deadlines(struct dsdn_text *t, const struct dsdn_engine *e)
{
    uint32_t cnt;
    const struct dsdn_rule_fault *faults = dsdn_rule_faults(dsdn_engine_state(e), &cnt);
    dsdn_text_key(t, "failed_deadlines");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < cnt; i++)
        if (faults[i].step == DSDN_STEP_DEADLINE)
            write_failed_deadline(t, dsdn_engine_catalogue(e), &faults[i]);
    dsdn_text_close(t, ']');
}

static int write_transaction(struct dsdn_text *t, const struct dsdn_state *s,
                             const struct dsdn_prepared *batch, const struct dsdn_prepared_bundle *b,
                             struct dsdn_error *error)
{
    uint8_t id[32];
    int rc = DSDN_OK;
    dsdn_bundle_message(batch->batch.header.genesis, &b->bundle, id);
    for (uint32_t op = b->first_op; !rc && op < b->first_op + b->op_cnt; op++) {
        struct shown event;
        event_show(&event, batch->catalogue, batch, op, dsdn_head(s)->event_count - batch->op_cnt);
        dsdn_text_open(t, '{');
        dsdn_text_member_hex(t, "transaction", id, sizeof id);
        rc = event_json(t, &event, error);
        dsdn_text_close(t, '}');
    }
    return rc;
}

/* False: the row is as it was. */
static bool write_change(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_old_value *old,
                         struct indexed_change *c)
{
    const struct dsdn_table *table = &s->tables[old->table];
    const uint32_t row = row_find(s, old->table, old->key);
    uint8_t value_hash[32] = {0};
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, old->table, row, value_hash);
    if (dsdn_equal32(value_hash, old->value_hash)) return false;
    dsdn_text_open(t, '{');
    *c = (struct indexed_change){.table = old->table, .at = (uint32_t)t->len - 1};
    row_write_entry(t, s, old->table, old->key);
    dsdn_text_close(t, '}');
    c->len = (uint32_t)t->len - c->at;
    if (old->row_len) c->before = (struct dsdn_view){s->old_rows + old->row_at, old->row_len};
    if (row != DSDN_NO_ROW) c->after = dsdn_row_at(table, row, table->row_size);
    return true;
}

static int write_changes(struct dsdn_text *t, struct dsdn_buffer *index, const struct dsdn_engine *e,
                         struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_old_value *touched = NULL;
    uint32_t touched_cnt = 0, cnt = 0;
    int rc = dsdn_engine_changes(e, &touched, &touched_cnt, error);
    if (rc) return rc;
    struct indexed_change *changes = calloc((size_t)touched_cnt + 1, sizeof *changes);
    if (!changes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    dsdn_text_key(t, "changes");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; i < touched_cnt; i++)
        if (ledger_is_own_table(s, touched[i].table)) cnt += write_change(t, s, &touched[i], &changes[cnt]);
    dsdn_text_close(t, ']');
    for (uint32_t i = 0; !rc && i < s->table_cnt; i++)
        if (ledger_is_own_table(s, i)) rc = change_index_add(index, &s->tables[i], changes, cnt, error);
    free(changes);
    return rc;
}

int change_message_write(struct dsdn_text *t, struct dsdn_buffer *index, const struct dsdn_engine *e,
                         const struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    int rc = DSDN_OK;
    dsdn_text_member_u64(t, "sequence", batch->batch.header.sequence);
    dsdn_text_member_u64(t, "time_ms", batch->batch.header.time_ms);
    ledger_write_rules(t, s);
    write_failed_deadlines(t, e);
    dsdn_text_key(t, "events"); /* an excerpt has all members before this one */
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; !rc && i < batch->bundle_cnt; i++)
        if (batch->bundles[i].bundle.kind != DSDN_BUNDLE_AUTHORITY)
            rc = write_transaction(t, s, batch, &batch->bundles[i], error);
    dsdn_text_close(t, ']');
    return rc ? rc : write_changes(t, index, e, error);
}

/* ---- excerpts ---- */

#define MESSAGE_END "}\n\n"

struct excerpt {
    struct dsdn_buffer *pieces;
    struct dsdn_error *error;
    int rc; /* the first failure */
};

static void put(struct excerpt *x, struct dsdn_view piece)
{
    if (!x->rc) x->rc = dsdn_buffer_add(x->pieces, (const uint8_t *)&piece, sizeof piece, x->error);
}

static void put_literal(struct excerpt *x, const char *text)
{
    put(x, (struct dsdn_view){(const uint8_t *)text, strlen(text)});
}

static void fail_damaged(struct excerpt *x)
{
    x->rc = dsdn_fail(x->error, DSDN_E_NOT_FOUND, "this batch's stored changes are damaged");
}

/* No JSON string has a bare quote, so a member's name with its quotes is found only as that. */
static void put_up_to(struct excerpt *x, struct dsdn_view json, const char *member)
{
    const uint8_t *end = memmem(json.bytes, json.len, member, strlen(member));
    if (end)
        put(x, (struct dsdn_view){json.bytes, (size_t)(end - json.bytes)});
    else
        fail_damaged(x);
}

static void put_change(struct excerpt *x, struct dsdn_view message, const struct selected_change *c)
{
    if ((uint64_t)c->at + c->len > message.len) {
        fail_damaged(x);
    } else if (c->left) {
        put_up_to(x, (struct dsdn_view){message.bytes + c->at, c->len}, ",\"row\":");
        put_literal(x, ",\"row\":null,\"left\":true}");
    } else {
        put(x, (struct dsdn_view){message.bytes + c->at, c->len});
    }
}

static void put_selected(struct excerpt *x, const struct change_file *file, const struct selection *s)
{
    struct dsdn_buffer selected = {0};
    if (!x->rc) x->rc = change_index_select(file->index, s, &selected, x->error);
    const struct selected_change *changes = (const void *)selected.bytes;
    put_literal(x, "[");
    for (size_t i = 0; !x->rc && i < selected.len / sizeof *changes; i++) {
        if (i) put_literal(x, ",");
        put_change(x, file->text, &changes[i]);
    }
    put_literal(x, "]");
    dsdn_buffer_free(&selected);
}

int change_message_excerpt(const struct change_file *file, const struct selection *s,
                           struct dsdn_buffer *pieces, struct dsdn_error *error)
{
    struct excerpt x = {pieces, error, DSDN_OK};
    put_up_to(&x, file->text, ",\"events\":");
    put_literal(&x, ",\"events\":[],\"changes\":");
    put_selected(&x, file, s);
    put_literal(&x, MESSAGE_END);
    return x.rc;
}

int change_message_selected(const struct change_file *file, const struct selection *s,
                            struct dsdn_buffer *pieces, struct dsdn_error *error)
{
    struct excerpt x = {pieces, error, DSDN_OK};
    put_selected(&x, file, s);
    return x.rc;
}

int change_message_unclosed(const struct change_file *file, bool whole, struct dsdn_buffer *pieces,
                            struct dsdn_error *error)
{
    struct excerpt x = {pieces, error, DSDN_OK};
    if (!whole) {
        put_up_to(&x, file->text, ",\"events\":");
        put_literal(&x, ",\"events\":[],\"changes\":[]");
    } else if (file->text.len < strlen(MESSAGE_END)) {
        fail_damaged(&x);
    } else {
        put(&x, (struct dsdn_view){file->text.bytes, file->text.len - strlen(MESSAGE_END)});
    }
    return x.rc;
}
