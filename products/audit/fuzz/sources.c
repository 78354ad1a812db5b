#include "products/audit/fuzz/sources.h"

#include "log/choice.h"
#include "log/hash.h"
#include "statemachine/system.h"

#include <stdio.h>

enum source {
    SOURCE_SIMPLE = SOURCE_COPIED + 1, /* a tiny number, a key, a word */
    SOURCE_VARIED,                     /* a small number, any key */
    SOURCE_ROUND,                      /* 500, the hash of a word */
    SOURCE_UNUSED,
    SOURCE_ACCEPTED,
    SOURCE_TOLD,
    SOURCE_RECENT,
    SOURCE_THIS_EVENT,
    SOURCE_CLOCK,
    SOURCE_COLUMN /* plus its place in g->columns */
};

enum { TINY = 4, SMALL = 40, MODEST = 10000000, TRIES = 8 };

#define PICK(scene, array) (array)[scene_below((scene), sizeof(array) / sizeof *(array))]

uint64_t scene_duration_ms(struct scene *s)
{
    enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR };
    static const uint64_t units[] = {1, SECOND, SECOND, MINUTE, MINUTE, HOUR, HOUR, DAY, DAY},
                          counts[] = {1, 1, 1, 2, 3, 7, 10, 31, 366};
    const uint64_t unit = PICK(s, units);
    return unit * PICK(s, counts);
}

/* ---- the state ---- */

static enum value_class class_of(const struct dsdn_column *column, uint32_t *width)
{
    switch (column->kind) {
    case DSDN_COLUMN_u8: *width = 1; return CLASS_NUMBER;
    case DSDN_COLUMN_u16: *width = 2; return CLASS_NUMBER;
    case DSDN_COLUMN_u32: *width = 4; return CLASS_NUMBER;
    case DSDN_COLUMN_u64:
    case DSDN_COLUMN_i64:
    case DSDN_COLUMN_time:
    case DSDN_COLUMN_height: *width = 8; return CLASS_NUMBER;
    case DSDN_COLUMN_id:
    case DSDN_COLUMN_hash:
    case DSDN_COLUMN_addr: *width = 32; return CLASS_ID;
    case DSDN_COLUMN_ns: *width = dsdn_kinds[DSDN_K_ns].width; return CLASS_BYTES;
    case DSDN_COLUMN_str:
    case DSDN_COLUMN_bytes: *width = column->max; return CLASS_BYTES;
    default: *width = 0; return CLASS_CNT;
    }
}

enum value_class column_value(const struct dsdn_column *column, const uint8_t *row, struct value *out)
{
    const uint8_t *at = row + column->offset;
    uint32_t len;
    const enum value_class class = class_of(column, &len);
    out->number = out->len = 0;
    if (class == CLASS_NUMBER) {
        for (uint32_t i = 0; i < len; i++) out->number = out->number << 8 | at[column->key ? i : len - 1 - i];
        return class;
    }
    const bool varies = column->kind == DSDN_COLUMN_str || column->kind == DSDN_COLUMN_bytes;
    if (varies && !column->key && row[column->count_offset] < len) len = row[column->count_offset];
    while (varies && column->key && len && !at[len - 1]) len--;
    out->len = len < VALUE_MAX ? len : VALUE_MAX;
    memcpy(out->bytes, at, out->len);
    return class;
}

static bool row_has(const struct dsdn_table *t, uint32_t row, const struct choice *c)
{
    struct value v;
    for (const struct dsdn_column *column = dsdn_table_columns(t->desc); column->name; column++)
        if (column_value(column, dsdn_row_at(t, row, t->row_size), &v) == c->habit->class &&
            v.number == c->value.number && v.len == c->value.len &&
            memcmp(v.bytes, c->value.bytes, v.len) == 0)
            return true;
    return false;
}

static uint32_t any_row(struct generator *g, const struct dsdn_table *t)
{
    uint32_t row = scene_below(g->scene, t->row_end);
    while (!dsdn_table_live(t, row)) row = (row + 1) % t->row_end;
    return row;
}

