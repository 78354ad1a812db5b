#include "sinks/wasm/link.h"

#include <stdlib.h>

void wasm_world_free(struct wasm_world *w)
{
    free(w->cells.at);
    free(w->consts.at);
    free(w->vars.at);
    free(w->functions.at);
    free(w->types.at);
    free(w->values.at);
}

void wasm_linked_free(struct wasm_linked *linked)
{
    free(linked->functions);
    free(linked->tables);
    free(linked->globals);
    memset(linked, 0, sizeof *linked);
}

bool wasm_world_cell(struct wasm_world *w, struct dsdn_wasm_cell cell)
{
    struct dsdn_wasm_cell *at = wasm_push(&w->cells);
    if (at) *at = cell;
    return at;
}

bool wasm_world_function(struct wasm_world *w)
{
    uint32_t *first = wasm_push(&w->functions);
    if (first) *first = w->cells.cnt;
    return first;
}

/* One module on its way into a machine. */
struct link {
    struct wasm_world *w;
    const struct wasm_module *m;
    const uint32_t *references;
    struct wasm_linked *to;
    uint32_t *types;           /* number in the machine */
    uint32_t *data, *elements; /* where they begin in CONST */
    uint32_t data_slot, element_slot;
};

static bool var(struct link *l, uint64_t value)
{
    uint64_t *slot = wasm_push(&l->w->vars);
    if (slot) *slot = value;
    return slot;
}

/* Types keep their numbers when the machine was empty; equal ones have the number of the first. */
static bool link_types(struct link *l)
{
    struct wasm_world *w = l->w;
    const struct wasm_module *m = l->m;
    uint32_t before = w->types.cnt;
    for (uint32_t i = 0; i < m->types.cnt; i++) {
        struct wasm_type type = m->types.at[i];
        uint32_t len = (uint32_t)type.params + type.results;
        const uint8_t *values = len ? m->values.at + type.values : NULL;
        uint32_t same = before + type.same;
        for (uint32_t k = 0; k < before && type.same == i && same == before + i; k++) {
            const struct wasm_type *t = &w->types.at[k];
            if (t->params == type.params && t->results == type.results &&
                wasm_same(w->values.at + t->values, values, len))
                same = t->same;
        }
        if (type.same < i) same = l->types[type.same];
        type.values = w->values.cnt;
        uint8_t *copy = wasm_append(&w->values, len);
        struct wasm_type *added = wasm_push(&w->types);
        if (!copy || !added) return false;
        if (len) memcpy(copy, values, len);
        *added = type;
        added->same = l->types[i] = same;
    }
    return true;
}

static uint32_t reference(const struct link *l, uint32_t function)
{
    if (function == WASM_NONE) return 0;
    bool own = l->references && l->m->functions.at[function].first != WASM_NONE;
    return own ? l->references[function] : l->to->functions[function].at;
}

static uint64_t initial(const struct link *l, enum wasm_init init, uint64_t bits)
{
    if (init == WASM_OF_GLOBAL) return l->w->vars.at[l->to->globals[bits].at];
    return init == WASM_OF_FUNCTION ? reference(l, (uint32_t)bits) : bits;
}

/* Bytes of segments, each from an 8-byte boundary on. */
static bool link_consts(struct link *l)
{
    for (uint32_t i = 0; i < l->m->data.cnt; i++) {
        struct dsdn_view bytes = l->m->data.at[i].bytes;
        l->data[i] = l->w->consts.cnt;
        uint8_t *copy = wasm_append(&l->w->consts, (uint32_t)(bytes.len + 7) & ~7u);
        if (!copy) return false;
        if (bytes.len) memcpy(copy, bytes.bytes, bytes.len);
    }
    for (uint32_t i = 0; i < l->m->elements.cnt; i++) {
        const struct wasm_segment *s = &l->m->elements.at[i];
        l->elements[i] = l->w->consts.cnt;
        uint8_t *copy = wasm_append(&l->w->consts, 8 * s->cnt);
        if (!copy) return false;
        for (uint32_t k = 0; k < s->cnt; k++)
            dsdn_store64(copy + 8ull * k, reference(l, l->m->references.at[s->first + k]));
    }
    return true;
}

