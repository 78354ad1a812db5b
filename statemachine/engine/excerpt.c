#include "statemachine/engine/excerpt.h"

#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/reducer_check.h"

static uint32_t reference_count(const struct dsdn_column *c, const uint8_t *row)
{
    if (c->kind == DSDN_COLUMN_refs) return row[c->count_offset];
    return (c->kind == DSDN_COLUMN_ref || c->kind == DSDN_COLUMN_opt_ref) &&
           dsdn_load32(row + c->offset) != DSDN_NO_ROW;
}

/* True if the row is new to the set. */
static bool add_row(struct dsdn_row_set *set, uint32_t table, uint32_t row)
{
    if (row == DSDN_NO_ROW || set->has[table][row]) return false;
    set->has[table][row] = true;
    return true;
}

static bool add_targets(const struct dsdn_table *t, const uint8_t *row, struct dsdn_row_set *set)
{
    bool grew = t->group && add_row(set, t->group->owner,
                                    dsdn_state_row_of(t->state, t->group->owner, row + t->group->offset));
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++)
        for (uint32_t i = 0; i < reference_count(c, row); i++)
            grew |= add_row(set, c->target, dsdn_load32(row + c->offset + i * sizeof i));
    return grew;
}

void dsdn_row_set_close(const struct dsdn_state *s, struct dsdn_row_set *set)
{
    for (bool grew = true; grew;) {
        grew = false;
        for (const struct dsdn_table *t = s->tables; t < s->tables + s->table_cnt; t++)
            for (uint32_t row = 0; row < t->row_end; row++)
                if (set->has[t->number][row]) grew |= add_targets(t, dsdn_row_at(t, row, t->row_size), set);
    }
}

static int copy_rows(const struct dsdn_table *from, const bool *wanted, struct dsdn_table *to,
                     struct dsdn_error *error)
{
    uint32_t cnt = 0;
    for (uint32_t row = 0; row < from->row_end; row++) cnt += wanted[row];
    int rc = dsdn_table_fill(to, cnt, error);
    if (rc) return rc;
    for (uint32_t row = 0, next = 0; next < cnt; row++)
        if (wanted[row])
            memcpy(dsdn_row_at(to, next++, to->row_size), dsdn_row_at(from, row, from->row_size),
                   to->row_size);
    dsdn_table_enter(to, 0, cnt);
    return DSDN_OK;
}

/* The references of a copied row are still row numbers of the whole state. */
static void renumber(const struct dsdn_state *whole, const struct dsdn_table *t, uint8_t *row)
{
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++)
        for (uint32_t i = 0; i < reference_count(c, row); i++) {
            const struct dsdn_table *target = &whole->tables[c->target];
            uint8_t *reference = row + c->offset + i * sizeof i;
            dsdn_store32(reference,
                         dsdn_state_row_of(t->state, c->target,
                                           dsdn_row_at(target, dsdn_load32(reference), target->row_size)));
        }
}

int dsdn_engine_excerpt(const struct dsdn_engine *whole, const struct dsdn_row_set *set,
                        struct dsdn_engine **excerpt, struct dsdn_error *error)
{
    *excerpt = NULL;
    int rc = dsdn_engine_new(whole->schema, &whole->options, excerpt, error);
    if (rc) return rc;
    struct dsdn_table *tables = (*excerpt)->state.tables;
    for (uint32_t t = 0; !rc && t < whole->table_cnt; t++)
        rc = copy_rows(&whole->state.tables[t], set->has[t], &tables[t], error);
    for (const struct dsdn_table *t = tables; !rc && t < tables + whole->table_cnt; t++)
        for (uint32_t row = 0; row < t->row_end; row++)
            renumber(&whole->state, t, dsdn_row_at(t, row, t->row_size));
    return rc ? rc : dsdn_engine_restored(*excerpt, error);
}

static uint32_t report_miss(struct dsdn_partial *p, uint32_t table, const uint8_t *key)
{
    const struct dsdn_engine *e = (const void *)((const char *)p - offsetof(struct dsdn_engine, partial));
    e->missed(e->missed_self, table, key);
    return DSDN_NO_ROW;
}

static void ignore_range(struct dsdn_partial *p, uint32_t table, uint32_t index, struct dsdn_view prefix)
{
    (void)p, (void)table, (void)index, (void)prefix;
}

static void ignore_key(struct dsdn_partial *p, uint32_t table, const uint8_t *key)
{
    (void)p, (void)table, (void)key;
}

void dsdn_engine_on_miss(struct dsdn_engine *e, dsdn_miss_observer *missed, void *self)
{
    e->missed = missed;
    e->missed_self = self;
    e->partial.find = report_miss;
    e->partial.need = ignore_range;
    e->partial.expect = ignore_key;
    for (uint32_t t = 0; t < e->table_cnt; t++) e->state.tables[t].partial = true;
}

void dsdn_engine_keep_ordinals(struct dsdn_engine *e, const struct dsdn_bundle_place *places)
{
    e->places = places;
}