/* Mostly one that has a value of this event, such as the author's, or the one that was written last. */
static uint32_t related_row(struct generator *g, const struct dsdn_table *t)
{
    const uint32_t written = g->written[t->number];
    const struct choice *earlier = g->choice_cnt && !scene_one_in(g->scene, 3)
                                       ? &g->choices[scene_below(g->scene, g->choice_cnt)]
                                       : NULL;
    for (int i = 0; earlier && i < TRIES; i++) {
        const uint32_t row = any_row(g, t);
        if (row_has(t, row, earlier)) return row;
    }
    return written < t->row_end && dsdn_table_live(t, written) && scene_one_in(g->scene, 2) ? written
                                                                                            : any_row(g, t);
}

/* An event's values come from one row of each table, except for a column that it uses twice, as for a payer
 * and a payee. */
static bool from_column(struct generator *g, uint32_t source, struct value *out)
{
    const struct state_column *column = &g->columns[source - SOURCE_COLUMN];
    const struct dsdn_table *t = &g->scene->state->tables[column->table];
    if (!t->live_cnt) return false;
    if (g->focus[t->number] == DSDN_NO_ROW) g->focus[t->number] = related_row(g, t);
    uint32_t row = g->focus[t->number];
    for (uint32_t i = 0; i < g->choice_cnt; i++)
        if (g->choices[i].source == source) row = any_row(g, t);
    column_value(column->desc, dsdn_row_at(t, row, t->row_size), out);
    return true;
}

/* A column with rows whose values suit the field.  One with the field's name is much likelier. */
static uint32_t column_source(struct generator *g, const struct habit *h)
{
    enum { NAMED_WEIGHT = 8, KEY_WEIGHT = 2, FOCUS_FACTOR = 3 };
    uint32_t source = SOURCE_SIMPLE, total = 0, width;
    for (uint32_t i = 0; g->scene->state && i < g->column_cnt; i++) {
        const struct dsdn_column *column = g->columns[i].desc;
        const struct dsdn_table *t = &g->scene->state->tables[g->columns[i].table];
        if (!t->live_cnt || class_of(column, &width) != h->class) continue;
        const bool named = strcmp(column->name, h->field->name) == 0 ||
                           (column->key && strstr(h->field->name, t->desc->name));
        uint32_t weight = named ? NAMED_WEIGHT : column->key ? KEY_WEIGHT : 1;
        if (g->focus[t->number] != DSDN_NO_ROW) weight *= FOCUS_FACTOR;
        total += weight;
        if (scene_below(g->scene, total) < weight) source = SOURCE_COLUMN + i;
    }
    return source;
}

static uint64_t number_in_state(struct generator *g, const struct habit *h)
{
    struct value v;
    const uint32_t source = column_source(g, h);
    return source >= SOURCE_COLUMN && from_column(g, source, &v) ? v.number : 0;
}

static bool from_this_event(struct generator *g, enum value_class class, struct value *out)
{
    uint32_t seen = 0;
    for (const struct choice *c = g->choices; c < g->choices + g->choice_cnt; c++)
        if (c->habit->class == class && scene_one_in(g->scene, ++seen)) *out = c->value;
    return seen;
}

/* ---- made-up values ---- */

static uint64_t round_number(struct scene *s, uint32_t most_zeros)
{
    static const uint64_t digits[] = {1, 1, 2, 3, 5};
    uint64_t number = PICK(s, digits);
    for (uint32_t zeros = 1 + scene_below(s, most_zeros); zeros; zeros--) number *= 10;
    return number;
}

static uint64_t clock_number(struct scene *s, const struct dsdn_field *f)
{
    const uint64_t ms = scene_duration_ms(s);
    if (f->kind == DSDN_K_height)
        return (s->state ? dsdn_head(s->state)->origin_height : 0) + scene_below(s, SMALL);
    const uint64_t readings[] = {ms, ms / 1000, s->now_ms + ms, (s->now_ms + ms) / 1000};
    if (f->kind != DSDN_K_time) return PICK(s, readings);
    return scene_one_in(s, 8) ? s->now_ms - ms : s->now_ms + ms;
}