static bool link_vars(struct link *l, const struct wasm_place *imports)
{
    const struct wasm_module *m = l->m;
    uint32_t globals = 0, tables = 0;
    l->to->memory_most = 0;
    for (uint32_t i = 0; i < m->imports.cnt; i++) {
        if (m->imports.at[i].kind == WASM_GLOBAL) l->to->globals[globals++] = imports[i];
        if (m->imports.at[i].kind == WASM_TABLE) l->to->tables[tables++] = imports[i];
        if (m->imports.at[i].kind == WASM_MEMORY) l->to->memory_most = imports[i].most;
    }
    for (; globals < m->globals.cnt; globals++) {
        const struct wasm_thing *global = &m->globals.at[globals];
        l->to->globals[globals] = (struct wasm_place){l->w->vars.cnt, 0};
        if (!var(l, initial(l, global->init, global->bits))) return false;
    }
    l->data_slot = l->w->vars.cnt;
    for (uint32_t i = 0; i < m->data.cnt; i++)
        if (!var(l, m->data.at[i].into == WASM_NONE ? m->data.at[i].bytes.len : 0)) return false;
    l->element_slot = l->w->vars.cnt;
    for (uint32_t i = 0; i < m->elements.cnt; i++) {
        const struct wasm_segment *s = &m->elements.at[i];
        if (!var(l, s->into == WASM_NONE && !s->declared ? s->cnt : 0)) return false;
    }
    for (; tables < m->tables.cnt; tables++) {
        const struct wasm_thing *table = &m->tables.at[tables];
        uint32_t most = table->most < WASM_ENTRIES_MAX ? table->most : WASM_ENTRIES_MAX;
        l->to->tables[tables] = (struct wasm_place){l->w->vars.cnt, most};
        if (!var(l, table->least) || !wasm_append(&l->w->vars, most)) return false;
    }
    return true;
}

/* Numbers of the module become places in the machine. */
static void link_cell(const struct link *l, uint32_t first, struct dsdn_wasm_cell *cell)
{
    const struct wasm_linked *to = l->to;
    switch (cell->op) {
    case DSDN_WASM_if:
    case DSDN_WASM_else:
    case DSDN_WASM_br:
    case DSDN_WASM_br_if: cell->a += first; break;
    case DSDN_WASM_enter: cell->a = l->types[cell->a]; break;
    case DSDN_WASM_call: cell->a = to->functions[cell->a].at; break;
    case DSDN_WASM_call_indirect:
        cell->a = to->tables[cell->a].at;
        cell->b = l->types[cell->b];
        break;
    case WASM_REF_FUNC:
        cell->op = DSDN_WASM_const;
        cell->b = reference(l, (uint32_t)cell->b);
        break;
    case DSDN_WASM_global_get:
    case DSDN_WASM_global_set: cell->a = to->globals[cell->a].at; break;
    case DSDN_WASM_memory_grow: cell->b = to->memory_most; break;
    case DSDN_WASM_memory_init:
        cell->b = l->data[cell->a];
        cell->a += l->data_slot;
        break;
    case DSDN_WASM_data_drop: cell->a += l->data_slot; break;
    case DSDN_WASM_elem_drop: cell->a += l->element_slot; break;
    case DSDN_WASM_table_init:
        cell->b = l->elements[cell->b] | (l->element_slot + cell->b) << 32;
        cell->a = to->tables[cell->a].at;
        break;
    case DSDN_WASM_table_copy:
        cell->b = to->tables[cell->b].at;
        cell->a = to->tables[cell->a].at;
        break;
    case DSDN_WASM_table_grow:
        cell->b = to->tables[cell->a].most;
        cell->a = to->tables[cell->a].at;
        break;
    case WASM_TABLE_SIZE:
        cell->op = DSDN_WASM_global_get;
        cell->a = to->tables[cell->a].at;
        break;
    case DSDN_WASM_table_get:
    case DSDN_WASM_table_set:
    case DSDN_WASM_table_fill: cell->a = to->tables[cell->a].at; break;
    default: break;
    }
}

