/* generator.c: makes payloads of the values of sources.c, and keeps what those need to know. */
#include "products/audit/fuzz/sources.h"

#include "log/choice.h"
#include "statemachine/rules.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>

enum { APPROVAL_LEN = 32 + MOVE_SIGNATURE_LEN, LIST_MAX = 40 };

static const struct dsdn_field author_field = {.name = "owner",
                                               .kind = DSDN_K_addr}; /* named as its column often is */

/* ---- habits ---- */

/* A signature's value is its signer. */
static enum value_class class_of(const struct dsdn_field *f)
{
    switch (dsdn_kinds[f->kind].form) {
    case DSDN_FORM_HEX:
    case DSDN_FORM_HASHES: return f->kind == DSDN_K_ns ? CLASS_BYTES : CLASS_ID;
    case DSDN_FORM_TEXT:
    case DSDN_FORM_BYTES: return CLASS_BYTES;
    default: return CLASS_NUMBER;
    }
}

/* Returns how many there are then.  With NULL, it only counts. */
static size_t add_habits(struct habit *habits, size_t cnt, const struct dsdn_field *fields)
{
    for (const struct dsdn_field *f = fields; f->name; f++) {
        if (habits) habits[cnt].field = f;
        cnt = f->kind == DSDN_K_list ? add_habits(habits, cnt, dsdn_record_fields(f->record)) : cnt + 1;
    }
    return cnt;
}

static struct habit *new_habits(const struct dsdn_field *fields)
{
    struct habit *habits = calloc(add_habits(NULL, 1, fields) + 1, sizeof *habits);
    if (!habits) return NULL;
    habits->field = &author_field;
    add_habits(habits, 1, fields);
    for (struct habit *h = habits; h->field; h++) h->class = class_of(h->field);
    return habits;
}

static struct habit *habit_of(const struct generator *g, const struct move *m, const struct dsdn_field *f)
{
    struct habit *h = g->habits[m->event];
    for (; h->field != f; h++) assert(h->field);
    return h;
}

static bool list_columns(struct generator *g)
{
    struct dsdn_buffer list = {0};
    int rc = DSDN_OK;
    for (uint32_t t = 0; t < g->catalogue->table_cnt; t++)
        for (const struct dsdn_column *c = dsdn_table_columns(&g->catalogue->tables[t]); !rc && c->name;
             c++, g->column_cnt++)
            rc = dsdn_buffer_add(&list, (const uint8_t *)&(struct state_column){c, DSDN_SYSTEM_TABLES + t},
                                 sizeof *g->columns, NULL);
    g->columns = (void *)list.bytes;
    return !rc;
}

struct generator *generator_new(const struct dsdn_catalogue *catalogue, struct scene *scene)
{
    struct generator *g = calloc(1, sizeof *g);
    if (!g) return NULL;
    g->catalogue = catalogue;
    g->scene = scene;
    bool complete = list_columns(g);
    for (uint32_t i = 0; complete && i < catalogue->events->event_cnt; i++)
        complete = (g->habits[i] = new_habits(dsdn_event_fields(&catalogue->events->events[i])));
    if (!complete) generator_free(g);
    return complete ? g : NULL;
}

void generator_free(struct generator *g)
{
    if (!g) return;
    for (uint32_t i = 0; i < DSDN_EVENTS_MAX; i++) free(g->habits[i]);
    free(g->columns);
    free(g);
}

/* ---- learning ---- */

static void add_constant(struct generator *g, uint64_t number)
{
    for (uint32_t i = 0; i < g->constant_cnt; i++)
        if (g->constants[i] == number) return;
    if (g->constant_cnt < CONSTANTS_MAX) g->constants[g->constant_cnt++] = number;
}

static void study_text(struct generator *g, const char *text)
{
    for (uint64_t number = 0; text && *text; text++) {
        if (!isdigit((unsigned char)*text)) continue;
        number = 10 * number + (uint64_t)(*text - '0');
        if (isdigit((unsigned char)text[1 + (text[1] == ',')])) continue;
        add_constant(g, number);
        number = 0;
    }
}

