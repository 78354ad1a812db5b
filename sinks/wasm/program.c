#include "sinks/wasm/program.h"

#include <stdlib.h>

#include "sinks/wasm/advice.h"
#include "sinks/wasm/stack.h"

/* ---- what a workload may import, and what becomes of it ---- */

static const uint8_t i32s[4] = {0x7F, 0x7F, 0x7F, 0x7F};

static const struct host {
    const char *name;
    uint8_t params, results, more; /* more: zeros that the operation takes besides */
    struct dsdn_wasm_cell cell;
} hosts[] = {
    {"input_size", 0, 1, 0, {DSDN_WASM_size, DSDN_WASM_INPUT, 0, 0}},
    {"input_read", 3, 1, 1, {DSDN_WASM_read, DSDN_WASM_INPUT, 0, 0}},
    {"output_write", 2, 1, 0, {DSDN_WASM_output_write, 0, 0, DSDN_WASM_OUTPUT_MAX}},
    {"store_size", 0, 1, 0, {DSDN_WASM_size, DSDN_WASM_STORE, 0, 0}},
    {"store_read", 3, 1, 1, {DSDN_WASM_read, DSDN_WASM_STORE, 0, 0}},
    {"store_write", 3, 1, 0, {DSDN_WASM_store_write, 0, 0, DSDN_WASM_STORE_MAX}},
    {"log", 3, 0, 0, {DSDN_WASM_log, 0, 0, 0}},
    {"abort", 1, 0, 0, {DSDN_WASM_abort, 0, 0, 0}},
    {WASM_LARGE_IMPORT, 0, 1, 0, {DSDN_WASM_const, 0, 0, WASM_PAGES_MAX}},
};

/* A type of i32 alone. */
static bool has_type(const struct wasm_module *m, uint32_t function, uint32_t params, uint32_t results)
{
    const struct wasm_type *type = &m->types.at[m->functions.at[function].type];
    return type->params == params && type->results == results &&
           wasm_same(m->values.at + type->values, i32s, params + results);
}

/* An import becomes a function of its own, so that it can be called, stand in a table and be proven like any
 * other. */
static bool add_stub(struct wasm_world *w, const struct host *host, uint32_t type)
{
    bool ok =
        wasm_world_function(w) && wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_enter, 0, type, 0});
    for (uint32_t i = 0; i < host->params; i++)
        ok = ok && wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_local_get, 0, i, 0});
    for (uint32_t i = 0; i < host->more; i++)
        ok = ok && wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_const, 0, 0, 0});
    return ok && wasm_world_cell(w, host->cell) &&
           wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_return, host->results, host->params, 0});
}

static int add_imports(struct wasm_world *w, const struct wasm_module *m, struct wasm_place *places,
                       struct dsdn_error *error)
{
    for (uint32_t i = 0; i < m->imports.cnt; i++) {
        const struct wasm_import *import = &m->imports.at[i];
        const struct host *host = NULL;
        for (size_t k = 0; k < sizeof hosts / sizeof *hosts; k++)
            if (import->kind == WASM_FUNCTION && wasm_named(import->module, "dsdn") &&
                wasm_named(import->name, hosts[k].name))
                host = &hosts[k];
        char name[WASM_IMPORT_NAME];
        if (!host)
            return dsdn_fail(error, DSDN_E_FORMAT, "the module imports %s, which is not available to workloads",
                             wasm_import_name(import, name));
        /* Only functions are imported, so import i is function i. */
        if (!has_type(m, i, host->params, host->results))
            return dsdn_fail(error, DSDN_E_FORMAT, "the module imports dsdn.%s with the wrong type",
                             host->name);
        places[i].at = w->cells.cnt;
        if (!add_stub(w, host, m->types.at[m->functions.at[i].type].same))
            return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for imports");
    }
    return 0;
}

/* ---- the program ---- */

static uint64_t slots_of(const struct wasm_module *m)
{
    uint64_t slots = (uint64_t)m->globals.cnt + m->data.cnt + m->elements.cnt;
    for (uint32_t i = 0; i < m->tables.cnt; i++)
        slots += 1 + (m->tables.at[i].most < WASM_ENTRIES_MAX ? m->tables.at[i].most : WASM_ENTRIES_MAX);
    return slots;
}

