#include "products/ledger/module/program.h"

#include "log/hash.h"
#include "products/ledger/module/call.h"
#include "sinks/wasm/advice.h"

#include <stdlib.h>

#define REFUSE(...) dsdn_fail(error, DSDN_E_CATALOGUE, __VA_ARGS__)

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the module's code");
}

static bool has_type(const struct wasm_module *m, uint32_t function, const char *params)
{
    const struct wasm_type *type = &m->types.at[m->functions.at[function].type];
    if (type->params != strlen(params) || type->results != 1) return false;
    for (uint32_t i = 0; i <= type->params; i++)
        if (m->values.at[type->values + i] != (params[i] == 'I' ? WASM_I64 : WASM_I32)) return false;
    return true;
}

static const struct ledger_host_function *host_function(const struct wasm_import *import)
{
    if (import->kind != WASM_FUNCTION || !wasm_named(import->module, "dsdn_ledger")) return NULL;
    for (const struct ledger_host_function *f = ledger_host_functions; f->name; f++)
        if (wasm_named(import->name, f->name)) return f;
    return NULL;
}

static int check_interface(const struct wasm_module *m, struct dsdn_error *error)
{
    char name[WASM_IMPORT_NAME];
    for (uint32_t i = 0; i < m->imports.cnt; i++) {
        const struct ledger_host_function *f = host_function(&m->imports.at[i]);
        if (!f)
            return REFUSE(
                "the module imports %s; rules can call only the functions of dsdn_ledger, and have no clock, random numbers or files",
                wasm_import_name(&m->imports.at[i], name));
        if (!has_type(m, i, f->params))
            return REFUSE("the module imports dsdn_ledger.%s with the wrong type", f->name);
    }
    const uint32_t entry = wasm_exported_function(m, "dsdn_call");
    if (entry == WASM_NONE || !has_type(m, entry, "iii"))
        return REFUSE(
            "the module has no ledger's rules: it exports no function dsdn_call(i32, i32, i32) -> i32");
    if (m->start != WASM_NONE) return REFUSE("the module must not have a start function");
    if (m->externref) return REFUSE("the type externref %s", wasm_advice(WASM_FEATURE_EXTERNREF));
    return m->memories.cnt == 1 ? DSDN_OK : REFUSE("the module must have one memory");
}

/* Also keeps the memory and the tables from growing past the limits. */
static int apply_limits(struct wasm_module *m, struct dsdn_error *error)
{
    struct wasm_thing *memory = m->memories.at;
    unsigned long long slots = m->data.cnt + m->elements.cnt;
    for (uint32_t i = 0; i < m->tables.cnt; i++) {
        m->tables.at[i].most = m->tables.at[i].least;
        slots += 1 + m->tables.at[i].least;
    }
    if (memory->most > LEDGER_PAGES_MAX) memory->most = LEDGER_PAGES_MAX;
    if (memory->least > LEDGER_PAGES_MAX)
        return REFUSE("the module has %u pages of memory; the limit is %d (16 MiB)", memory->least,
                      LEDGER_PAGES_MAX);
    if (m->globals.cnt > LEDGER_GLOBALS_MAX)
        return REFUSE("the module has %u globals; the limit is %d", m->globals.cnt, LEDGER_GLOBALS_MAX);
    if (slots > LEDGER_SLOTS_MAX)
        return REFUSE("the module has %llu segments, tables and table entries; the limit is %d", slots,
                      LEDGER_SLOTS_MAX);
    return DSDN_OK;
}

/* Up to the end of the last data segment.  wasm_link refuses one that ends outside of the memory. */
static size_t image_len(const struct wasm_module *m)
{
    const uint64_t memory_len = (uint64_t)LEDGER_PAGE * m->memories.at->least;
    uint64_t len = 0;
    for (uint32_t i = 0; i < m->data.cnt; i++) {
        const struct wasm_segment *s = &m->data.at[i];
        const uint64_t end = s->init == WASM_BITS ? (s->bits & UINT32_MAX) + s->bytes.len : memory_len;
        if (s->into != WASM_NONE && end > len && end <= memory_len) len = end;
    }
    return (size_t)(len + DSDN_WASM_PAGE - 1) / DSDN_WASM_PAGE * DSDN_WASM_PAGE;
}