/* Looks for a constant and then a comparison.  Other bytes may look the same, which does no harm. */
static void study_code(struct generator *g, struct dsdn_view code)
{
    enum {
        I32_CONST = 0x41,
        I64_CONST = 0x42,
        I32_EQ = 0x46,
        I64_GE_U = 0x5A,
        MORE = 0x80,
        SIGN = 0x40,
        LEB_MAX = 10
    };
    for (size_t at = 0; at + LEB_MAX + 1 < code.len; at++) {
        if (code.bytes[at] != I32_CONST && code.bytes[at] != I64_CONST) continue;
        const uint8_t *p = code.bytes + at;
        uint64_t number = 0;
        unsigned bits = 0;
        do {
            number |= (uint64_t)(*++p % MORE) << bits;
            bits += 7;
        } while (*p & MORE && bits < 64);
        if (*p & SIGN && bits < 64)
            number = ((uint64_t)1 << bits) - number; /* compilers negate the bounds of a range */
        if (p[1] >= I32_EQ && p[1] <= I64_GE_U) add_constant(g, number);
    }
}

void generator_study_catalogue(struct generator *g)
{
    const struct dsdn_catalogue *c = g->catalogue;
    for (uint32_t i = 0; i < c->events->event_cnt; i++) {
        study_text(g, c->events->events[i].doc);
        for (const struct habit *h = g->habits[i]; h->field; h++) study_text(g, h->field->doc);
    }
    for (const struct dsdn_code_name *code = c->codes; code && code->name; code++) study_text(g, code->doc);
    if (c->rules) study_code(g, c->rules->module);
}

static struct value bytes_value(const uint8_t *bytes, uint32_t len)
{
    struct value v = {.len = len < VALUE_MAX ? len : VALUE_MAX};
    memcpy(v.bytes, bytes, v.len);
    return v;
}

static bool value_of(const struct move *m, const struct part *part, struct value *out)
{
    const uint8_t *signer = move_marked_signer(m, part);
    if (part->kind == PART_NUMBER) *out = (struct value){.number = part->number};
    if (part->kind != PART_BYTES) return part->kind == PART_NUMBER;
    *out = signer ? bytes_value(signer, 32) : bytes_value(m->payload + part->at, part->end - part->at);
    return class_of(part->field) != CLASS_ID || out->len == 32;
}

static void keep(struct values *values, struct value v)
{
    values->all[values->added++ % VALUES_KEPT] = v;
}

static void keep_values(struct generator *g, const struct move *m, bool is_told)
{
    struct parts parts;
    struct value v;
    if (m->kind != MOVE_EVENT) return;
    move_split(m, &g->catalogue->events->events[m->event], &parts);
    keep(is_told ? &g->habits[m->event]->told : &g->recent[CLASS_ID], bytes_value(m->author, 32));
    for (const struct part *part = parts.all; part < parts.all + parts.cnt; part++)
        if (value_of(m, part, &v))
            keep(is_told ? &habit_of(g, m, part->field)->told : &g->recent[class_of(part->field)], v);
}

void generator_study_move(struct generator *g, const struct move *m)
{
    keep_values(g, m, true);
}

void generator_note(struct generator *g, const struct move *m)
{
    const struct dsdn_state *s = g->scene->state;
    keep_values(g, m, false);
    for (uint32_t i = 0; i < s->old_cnt; i++) g->written[s->old_values[i].table] = s->old_values[i].row;
}

void generator_reward(struct generator *g)
{
    for (const struct choice *c = g->choices; c < g->choices + g->choice_cnt; c++) {
        struct habit *h = c->habit;
        if (c->source == SOURCE_COPIED) continue;
        h->sources[h->rewards++ % SOURCES_KEPT] = c->source;
        keep(&h->accepted, c->value);
        if (h->largest < c->value.number) h->largest = c->value.number;
    }
}

/* ---- drawing ---- */

static void add_choice(struct generator *g, const struct choice *c)
{
    if (g->choice_cnt < CHOICES_MAX) g->choices[g->choice_cnt++] = *c;
}

/* A payload that does not fit still gets its length. */
static void put(struct move *m, const void *bytes, size_t len)
{
    if (m->len + len <= MOVE_PAYLOAD_MAX) memcpy(m->payload + m->len, bytes, len);
    m->len += (uint32_t)len;
}

static void put_count(struct move *m, uint32_t count)
{
    uint8_t bytes[DSDN_VARINT_MAX];
    put(m, bytes, (size_t)(dsdn_varint_put(bytes, count) - bytes));
}

/* Rules reject a number that an enumeration lacks before they do anything else, so it is seldom worth an
 * event.  A single name, as for a limit of 0, makes no enumeration. */
