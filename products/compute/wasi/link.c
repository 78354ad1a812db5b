#include "products/compute/wasi/link.h"

#include <stdlib.h>

#include "products/compute/wasi/adapter.h"
#include "products/compute/wasi/initialize.h"
#include "products/compute/wasi/link_plan.h"
#include "sinks/wasm/advice.h"
#include "sinks/wasm/stack.h"

/* ---- which modules are programs ---- */

static void skip_limits(struct link_cursor *c)
{
    bool has_maximum = link_byte(c) & 1;
    link_u32(c);
    if (has_maximum) link_u32(c);
}

static bool imports_wasi(struct dsdn_view module)
{
    struct link_cursor c = link_find_section(module, SECTION_IMPORTS, NULL);
    for (uint32_t cnt = link_u32(&c); cnt && link_more(&c); cnt--) {
        if (wasm_named(link_name(&c), LINK_WASI)) return true;
        link_name(&c);
        uint8_t kind = link_byte(&c);
        if (kind != WASM_FUNCTION && kind != WASM_MEMORY) link_byte(&c); /* a value type */
        if (kind == WASM_TABLE || kind == WASM_MEMORY)
            skip_limits(&c);
        else
            link_u32(&c); /* a type index, or mutability */
    }
    return false;
}

bool dsdn_wasi_is_linked(struct dsdn_view module)
{
    return link_exports(module, LINK_MARK) && !imports_wasi(module);
}

bool dsdn_wasi_wanted(struct dsdn_view module)
{
    return imports_wasi(module) || link_exports(module, LINK_MARK) ||
           (link_exports(module, "_start") && !link_exports(module, "dsdn_run"));
}

/* ---- refusals ---- */

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to link the program");
}

static int too_large(size_t cnt, const char *what, uint32_t limit, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_TOO_LARGE,
                     "the program has %zu %s; the limit is %u.  Optimize it for size (clang: -Oz; Rust: "
                     "--release with opt-level=\"z\" and lto=true; Go: import fewer packages)",
                     cnt, what, limit);
}

static int check_bytes(size_t len, const char *what, struct dsdn_error *error)
{
    return len > DSDN_WASM_MODULE_MAX ? too_large(len, what, DSDN_WASM_MODULE_MAX, error) : DSDN_OK;
}

static int check_size(struct dsdn_view program, struct dsdn_error *error)
{
    if (program.len > DSDN_WASI_PROGRAM_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the program has %zu bytes; the limit is %u.  Build it without debug information",
                         program.len, DSDN_WASI_PROGRAM_MAX);
    size_t len = LINK_HEADER_LEN;
    for (struct link_cursor c = link_sections(program); link_more(&c);) {
        const uint8_t *first = c.at;
        bool custom = link_byte(&c) == SECTION_CUSTOM;
        if (!link_part(&c).failed && !custom) len += (size_t)(c.at - first);
    }
    return check_bytes(len, "bytes without its custom sections", error);
}

static uint32_t initial_pages(const struct wasm_module *m)
{
    return m->memories.cnt ? m->memories.at[0].least : 0;
}

static int check_memory(const struct link_plan *plan, struct dsdn_error *error)
{
    uint32_t reserve = plan->reserve_bytes / LINK_PAGE, pages = initial_pages(&plan->program.m);
    if (initial_pages(&plan->adapter.m) > reserve)
        return dsdn_fail(error, DSDN_E_USAGE, "the reserve is %u bytes, but the adapter needs %u",
                         plan->reserve_bytes, initial_pages(&plan->adapter.m) * LINK_PAGE);
    if (pages <= WASM_PAGES_MAX - reserve) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_TOO_LARGE,
                     "the program starts with %u pages of memory; the limit is %u.  Reduce its static data or its "
                     "stack (clang: -Wl,-z,stack-size=N and -Wl,--initial-memory=N)",
                     pages, WASM_PAGES_MAX - reserve);
}

/* A module with an active segment out of bounds cannot be instantiated, so there is no behaviour to keep. */
static int check_segments(const struct wasm_module *m, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        if (s->into != WASM_NONE && s->bits + s->bytes.len > (uint64_t)initial_pages(m) * LINK_PAGE)
            return dsdn_fail(error, DSDN_E_MALFORMED, "the module: data segment %u does not fit the memory", i);
    }
    for (uint32_t i = 0; i < m->elements.cnt; i++) {
        const struct wasm_segment *s = &m->elements.at[i];
        if (s->into != WASM_NONE && s->bits + s->cnt > m->tables.at[s->into].least)
            return dsdn_fail(error, DSDN_E_MALFORMED, "the module: element segment %u does not fit its table", i);
    }
    return DSDN_OK;
}

/* The two limits of the loader that real programs pass by being linked.  Only the exit checks are counted among the
 * added instructions, so this refuses nothing that would load. */
static int check_growth(const struct link_plan *plan, struct dsdn_error *error)
{
    const struct wasm_module *m = &plan->program.m;
    size_t functions = plan->first_own + OWN_CNT, cells = (size_t)m->cells.cnt + plan->adapter.m.cells.cnt;
    if (functions > WASM_FUNCTIONS_MAX) return too_large(functions, "functions after linking", WASM_FUNCTIONS_MAX, error);
    for (uint32_t i = 0; i < m->cells.cnt; i++) {
        const struct dsdn_wasm_cell *cell = &m->cells.at[i];
        if (cell->op == DSDN_WASM_call && plan->program.exits[cell->a]) cells += 2;
        if (cell->op == DSDN_WASM_call_indirect && plan->program.exits[m->functions.cnt + cell->b]) cells += 2;
    }
    return cells > WASM_CELLS_MAX ? too_large(cells, "instructions after linking", WASM_CELLS_MAX, error) : DSDN_OK;
}

