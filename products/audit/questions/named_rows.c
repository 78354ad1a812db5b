/* named_rows.c: the rows that an event of a user's catalogue may be about.  TOUCH lines cannot name keys of numbers or text. */
#include "products/audit/questions/refusal.h"

#include "log/kind.h"
#include "statemachine/engine/reducer_check.h"

enum { LOOKUPS_MAX = 4096 }; /* in one table */

struct search {
    const struct dsdn_op *op;
    const struct dsdn_field *fields;
    uint32_t field_cnt;
    union dsdn_decoded event;
};

static bool put_number(uint64_t number, uint8_t *out, size_t len)
{
    for (; len; number >>= 8) out[--len] = (uint8_t)number;
    return !number;
}

/* Writes a field, or after the last one the author, as a key column.  False: it does not fit. */
static bool put_column(const struct search *f, uint32_t choice, const struct dsdn_column *column,
                       uint8_t *out)
{
    const struct dsdn_field *field = &f->fields[choice];
    struct dsdn_view value = {f->op->author, 32};
    bool numeric = column->kind <= DSDN_COLUMN_i64 || column->kind == DSDN_COLUMN_time ||
                   column->kind == DSDN_COLUMN_height;
    uint64_t number;
    if (choice < f->field_cnt) switch (dsdn_kinds[field->kind].form) {
        case DSDN_FORM_NUMBER:
        case DSDN_FORM_DECIMAL:
            return numeric && dsdn_field_number(field, &f->event, &number) &&
                   put_number(number, out, column->max);
        case DSDN_FORM_HEX:
            value = (struct dsdn_view){dsdn_field_pointer(field, &f->event), dsdn_kinds[field->kind].width};
            break;
        case DSDN_FORM_TEXT:
        case DSDN_FORM_BYTES: memcpy(&value, f->event.bytes + field->offset, sizeof value); break;
        default: return false;
        }
    if (numeric || !value.bytes || value.len > column->max) return false;
    memcpy(out, value.bytes, value.len);
    return true;
}

/* The digits of `combination` choose a field for each key column. */
static uint32_t find_row(const struct search *f, const struct dsdn_table *t, uint32_t combination)
{
    uint8_t key[DSDN_KEY_MAX] = {0};
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name && c->key;
         c++, combination /= f->field_cnt + 1)
        if (!put_column(f, combination % (f->field_cnt + 1), c, key + c->offset)) return DSDN_NO_ROW;
    if (combination) return DSDN_NO_ROW; /* it repeats a smaller one */
    return dsdn_state_row_of(t->state, t->number, key);
}

void refusal_add_named(struct refusal *r, const struct dsdn_state *s, const struct dsdn_op *op)
{
    const struct dsdn_event_desc *desc = &r->q->input.catalogue->events->events[op->event];
    struct search f = {.op = op, .fields = dsdn_event_fields(desc)};
    if (dsdn_event_decode(desc, op->version, op->payload, op->len, &f.event, NULL)) return;
    while (f.fields[f.field_cnt].name) f.field_cnt++;
    for (uint32_t table = DSDN_SYSTEM_TABLES; table < s->table_cnt; table++)
        for (uint32_t combination = 0; combination < LOOKUPS_MAX; combination++) {
            uint32_t row = find_row(&f, &s->tables[table], combination);
            if (row != DSDN_NO_ROW) refusal_add_fact(r, s, table, row);
        }
}