static void prefer_named(struct scene *s, const struct dsdn_field *f, uint64_t *number)
{
    enum { UNNAMED_ONE_IN = 16 };
    struct dsdn_choices all = dsdn_choices_of(f->doc);
    struct dsdn_view name;
    uint32_t cnt = 0;
    if (!all.declared || dsdn_choice_name(f->doc, *number, &name)) return;
    for (uint64_t named; dsdn_choices_next(&all, &named, &name);) cnt++;
    if (cnt < 2 || scene_one_in(s, UNNAMED_ONE_IN)) return;
    all = dsdn_choices_of(f->doc);
    for (uint32_t left = 1 + scene_below(s, cnt); left; left--) dsdn_choices_next(&all, number, &name);
}

static void put_number(struct generator *g, struct move *m, const struct dsdn_field *f, uint64_t *number)
{
    const struct dsdn_kind_info *kind = &dsdn_kinds[f->kind];
    const bool is_bounded = kind->form == DSDN_FORM_NUMBER && !kind->is_signed;
    if (is_bounded) *number %= dsdn_field_max(f) + 1;
    prefer_named(g->scene, f, number);
    if (is_bounded) *number %= dsdn_field_max(f) + 1; /* a name may stand for too much */
    if (kind->form == DSDN_FORM_AMOUNT) put(m, &(uint8_t){0}, 1);
    put(m, number, kind->form == DSDN_FORM_AMOUNT ? sizeof *number : kind->width);
}

static void put_bytes(struct move *m, const struct dsdn_field *f, struct value *v)
{
    const uint32_t width = dsdn_kinds[f->kind].width;
    if (v->len < width) memset(v->bytes + v->len, 0, width - v->len);
    if (width || v->len > f->max) v->len = width ? width : f->max;
    while (f->kind == DSDN_K_str && v->len && !dsdn_text_valid(v->bytes, v->len)) v->len--;
    if (!width) put_count(m, v->len);
    put(m, v->bytes, v->len);
}

/* It is mostly by the key before it.  After a hash, it may be over that instead of the event. */
static void put_signature(struct generator *g, struct move *m, struct choice *c)
{
    const uint8_t *signer = NULL, *digest = NULL;
    uint8_t signature[MOVE_SIGNATURE_LEN];
    for (const struct choice *before = g->choices + 1; before < g->choices + g->choice_cnt; before++)
        if (before->habit->class == CLASS_ID)
            *(before->habit->field->kind == DSDN_K_hash ? &digest : &signer) = before->value.bytes;
    if (signer && !scene_one_in(g->scene, 4))
        c->source = SOURCE_COPIED;
    else
        signer = c->value.bytes;
    const struct dsdn_sign_key *key = keyring_find(g->scene->ring, signer);
    move_mark(signature, signer);
    if (key && digest && scene_one_in(g->scene, 2)) dsdn_sign(key, digest, signature);
    put(m, signature, sizeof signature);
}

static void put_value(struct generator *g, struct move *m, const struct dsdn_field *f)
{
    struct choice c = {.habit = habit_of(g, m, f)};
    source_draw(g, &c);
    if (c.habit->class == CLASS_NUMBER)
        put_number(g, m, f, &c.value.number);
    else if (c.habit->class == CLASS_BYTES)
        put_bytes(m, f, &c.value);
    else if (dsdn_kinds[f->kind].width == MOVE_SIGNATURE_LEN)
        put_signature(g, m, &c);
    else
        put(m, c.value.bytes, 32);
    add_choice(g, &c);
}