static bool add_function(struct wasm_world *w, const struct dsdn_wasm_cell *cells, uint32_t cnt)
{
    bool ok = wasm_world_function(w);
    for (uint32_t i = 0; ok && i < cnt; i++) ok = wasm_world_cell(w, cells[i]);
    return ok;
}

/* Cell 0 is nobody's, and a call begins at cell 1.  Then each import gets a function, whose constant the host
 * replaces by its result. */
static bool add_own_functions(struct wasm_world *w, const struct wasm_module *m, struct wasm_place *imports)
{
    static const struct dsdn_wasm_cell nobody[1],
        start[] = {{.op = DSDN_WASM_call, .n = LEDGER_CALL_PARAMS}, {.op = DSDN_WASM_exit}};
    bool ok = add_function(w, nobody, 1) && add_function(w, start, 2);
    for (uint32_t i = 0; ok && i < m->imports.cnt; i++) {
        const struct wasm_type *type = &m->types.at[m->functions.at[i].type];
        const struct dsdn_wasm_cell stub[LEDGER_STUB_STEPS + 1] = {
            {.op = DSDN_WASM_enter, .a = type->same},
            {.op = DSDN_WASM_const},
            {.op = WASM_HOST, .a = (uint32_t)(host_function(&m->imports.at[i]) - ledger_host_functions)},
            {.op = DSDN_WASM_return, .n = 1, .a = type->params}};
        imports[i].at = w->cells.cnt;
        ok = add_function(w, stub, LEDGER_STUB_STEPS + 1);
    }
    return ok;
}

static int link_module(struct ledger_program *p, const struct wasm_module *m, struct dsdn_error *error)
{
    struct wasm_linked linked = {0};
    struct wasm_place *imports = calloc(m->imports.cnt + 1u, sizeof *imports);
    p->global_cnt = m->globals.cnt;
    p->function_cnt = m->functions.cnt;
    p->import_cnt = m->imports.cnt;
    p->image_len = image_len(m);
    p->world.memory = calloc(p->image_len + 1, 1);
    p->code.world = &p->world;
    const bool ready = imports && p->world.memory && add_own_functions(&p->world, m, imports);
    int rc = ready ? wasm_link(&p->world, m, imports, NULL, &linked, error) : no_memory(error);
    if (ready && !rc) p->world.cells.at[1].a = linked.functions[wasm_exported_function(m, "dsdn_call")].at;
    if (!rc && WASM_HAS_FAST && !wasm_translate(&p->code)) rc = no_memory(error);
    while (ready && p->zeros_len < p->image_len && dsdn_zero32(p->world.memory + p->zeros_len))
        p->zeros_len += 32;
    wasm_linked_free(&linked);
    free(imports);
    return rc;
}

int ledger_program_load(struct ledger_program *p, struct dsdn_view module, struct dsdn_error *error)
{
    if (module.len > DSDN_RULES_MODULE_MAX)
        return REFUSE(
            "the module has %zu bytes; the limit is %u. Build it with optimization and without debugging information",
            module.len, DSDN_RULES_MODULE_MAX);
    struct wasm_module *m = malloc(sizeof *m);
    if (!m) return no_memory(error);
    wasm_module_init(m, error);
    int rc = wasm_decode(module.bytes, module.len, m) ? check_interface(m, error) : m->failed;
    if (!rc) rc = apply_limits(m, error);
    if (!rc) rc = link_module(p, m, error);
    if (!rc && !ledger_names_read(p, module)) rc = no_memory(error);
    wasm_module_free(m);
    free(m);
    if (!rc) dsdn_sha256(module.bytes, module.len, p->hash);
    if (!rc || rc == DSDN_E_NO_MEMORY) return rc;
    if (error) error->code = DSDN_E_CATALOGUE;
    return DSDN_E_CATALOGUE;
}

void ledger_program_free(struct ledger_program *p)
{
    if (WASM_HAS_FAST) wasm_code_free(&p->code);
    wasm_world_free(&p->world);
    free(p->world.memory);
    free(p->names);
}