/* The length of area CONST. */
static uint64_t const_bytes(const struct wasm_module *m)
{
    uint64_t bytes = 8ull * m->references.cnt;
    for (uint32_t i = 0; i < m->data.cnt; i++) bytes += (m->data.at[i].bytes.len + 7) & ~7ull;
    return bytes;
}

static int refuse(const struct wasm_module *m, struct dsdn_error *error)
{
    uint32_t entry = wasm_exported_function(m, "dsdn_run");
    int rc = wasm_refuse_other_host(m, error);
    if (rc) return rc;
    if (m->externref)
        return dsdn_fail(error, DSDN_E_FORMAT, "the type externref %s", wasm_advice(WASM_FEATURE_EXTERNREF));
    if (entry == WASM_NONE || !has_type(m, entry, 0, 1))
        return dsdn_fail(error, DSDN_E_FORMAT, "the module exports no function dsdn_run that returns an i32");
    if (slots_of(m) > WASM_SLOTS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "globals, segments and tables take %llu slots; the limit is %u",
                         (unsigned long long)slots_of(m), WASM_SLOTS_MAX);
    if (const_bytes(m) > DSDN_WASM_CONST_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "data and element segments take %llu bytes; the limit is %llu",
                         (unsigned long long)const_bytes(m), DSDN_WASM_CONST_MAX);
    return 0;
}

/* Earlier releases refused every module for which this is true, so none of their programs gets another hash. */
static bool is_large(const struct wasm_module *m, size_t len, uint64_t cells)
{
    for (uint32_t i = 0; i < m->imports.cnt; i++)
        if (wasm_named(m->imports.at[i].name, WASM_LARGE_IMPORT)) return true;
    return len > DSDN_WASM_MODULE_SMALL || cells > WASM_CELLS_SMALL || (m->memories.cnt && m->memories.at[0].least > WASM_PAGES_SMALL);
}

/* Cell 0 is nobody's; from 1 on stands what begins. */
static int build(struct dsdn_wasm_program *p, const struct wasm_module *m, size_t len, struct dsdn_error *error)
{
    struct wasm_world *w = &p->world;
    struct wasm_linked linked = {0};
    uint32_t starts = 1, start = m->start, run = wasm_exported_function(m, "dsdn_run");
    struct wasm_place *imports = calloc(m->imports.cnt + 1ull, sizeof *imports);
    w->memory = wasm_room_new();
    bool ok = imports && w->memory && wasm_world_function(w) &&
              wasm_world_cell(w, (struct dsdn_wasm_cell){0, 0, 0, 0}) && wasm_world_function(w);
    if (start != WASM_NONE)
        ok = ok && wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_call, 0, 0, 0}), starts = 2;
    ok = ok && wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_call, 0, 0, 0}) &&
         wasm_world_cell(w, (struct dsdn_wasm_cell){DSDN_WASM_exit, 0, 0, 0});
    int rc = ok ? add_imports(w, m, imports, error)
                : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a program");
    uint64_t cells = w->cells.cnt + (uint64_t)m->cells.cnt;
    w->large = is_large(m, len, cells);
    if (!rc && w->large && m->only_small)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the module needs more than 64 MiB of memory or %u instructions", WASM_CELLS_SMALL);
    if (!rc && cells > WASM_CELLS_MAX)
        rc = dsdn_fail(error, DSDN_E_TOO_LARGE, "the module has more than %u instructions", WASM_CELLS_MAX);
    if (!rc) rc = wasm_link(w, m, imports, NULL, &linked, error);
    if (!rc) {
        if (start != WASM_NONE) w->cells.at[1].a = linked.functions[start].at;
        w->cells.at[starts].a = linked.functions[run].at;
        p->globals = m->globals.cnt;
        p->code.world = w;
        if (!wasm_translate(&p->code)) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a program");
    }
    free(imports);
    wasm_linked_free(&linked);
    return rc;
}