static uint64_t tiny_or_named(struct scene *s, const struct dsdn_field *f)
{
    struct dsdn_choices named = dsdn_choices_of(f->doc);
    struct dsdn_view name;
    uint64_t chosen = scene_below(s, TINY);
    for (uint64_t number, seen = 1; named.at && dsdn_choices_next(&named, &number, &name); seen++)
        if (scene_one_in(s, seen)) chosen = number;
    return chosen;
}

static uint64_t made_up_number(struct generator *g, const struct dsdn_field *f, uint32_t source)
{
    struct scene *s = g->scene;
    if (source == SOURCE_CLOCK || (f->kind == DSDN_K_time && source != SOURCE_SIMPLE))
        return clock_number(s, f);
    if (source == SOURCE_UNUSED) return SMALL + g->serial++ % 1000;
    const uint64_t number = source == SOURCE_SIMPLE   ? tiny_or_named(s, f)
                            : source == SOURCE_VARIED ? scene_below(s, SMALL)
                                                      : round_number(s, 1 + scene_below(s, 6));
    return dsdn_kinds[f->kind].is_signed && scene_one_in(s, 3) ? 0 - number : number;
}

/* A number that a rule may compute with: one of this event, one of a row, or a small constant. */
static uint64_t operand(struct generator *g, const struct habit *h)
{
    struct scene *s = g->scene;
    struct value v;
    switch (scene_below(s, 5)) {
    case 0: return from_this_event(g, CLASS_NUMBER, &v) ? v.number : 2;
    case 1: return 2 + scene_below(s, 2);
    case 2: return round_number(s, 4);
    default: return number_in_state(g, h);
    }
}

static uint64_t edge_of_type(struct scene *s, uint64_t most)
{
    const uint64_t any = dsdn_random_next(&s->dice), shift = scene_below(s, 64), round = round_number(s, 18);
    const uint64_t power = (uint64_t)1 << shift, narrow = (uint64_t)1 << (8 << shift % 3);
    const uint64_t numbers[] = {0, 0, most, most, most / 2 + 1, power, narrow, any >> shift, round};
    return PICK(s, numbers);
}

static uint64_t extreme_number(struct generator *g, const struct habit *h)
{
    struct scene *s = g->scene;
    const struct dsdn_kind_info *kind = &dsdn_kinds[h->field->kind];
    const uint64_t widest = kind->is_signed ? INT64_MAX : UINT64_MAX;
    const uint64_t most = kind->form == DSDN_FORM_NUMBER ? dsdn_field_max(h->field) : widest;
    const uint64_t other = operand(g, h), held = number_in_state(g, h),
                   limit = g->constants[scene_below(s, g->constant_cnt)];
    const uint64_t beyond = h->largest + (h->largest >> scene_below(s, 16)) + 1;
    const uint64_t at_limits[] = {limit,    limit,        limit - held, held,
                                  held + 1, held - other, h->largest,   beyond};
    const uint64_t wraps_sum = most - other + 1, wraps_product = most / (other > 1 ? other : 2) + 1;
    const uint64_t wrapping[] = {wraps_sum, wraps_product, wraps_product};
    const uint32_t family = scene_below(s, 3);
    const uint64_t number = family == 0   ? edge_of_type(s, most)
                            : family == 1 ? PICK(s, at_limits)
                                          : PICK(s, wrapping);
    return kind->is_signed && scene_one_in(s, 3) ? ~number : number;
}

static void made_up_bytes(struct generator *g, uint32_t source, struct value *out)
{
    static const char *const words[] = {"tea", "teak", "TEA", "größe", "12345678", ""};
    const char *word = source == SOURCE_SIMPLE ? words[scene_below(g->scene, 2)] : PICK(g->scene, words);
    char *text = (char *)out->bytes;
    out->len =
        (uint32_t)(source == SOURCE_UNUSED ? snprintf(text, VALUE_MAX, "n%u", (unsigned)(g->serial++ % 1000))
                                           : snprintf(text, VALUE_MAX, "%s", word));
}

