#include "products/compute/wasi/initialize.h"

#include <stdlib.h>

#include "products/compute/wasi/link_plan.h"

/* The later one runs first. */
static const char *const initializers[] = {"_initialize", "__wasm_call_ctors"};
enum { INITIALIZER_CNT = sizeof initializers / sizeof *initializers };
enum { EMPTY_BODY_CELLS = 2 }; /* `enter` and `return` */

struct startup {
    struct wasm_module m;
    bool reached[WASM_FUNCTIONS_MAX];
    uint32_t pending[WASM_FUNCTIONS_MAX];
    uint32_t uncalled[INITIALIZER_CNT], uncalled_cnt;
    const char *name; /* of one of them */
};

/* ---- which initializers nothing calls ---- */

static uint32_t cell_count(const struct wasm_module *m, uint32_t function)
{
    uint32_t first = m->functions.at[function].first;
    if (first == WASM_NONE) return 0;
    return (function + 1 < m->functions.cnt ? m->functions.at[function + 1].first : m->cells.cnt) - first;
}

/* The function that a function's nth cell calls, or WASM_NONE. */
static uint32_t callee_at(const struct wasm_module *m, uint32_t function, uint32_t nth)
{
    const struct dsdn_wasm_cell *cell = &m->cells.at[m->functions.at[function].first + nth];
    return cell->op == DSDN_WASM_call ? cell->a : WASM_NONE;
}

static uint32_t first_callee(const struct wasm_module *m, uint32_t function)
{
    uint32_t callee = WASM_NONE;
    for (uint32_t i = 0; callee == WASM_NONE && i < cell_count(m, function); i++)
        callee = callee_at(m, function, i);
    return callee;
}

/* Marks the function, and all that direct calls reach from it. */
static void reach(struct startup *s, uint32_t root)
{
    if (root == WASM_NONE || s->reached[root]) return;
    s->reached[root] = true;
    s->pending[0] = root;
    for (uint32_t cnt = 1; cnt;) {
        uint32_t caller = s->pending[--cnt];
        for (uint32_t i = 0; i < cell_count(&s->m, caller); i++) {
            uint32_t callee = callee_at(&s->m, caller, i);
            if (callee == WASM_NONE || s->reached[callee]) continue;
            s->reached[callee] = true;
            s->pending[cnt++] = callee;
        }
    }
}

/* An initializer that is a single call is inlined where the program calls it. */
static bool is_inlined(const struct wasm_module *m, uint32_t function, uint32_t entry)
{
    uint32_t callee = first_callee(m, function);
    return cell_count(m, function) == EMPTY_BODY_CELLS + 1 && callee != WASM_NONE &&
           callee == first_callee(m, entry);
}

/* A program that calls an initializer itself is left to do so: a second call would repeat its constructors,
 * or trap. */
static int find_uncalled(struct startup *s, struct dsdn_error *error)
{
    const struct wasm_module *m = &s->m;
    uint32_t entry = wasm_exported_function(m, "dsdn_run");
    if (entry == WASM_NONE) entry = wasm_exported_function(m, "_start");
    if (entry == WASM_NONE) return DSDN_OK;
    reach(s, m->start);
    reach(s, entry);
    for (size_t i = 0; i < INITIALIZER_CNT; i++) {
        uint32_t function = wasm_exported_function(m, initializers[i]);
        if (function == WASM_NONE || s->reached[function] || cell_count(m, function) <= EMPTY_BODY_CELLS ||
            is_inlined(m, function, entry))
            continue;
        const struct wasm_type *type = &m->types.at[m->functions.at[function].type];
        s->name = initializers[i];
        if (type->params || type->results)
            return dsdn_fail(error, DSDN_E_FORMAT,
                             "the exported function %s must have no parameters and no results", s->name);
        s->uncalled[s->uncalled_cnt++] = function;
        reach(s, function);
    }
    return DSDN_OK;
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to examine the module");
}

/* *out is for startup_free, also after a failure.  It is NULL if the module exports no initializer. */
static int examine(struct dsdn_view module, struct startup **out, struct dsdn_error *error)
{
    bool exports = false;
    *out = NULL;
    for (size_t i = 0; i < INITIALIZER_CNT; i++) exports |= link_exports(module, initializers[i]);
    if (!exports) return DSDN_OK;
    struct startup *s = *out = calloc(1, sizeof *s);
    if (!s) return no_memory(error);
    wasm_module_init(&s->m, NULL);
    s->m.fold_constants = true;
    if (wasm_decode(module.bytes, module.len, &s->m)) return find_uncalled(s, error);
    return s->m.failed == DSDN_E_NO_MEMORY ? no_memory(error) : DSDN_OK;
}

static void startup_free(struct startup *s)
{
    if (s) wasm_module_free(&s->m);
    free(s);
}

const char *dsdn_wasm_uncalled_initializer(struct dsdn_view module)
{
    struct startup *s;
    (void)examine(module, &s, NULL); /* one of a wrong type is named too */
    const char *name = s ? s->name : NULL;
    startup_free(s);
    return name;
}

/* ---- the new start function, which comes last so that no index changes ---- */

static void put_body(struct link_writer *w, const struct startup *s)
{
    size_t start = w->len;
    link_put_u32(w, 0); /* no locals */
    if (s->m.start != WASM_NONE) link_put_indexed(w, DSDN_WASM_call, s->m.start);
    for (uint32_t i = s->uncalled_cnt; i--;) link_put_indexed(w, DSDN_WASM_call, s->uncalled[i]);
    LINK_PUT(w, WASM_END);
    link_end_part(w, start);
}

static void put_section(struct link_writer *w, const struct startup *s, uint8_t id,
                        struct link_cursor content)
{
    LINK_PUT(w, id);
    size_t start = w->len;
    if (id == SECTION_FUNCTIONS || id == SECTION_CODE) link_put_u32(w, link_u32(&content) + 1);
    link_put(w, content.at, (size_t)(content.end - content.at));
    if (id == SECTION_FUNCTIONS) link_put_u32(w, s->m.functions.at[s->uncalled[0]].type);
    if (id == SECTION_START) link_put_u32(w, s->m.functions.cnt);
    if (id == SECTION_CODE) put_body(w, s);
    link_end_part(w, start);
}

static void put_module(struct link_writer *w, const struct startup *s, struct dsdn_view module)
{
    link_put(w, LINK_HEADER, LINK_HEADER_LEN);
    for (struct link_cursor c = link_sections(module); link_more(&c);) {
        uint8_t id = link_byte(&c);
        struct link_cursor content = link_part(&c), empty = {content.end, content.end, false};
        if (id != SECTION_START) put_section(w, s, id, content);
        if (id == SECTION_EXPORTS) put_section(w, s, SECTION_START, empty);
    }
}

int dsdn_wasm_initialize(struct dsdn_view module, uint8_t **out, size_t *len, struct dsdn_error *error)
{
    struct link_writer w = {0};
    struct startup *s;
    int rc = examine(module, &s, error);
    if (!rc && s && s->uncalled_cnt) put_module(&w, s, module);
    startup_free(s);
    if (w.failed) {
        free(w.bytes);
        w = (struct link_writer){0};
        rc = no_memory(error);
    }
    *out = w.bytes;
    *len = w.len;
    return rc;
}