/* Hashes an area; pages of zeros at its end cost nothing but a look. */
static bool hash_area(struct dsdn_wasm_program *p, enum dsdn_wasm_area area, const uint8_t *bytes,
                      uint64_t len, uint64_t most)
{
    struct wasm_tree *tree = &p->trees[area];
    struct wasm_page pages[64];
    uint8_t last[DSDN_WASM_PAGE] = {0};
    if (!wasm_tree_init(tree, most)) return false;
    for (uint64_t at = 0; at < len;) {
        uint32_t cnt = 0;
        for (; at < len && cnt < 64; at += DSDN_WASM_PAGE) {
            bool whole = len - at >= DSDN_WASM_PAGE;
            if (!whole) memcpy(last, bytes + at, len - at);
            pages[cnt++] = (struct wasm_page){(uint32_t)(at / DSDN_WASM_PAGE), whole ? bytes + at : last};
        }
        wasm_tree_update(tree, pages, cnt);
    }
    p->areas[area].len = len;
    memcpy(p->areas[area].root, wasm_tree_node(tree, DSDN_WASM_LEVELS, 0), 32);
    return true;
}

static int hash(struct dsdn_wasm_program *p, struct dsdn_error *error)
{
    const struct wasm_world *w = &p->world;
    uint64_t code = 16ull * w->cells.cnt, vars = 8ull * w->vars.cnt;
    if (!hash_area(p, DSDN_WASM_CODE, (const uint8_t *)w->cells.at, code, code) ||
        !hash_area(p, DSDN_WASM_CONST, w->consts.at, w->consts.cnt, w->consts.cnt) ||
        !hash_area(p, DSDN_WASM_VARS, (const uint8_t *)w->vars.at, vars, vars) ||
        !hash_area(p, DSDN_WASM_MEMORY, w->memory, w->memory_len, w->large ? DSDN_WASM_MEMORY_MAX : DSDN_WASM_SMALL_MAX))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the hashes of a program");
    dsdn_wasm_program_hash(p->areas, p->id);
    return 0;
}

enum limits { LIMITS_USUAL, LIMITS_SMALL, LIMITS_ANY_UNREACHED };

static int load(const uint8_t *module, size_t len, enum limits limits, struct dsdn_wasm_program **out, struct dsdn_error *error)
{
    *out = NULL;
    uint32_t most = limits == LIMITS_SMALL ? DSDN_WASM_MODULE_SMALL : WASM_MODULE_MAX;
    if (len > most) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the module has %zu bytes; the limit is %u", len, most);
    struct wasm_module *m = malloc(sizeof *m);
    struct dsdn_wasm_program *p = calloc(1, sizeof *p);
    int rc = m && p ? 0 : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a program");
    if (!rc) {
        wasm_module_init(m, error);
        m->any_unreached = limits == LIMITS_ANY_UNREACHED;
        m->only_small = limits == LIMITS_SMALL;
        rc = wasm_decode(module, len, m) ? 0 : m->failed;
        if (!rc) rc = refuse(m, error);
        if (!rc) rc = build(p, m, len, error);
        if (!rc) rc = hash(p, error);
        if (!rc) p->stack_above_data = wasm_stack_above_data(m);
        wasm_module_free(m);
    }
    free(m);
    if (rc) dsdn_wasm_unload(p);
    if (!rc) *out = p;
    return rc;
}

int dsdn_wasm_load(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error)
{
    return load(module, len, LIMITS_USUAL, out, error);
}

int dsdn_wasm_load_small(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error)
{
    return load(module, len, LIMITS_SMALL, out, error);
}

int dsdn_wasm_reload(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error)
{
    return load(module, len, len <= DSDN_WASM_MODULE_MAX_V2 ? LIMITS_ANY_UNREACHED : LIMITS_USUAL, out, error);
}

void dsdn_wasm_unload(struct dsdn_wasm_program *p)
{
    if (!p) return;
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) wasm_tree_free(&p->trees[i]);
    wasm_room_free(p->world.memory);
    wasm_world_free(&p->world);
    wasm_code_free(&p->code);
    free(p);
}

const uint8_t *dsdn_wasm_program_id(const struct dsdn_wasm_program *p)
{
    return p->id;
}

bool dsdn_wasm_is_large(const struct dsdn_wasm_program *p)
{
    return p->world.large;
}

bool dsdn_wasm_stack_above_data(const struct dsdn_wasm_program *p)
{
    return p->stack_above_data;
}