static bool link_code(struct link *l, uint32_t first)
{
    for (uint32_t i = 0; i < l->m->functions.cnt; i++) {
        if (l->m->functions.at[i].first == WASM_NONE) continue;
        uint32_t *function = wasm_push(&l->w->functions);
        if (!function) return false;
        *function = l->to->functions[i].at;
    }
    for (uint32_t i = 0; i < l->m->cells.cnt; i++) {
        struct dsdn_wasm_cell cell = l->m->cells.at[i];
        link_cell(l, first, &cell);
        if (!wasm_world_cell(l->w, cell)) return false;
    }
    return true;
}

/* Active segments go where they belong, elements first. */
static int place_segments(const struct link *l, struct dsdn_error *error)
{
    const struct wasm_module *m = l->m;
    for (uint32_t i = 0; i < m->elements.cnt; i++) {
        const struct wasm_segment *s = &m->elements.at[i];
        if (s->into == WASM_NONE) continue;
        uint64_t *table = l->w->vars.at + l->to->tables[s->into].at;
        uint64_t at = (uint32_t)initial(l, s->init, s->bits);
        if (at + s->cnt > table[0])
            return dsdn_fail(error, DSDN_E_MALFORMED, "element segment %u ends outside of its table", i);
        for (uint32_t k = 0; k < s->cnt; k++)
            table[1 + at + k] = reference(l, m->references.at[s->first + k]);
    }
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        if (s->into == WASM_NONE) continue;
        uint64_t at = (uint32_t)initial(l, s->init, s->bits);
        if (at + s->bytes.len > l->w->memory_len)
            return dsdn_fail(error, DSDN_E_MALFORMED, "data segment %u ends outside of the memory", i);
        if (s->bytes.len) memcpy(l->w->memory + at, s->bytes.bytes, s->bytes.len);
    }
    return 0;
}

int wasm_link(struct wasm_world *w, const struct wasm_module *m, const struct wasm_place *imports,
              const uint32_t *references, struct wasm_linked *to, struct dsdn_error *error)
{
    struct link l = {.w = w, .m = m, .references = references, .to = to};
    uint32_t first = w->cells.cnt, functions = 0, memories = 0;
    l.types = calloc(m->types.cnt + 1ull, sizeof *l.types);
    l.data = calloc(m->data.cnt + 1ull, sizeof *l.data);
    l.elements = calloc(m->elements.cnt + 1ull, sizeof *l.elements);
    to->functions = calloc(m->functions.cnt + 1ull, sizeof *to->functions);
    to->globals = calloc(m->globals.cnt + 1ull, sizeof *to->globals);
    to->tables = calloc(m->tables.cnt + 1ull, sizeof *to->tables);
    bool ok = l.types && l.data && l.elements && to->functions && to->globals && to->tables;
    for (uint32_t i = 0; ok && i < m->imports.cnt; i++) {
        if (m->imports.at[i].kind == WASM_FUNCTION) to->functions[functions++] = imports[i];
        memories += m->imports.at[i].kind == WASM_MEMORY;
    }
    for (; ok && functions < m->functions.cnt; functions++)
        to->functions[functions] = (struct wasm_place){first + m->functions.at[functions].first, 0};
    ok = ok && link_types(&l) && link_vars(&l, imports) && link_consts(&l);
    if (ok && memories < m->memories.cnt) {
        const struct wasm_thing *memory = &m->memories.at[memories];
        uint32_t most = w->large ? WASM_PAGES_MAX : WASM_PAGES_SMALL;
        to->memory_most = memory->most < most ? memory->most : most;
        w->memory_len = 65536ull * memory->least;
    }
    ok = ok && link_code(&l, first);
    int rc = ok ? place_segments(&l, error)
                : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a program of %u cells", m->cells.cnt);
    free(l.types);
    free(l.data);
    free(l.elements);
    if (rc && rc != DSDN_E_MALFORMED) wasm_linked_free(to);
    return rc;
}