static int by_key(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

/* Sorts the list at the end of a payload by its items' keys, and leaves one item of each. */
static void make_set(struct move *m, uint32_t list_at, size_t item_len)
{
    _Static_assert(LIST_MAX < 128, "the count is one byte");
    uint8_t *items = m->payload + list_at + 1, *kept = items;
    qsort(items, m->payload[list_at], item_len, by_key);
    for (const uint8_t *item = items; item < m->payload + m->len; item += item_len)
        if (kept == items || by_key(kept - item_len, item))
            kept = (uint8_t *)memmove(kept, item, item_len) + item_len;
    m->payload[list_at] = (uint8_t)((size_t)(kept - items) / item_len);
    m->len = (uint32_t)(kept - m->payload);
}

static void put_field(struct generator *g, struct move *m, const struct dsdn_field *f);

static void put_list(struct generator *g, struct move *m, const struct dsdn_field *list)
{
    const uint32_t list_at = m->len;
    uint32_t count = scene_below(g->scene, scene_one_in(g->scene, 8) ? LIST_MAX : 4);
    if (count > list->max) count = list->max;
    put_count(m, count);
    for (uint32_t i = 0; i < count; i++)
        if (list->kind == DSDN_K_list)
            for (const struct dsdn_field *f = dsdn_record_fields(list->record); f->name; f++)
                put_field(g, m, f);
        else
            put_value(g, m, list);
    if (m->len > MOVE_PAYLOAD_MAX) return;
    const bool is_approvals = list->kind == DSDN_K_list && strcmp(list->record->name, "approval") == 0 &&
                              m->len == list_at + 1 + count * APPROVAL_LEN;
    if (list->kind == DSDN_K_set_id) make_set(m, list_at, 32);
    if (is_approvals && !scene_one_in(g->scene, 8)) make_set(m, list_at, APPROVAL_LEN);
}

static void put_field(struct generator *g, struct move *m, const struct dsdn_field *f)
{
    const struct dsdn_kind_info *kind = &dsdn_kinds[f->kind];
    const uint8_t present = !kind->optional || !scene_one_in(g->scene, 3);
    if (kind->optional) put(m, &present, 1);
    if (kind->form == DSDN_FORM_HASHES || kind->form == DSDN_FORM_RECORDS)
        put_list(g, m, f);
    else if (present)
        put_value(g, m, f);
}

static void copy_field(struct generator *g, struct move *m, const struct move *from, const struct part *part)
{
    struct choice c = {.source = SOURCE_COPIED};
    put(m, from->payload + part->begin, part->end - part->begin);
    if (!value_of(from, part, &c.value)) return;
    c.habit = habit_of(g, m, part->field);
    add_choice(g, &c);
}

static void choose_author(struct generator *g, const struct dsdn_event_desc *desc, const uint8_t *wanted,
                          struct move *m)
{
    struct scene *s = g->scene;
    struct choice c = {.habit = g->habits[m->event], .source = SOURCE_COPIED, .value.len = 32};
    const bool is_signed =
        desc->author == DSDN_AUTHOR_SIGNED || (desc->author == DSDN_AUTHOR_EITHER && !scene_one_in(s, 3));
    if (is_signed && wanted) c.value = bytes_value(wanted, 32);
    while (is_signed && !keyring_find(s->ring, c.value.bytes)) source_draw(g, &c);
    memcpy(m->author, c.value.bytes, 32);
    add_choice(g, &c);
}

static void begin_event(struct generator *g, const struct dsdn_event_desc *desc, struct move *m)
{
    struct scene *s = g->scene;
    g->choice_cnt = 0;
    g->explore_one_in = 2u << scene_below(s, 3);
    memset(g->focus, 0xFF, sizeof g->focus);
    m->kind = MOVE_EVENT;
    m->time_ms = s->now_ms;
    m->len = 0;
    m->version = dsdn_event_newest(desc, s->version);
    if (scene_one_in(s, 3)) m->version = (uint8_t)(1 + scene_below(s, m->version));
}

bool generator_draw(struct generator *g, const struct move *like, struct move *m)
{
    const struct dsdn_event_desc *desc = &g->catalogue->events->events[m->event];
    struct scene *s = g->scene;
    struct move odd; /* has what no source gives, such as control characters */
    struct parts parts;
    begin_event(g, desc, m);
    choose_author(g, desc, like && !scene_one_in(s, 4) ? like->author : NULL, m);
    if (!like && scene_one_in(s, 4 * s->extreme_one_in)) {
        odd = (struct move){.version = m->version};
        if (!dsdn_random_payload(&s->dice, desc, odd.version, odd.payload, MOVE_PAYLOAD_MAX / 2, &odd.len,
                                 NULL))
            like = &odd;
    }
    parts.cnt = 0;
    if (like) move_split(like, desc, &parts);
    uint32_t next = 0;
    for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++) {
        const struct part *model = next < parts.cnt && parts.all[next].field == f ? &parts.all[next] : NULL;
        if (model) next = model->next;
        if (f->since > m->version) continue;
        if (model && scene_one_in(s, 3) == (like == &odd))
            copy_field(g, m, like, model);
        else
            put_field(g, m, f);
    }
    return m->len <= MOVE_PAYLOAD_MAX;
}