/* ---- linking ---- */

static int decode(struct link_unit *unit, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct wasm_module *m = &unit->m;
    unit->bytes = bytes;
    wasm_module_init(m, error);
    m->fold_constants = true;
    if (!wasm_decode(bytes.bytes, bytes.len, m)) return m->failed;
    int rc = wasm_refuse_other_host(m, error);
    if (rc) return rc;
    if (m->externref)
        return dsdn_fail(error, DSDN_E_FORMAT, "the type externref %s", wasm_advice(WASM_FEATURE_EXTERNREF));
    unit->functions = calloc(m->functions.cnt + 1ull, sizeof *unit->functions);
    unit->data = calloc(m->data.cnt + 1ull, sizeof *unit->data);
    return unit->functions && unit->data ? DSDN_OK : no_memory(error);
}

static void release(struct link_unit *unit)
{
    wasm_module_free(&unit->m);
    free(unit->functions);
    free(unit->data);
    free(unit->exits);
}

static void place(struct link_plan *plan)
{
    struct link_unit *program = &plan->program, *adapter = &plan->adapter;
    program->shift_bytes = plan->reserve_bytes;
    program->first_global = LINK_EXITING + 1;
    adapter->first_global = program->first_global + program->m.globals.cnt;
    adapter->first_type = program->m.types.cnt;
    adapter->first_table = program->m.tables.cnt;
    adapter->first_element = program->m.elements.cnt;
    plan->first_own_type = adapter->first_type + adapter->m.types.cnt;
}

static int join(struct link_plan *plan, bool counts_file_calls, struct dsdn_wasi_linked *out, struct dsdn_error *error)
{
    struct link_writer w = {0};
    place(plan);
    if (counts_file_calls) out->counter = plan->counter = plan->adapter.first_global + plan->adapter.m.globals.cnt;
    if (!link_find_exits(plan) || !link_keep_names(plan, out)) return no_memory(error);
    int rc = check_growth(plan, error);
    if (rc) return rc;
    link_put_module(&w, plan);
    out->module = w.bytes;
    out->len = w.len;
    out->stack_above_data = wasm_stack_above_data(&plan->program.m);
    if (w.failed) return no_memory(error);
    return check_bytes(w.len, "bytes after linking", error);
}

static int link_both(struct dsdn_view program, struct dsdn_view adapter, const struct dsdn_wasi_link_options *options,
                     struct dsdn_wasi_linked *out, struct dsdn_error *error)
{
    uint32_t reserve_bytes = options->reserve_bytes;
    *out = (struct dsdn_wasi_linked){0};
    if (reserve_bytes % LINK_PAGE || reserve_bytes / LINK_PAGE > WASM_PAGES_SMALL)
        return dsdn_fail(error, DSDN_E_USAGE, "the reserve must be a multiple of %u bytes, and at most %u",
                         LINK_PAGE, WASM_PAGES_SMALL * LINK_PAGE);
    struct link_plan *plan = calloc(1, sizeof *plan);
    if (!plan) return no_memory(error);
    plan->large = options->large;
    plan->reserve_bytes = reserve_bytes ? reserve_bytes : DSDN_WASI_RESERVE_DEFAULT;
    uint8_t *initialized = NULL;
    size_t len = 0;
    int rc = check_size(program, error);
    if (!rc) rc = dsdn_wasm_initialize(program, &initialized, &len, error);
    if (initialized) program = (struct dsdn_view){initialized, len};
    if (!rc) rc = decode(&plan->program, program, error);
    if (!rc) rc = decode(&plan->adapter, adapter, error);
    if (!rc) rc = link_resolve(plan, error);
    if (!rc) rc = check_memory(plan, error);
    if (!rc) rc = check_segments(&plan->program.m, error);
    if (!rc) rc = check_segments(&plan->adapter.m, error);
    if (!rc) rc = join(plan, options->counts_file_calls, out, error);
    release(&plan->program);
    release(&plan->adapter);
    free(plan);
    free(initialized);
    if (rc) dsdn_wasi_linked_free(out);
    return rc;
}

int dsdn_wasi_link_with(struct dsdn_view program, struct dsdn_view adapter, uint32_t reserve_bytes,
                        struct dsdn_wasi_linked *out, struct dsdn_error *error)
{
    return link_both(program, adapter, &(struct dsdn_wasi_link_options){.reserve_bytes = reserve_bytes}, out, error);
}

int dsdn_wasi_link(struct dsdn_view program, uint32_t reserve_bytes, struct dsdn_wasi_linked *out,
                   struct dsdn_error *error)
{
    return dsdn_wasi_link_as(program, &(struct dsdn_wasi_link_options){.reserve_bytes = reserve_bytes}, out, error);
}

int dsdn_wasi_link_as(struct dsdn_view program, const struct dsdn_wasi_link_options *options, struct dsdn_wasi_linked *out,
                      struct dsdn_error *error)
{
    if (!dsdn_wasi_is_linked(program)) return link_both(program, dsdn_wasi_adapter(), options, out, error);
    *out = (struct dsdn_wasi_linked){0};
    if (options->reserve_bytes)
        return dsdn_fail(error, DSDN_E_USAGE, "the module is already linked; to change its reserve, link the original program");
    int rc = check_bytes(program.len, "bytes after linking", error);
    if (rc) return rc;
    out->module = malloc(program.len);
    if (!out->module) return no_memory(error);
    memcpy(out->module, program.bytes, program.len);
    out->len = program.len;
    return DSDN_OK;
}

void dsdn_wasi_linked_free(struct dsdn_wasi_linked *linked)
{
    for (uint32_t i = 0; i < linked->name_cnt; i++) free(linked->names[i]);
    free(linked->names);
    free(linked->module);
    *linked = (struct dsdn_wasi_linked){0};
}