/* Hashes are those of words, or of such hashes, so that a later event can reveal what was hashed. */
static void made_up_id(struct generator *g, const struct dsdn_field *f, uint32_t source, struct value *out)
{
    struct scene *s = g->scene;
    struct value word;
    const bool is_hash = f->kind == DSDN_K_hash || f->kind == DSDN_K_opt_hash || f->kind == DSDN_K_list_hash;
    out->len = 32;
    if (source != SOURCE_UNUSED && (!is_hash || source == SOURCE_VARIED)) {
        memcpy(out->bytes,
               s->ring->keys[scene_below(s, source == SOURCE_VARIED ? s->ring->cnt : s->cast)].public_key,
               32);
        return;
    }
    made_up_bytes(g, source == SOURCE_UNUSED ? source : SOURCE_SIMPLE, &word);
    dsdn_sha256(word.bytes, word.len, out->bytes);
    memcpy(word.bytes, out->bytes, 32);
    if (source == SOURCE_ROUND) dsdn_sha256(word.bytes, 32, out->bytes);
}

static void extreme_value(struct generator *g, const struct habit *h, struct value *out)
{
    if (h->class == CLASS_NUMBER) out->number = extreme_number(g, h);
    if (h->class == CLASS_ID) out->len = 32;
    if (h->class == CLASS_BYTES)
        out->len = scene_one_in(g->scene, 2) ? VALUE_MAX : scene_below(g->scene, SMALL);
    memset(out->bytes, h->class == CLASS_ID ? 0 : 'x', out->len);
}

/* ---- choosing ---- */

static bool from_values(struct generator *g, const struct values *values, struct value *out)
{
    if (values->added)
        *out = values->all[scene_below(g->scene, values->added < VALUES_KEPT ? values->added : VALUES_KEPT)];
    return values->added;
}

static bool from_source(struct generator *g, const struct habit *h, uint32_t source, struct value *out)
{
    out->number = out->len = 0;
    if (source >= SOURCE_COLUMN) return from_column(g, source, out);
    if (source == SOURCE_ACCEPTED) /* one huge amount can spoil a calm history */
        return from_values(g, &h->accepted, out) && (g->scene->extreme_one_in || out->number < MODEST);
    if (source == SOURCE_TOLD) return from_values(g, &h->told, out);
    if (source == SOURCE_RECENT) return from_values(g, &g->recent[h->class], out);
    if (source == SOURCE_THIS_EVENT) return from_this_event(g, h->class, out);
    if (h->class == CLASS_NUMBER) out->number = made_up_number(g, h->field, source);
    if (h->class == CLASS_ID) made_up_id(g, h->field, source, out);
    if (h->class == CLASS_BYTES) made_up_bytes(g, source, out);
    return true;
}

static uint32_t choose_source(struct generator *g, const struct habit *h)
{
    struct scene *s = g->scene;
    if (h->rewards && !scene_one_in(s, g->explore_one_in))
        return h->sources[scene_below(s, h->rewards < SOURCES_KEPT ? h->rewards : SOURCES_KEPT)];
    if (!s->state && !scene_one_in(s, 8)) return SOURCE_VARIED; /* only so do events meet each other's rows */
    return scene_one_in(s, h->rewards ? 3 : 2)
               ? column_source(g, h)
               : SOURCE_SIMPLE + scene_below(s, SOURCE_COLUMN - SOURCE_SIMPLE);
}

void source_draw(struct generator *g, struct choice *c)
{
    struct scene *s = g->scene;
    const struct habit *h = c->habit;
    c->value.number = c->value.len = 0;
    c->source = SOURCE_ACCEPTED; /* where an extreme value will be found if it is accepted */
    if (scene_one_in(s, h->class == CLASS_ID ? 8 * s->extreme_one_in : s->extreme_one_in))
        extreme_value(g, h, &c->value);
    else
        do c->source = choose_source(g, h);
        while (!from_source(g, h, c->source, &c->value));

    const uint64_t n = c->value.number, neighbours[] = {n + 1, n - (n > 0), n / 2};
    if (h->class == CLASS_NUMBER && scene_one_in(s, 12)) c->value.number = PICK(s, neighbours);
}
