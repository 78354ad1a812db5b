#include "products/audit/fuzz/novelty.h"

#include "products/audit/fuzz/sources.h"
#include "statemachine/engine/meter.h"
#include "statemachine/engine/reducer_check.h"

enum trait { TRAIT_OUTCOME, TRAIT_FUEL, TRAIT_WRITES, TRAIT_ROWS, TRAIT_WRITERS, TRAIT_VALUE, TRAIT_SHAPE };
enum { FUELS_MAX = 48, ROWS_JUDGED = 16, WRITER_BITS = 10, WRITERS_MASK = (1 << 3 * WRITER_BITS) - 1 };

static uint64_t mix(uint64_t a, uint64_t b)
{
    const uint64_t product = (a * 31 + b + 1) * 0x9E3779B97F4A7C15u;
    return product ^ product >> 32;
}

static bool note(struct novelty *n, enum trait trait, uint64_t of, uint64_t value)
{
    const uint64_t bit = mix(mix(trait, of), value) % NOVELTY_BITS;
    const bool is_new = !(n->seen[bit / 8] >> bit % 8 & 1);
    n->seen[bit / 8] |= (uint8_t)(1u << bit % 8);
    n->is_new |= is_new;
    return is_new;
}

/* Exact for counters and states, and coarse for amounts. */
static uint64_t magnitude(uint64_t number)
{
    enum { EXACT = 13, FINE_BITS = 9 };
    if (number < EXACT) return number;
    const uint64_t bits = 64 - (uint64_t)__builtin_clzll(number);
    return EXACT + (bits <= FINE_BITS ? bits : FINE_BITS + bits / 4);
}

/* A row's shape is its states, and which of its other numbers are zero. */
static uint64_t note_values(struct novelty *n, const struct dsdn_table *t, uint32_t row)
{
    enum { STATES = 8 };
    uint64_t shape = 0;
    struct value v;
    for (const struct dsdn_column *c = dsdn_table_columns(t->desc); c->name; c++) {
        if (c->key || column_value(c, dsdn_row_at(t, row, t->row_size), &v) != CLASS_NUMBER) continue;
        note(n, TRAIT_VALUE, mix(t->number, c->offset), magnitude(v.number));
        shape = mix(shape, c->kind == DSDN_COLUMN_u8 && v.number < STATES ? v.number : v.number != 0);
    }
    return shape;
}

static void note_row(struct novelty *n, const struct dsdn_state *s, const struct dsdn_old_value *old,
                     uint32_t writer)
{
    const struct dsdn_table *t = &s->tables[old->table];
    const uint32_t row = dsdn_state_row_of(s, old->table, old->key);
    uint32_t *writers =
        &n->writers[mix(old->table, dsdn_key_hash(&s->hash_key, old->key, t->desc->key_len)) % NOVELTY_ROWS];
    *writers = (*writers << WRITER_BITS | writer) & WRITERS_MASK;
    note(n, TRAIT_WRITERS, old->table, *writers);
    note(n, TRAIT_ROWS, old->table, magnitude(t->live_cnt));
    note(n, TRAIT_SHAPE, mix(old->table, writer), row == DSDN_NO_ROW ? 1 : note_values(n, t, row));
}

bool novelty_judge(struct novelty *n, const struct dsdn_state *s, const struct move *m)
{
    const bool is_event = m->kind == MOVE_EVENT;
    const uint32_t writer =
        1 + (is_event && !m->outcome ? m->event : DSDN_EVENTS_MAX + (m->kind == MOVE_UPGRADE));
    n->is_new = false;
    if (dsdn_head(s)->sequence == 1) memset(n->writers, 0, sizeof n->writers);
    if (is_event) note(n, TRAIT_OUTCOME, m->event, m->outcome);
    if (is_event && n->fuels[m->event] < FUELS_MAX)
        n->fuels[m->event] += note(n, TRAIT_FUEL, m->event, dsdn_event_fuel(s, 0));
    if (!m->had_effect) return n->is_new;
    note(n, TRAIT_WRITES, writer, magnitude(s->old_cnt));
    for (uint32_t i = 0; i < s->old_cnt && i < ROWS_JUDGED; i++)
        if (s->old_values[i].table >= DSDN_SYSTEM_TABLES) note_row(n, s, &s->old_values[i], writer);
    return n->is_new;
}

bool novelty_came_close(struct novelty *n, const struct dsdn_state *s, const struct move *m)
{
    enum { RARE_ONE_IN = 8 };
    struct rejected *r = &n->rejected[m->event];
    const uint64_t fuel = dsdn_event_fuel(s, 0), alike = ++r->ways[mix(m->outcome, fuel) % NOVELTY_WAYS];
    r->cnt++;
    r->fuel += fuel;
    return alike * RARE_ONE_IN < r->cnt && fuel >= r->fuel / r->cnt;
}
