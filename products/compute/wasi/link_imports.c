/* Numbers the functions of the linked module, and resolves the imports of the program and of the adapter. */
#include "products/compute/wasi/link_plan.h"
#include "sinks/wasm/advice.h"

static const struct wasm_type *type_of(const struct wasm_module *m, uint32_t function)
{
    return &m->types.at[m->functions.at[function].type];
}

static bool same_type(const struct wasm_module *a, uint32_t in_a, const struct wasm_module *b, uint32_t in_b)
{
    const struct wasm_type *x = type_of(a, in_a), *y = type_of(b, in_b);
    return x->params == y->params && x->results == y->results &&
           wasm_same(a->values.at + x->values, b->values.at + y->values, (size_t)x->params + x->results);
}

/* Gives the unit's own functions the numbers from `next` on, and returns the first one that is still free. */
static uint32_t number_functions(struct link_unit *unit, uint32_t next)
{
    for (uint32_t i = 0; i < unit->m.functions.cnt; i++)
        if (unit->m.functions.at[i].first != WASM_NONE) unit->functions[i] = next++;
    return next;
}

/* ---- the adapter ---- */

/* The loader checks the imports of `dsdn`, and the types of all of them. */
static int resolve_adapter(struct link_plan *plan, struct dsdn_error *error)
{
    struct link_unit *adapter = &plan->adapter;
    const struct wasm_module *m = &adapter->m;
    char name[WASM_IMPORT_NAME];
    for (uint32_t i = 0, hosts = 0; i < m->imports.cnt; i++) {
        const struct wasm_import *import = &m->imports.at[i];
        bool function = import->kind == WASM_FUNCTION, guest = function && wasm_named(import->module, "guest");
        if (function && wasm_named(import->module, "dsdn"))
            adapter->functions[i] = hosts++;
        else if (guest && wasm_named(import->name, "_start"))
            adapter->functions[i] = link_own(plan, OWN_START);
        else if (guest && wasm_named(import->name, "reserve"))
            adapter->functions[i] = link_own(plan, OWN_RESERVE);
        else
            return dsdn_fail(error, DSDN_E_FORMAT, "the adapter imports %s", wasm_import_name(import, name));
    }
    uint32_t run = wasm_exported_function(m, "dsdn_run"), proc_exit = wasm_exported_function(m, "proc_exit");
    if (run == WASM_NONE || proc_exit == WASM_NONE || m->start != WASM_NONE)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the adapter must export dsdn_run and proc_exit, and have no start function");
    plan->run = adapter->functions[run];
    plan->proc_exit = adapter->functions[proc_exit];
    return DSDN_OK;
}

/* ---- the program ---- */

/* The adapter's function for a WASI call, or WASM_NONE. */
static uint32_t system_call(const struct wasm_module *adapter, struct dsdn_view name)
{
    if (wasm_named(name, "dsdn_run")) return WASM_NONE;
    for (uint32_t i = 0; i < adapter->exports.cnt; i++) {
        const struct wasm_export *export = &adapter->exports.at[i];
        if (export->kind == WASM_FUNCTION && export->name.len == name.len &&
            wasm_same(export->name.bytes, name.bytes, name.len))
            return export->number;
    }
    return WASM_NONE;
}

/* Returns NULL, or why the import cannot be resolved.  All imports before this one are functions. */
static const char *resolve_import(struct link_plan *plan, uint32_t index)
{
    const struct wasm_import *import = &plan->program.m.imports.at[index];
    if (import->kind == WASM_MEMORY) return "but must define its own memory.  Link it without -Wl,--import-memory";
    if (import->kind == WASM_TABLE) return "but must define its own table.  Link it without -Wl,--import-table";
    if (import->kind == WASM_GLOBAL) return "but cannot import globals.  Link it without -shared and -pie";
    if (wasm_named(import->module, "dsdn"))
        return "but a WASI program cannot use the functions of dsdn.h.  Use standard input and output, or compile "
               "without WASI (clang: --target=wasm32 -nostdlib; Rust: --target wasm32-unknown-unknown)";
    if (!wasm_named(import->module, LINK_WASI))
        return "but only " LINK_WASI " is available.  Define the function, and link without -Wl,--allow-undefined";
    uint32_t function = system_call(&plan->adapter.m, import->name);
    if (function == WASM_NONE) return "which is not a function of WASI preview 1.  Remove the code that calls it";
    if (!same_type(&plan->program.m, index, &plan->adapter.m, function))
        return "but with another type than WASI preview 1 gives it.  Correct its declaration";
    bool exits = wasm_named(import->name, "proc_exit");
    plan->program.functions[index] = exits ? link_own(plan, OWN_EXIT) : plan->adapter.functions[function];
    return NULL;
}

static int resolve_start(struct link_plan *plan, struct dsdn_error *error)
{
    const struct wasm_module *m = &plan->program.m;
    uint32_t start = wasm_exported_function(m, "_start");
    if (wasm_exported_function(m, "_initialize") != WASM_NONE)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the module is a WASI reactor (it exports _initialize), and only commands can run.  Build "
                         "a program with a main function (clang: -mexec-model=command; Rust: a binary, not a "
                         "cdylib; Go: -buildmode=exe)");
    if (start == WASM_NONE)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "the module imports WASI but exports no function _start.  Build a program with a main "
                         "function (clang: without -nostartfiles and -Wl,--no-entry; Rust: a binary, not a cdylib)");
    if (type_of(m, start)->params || type_of(m, start)->results)
        return dsdn_fail(error, DSDN_E_FORMAT, "the function _start must have no parameters and no results");
    plan->start = plan->program.functions[start];
    return DSDN_OK;
}

int link_resolve(struct link_plan *plan, struct dsdn_error *error)
{
    const struct wasm_module *program = &plan->program.m, *adapter = &plan->adapter.m;
    for (uint32_t i = 0; i < adapter->imports.cnt; i++)
        plan->host_cnt += wasm_named(adapter->imports.at[i].module, "dsdn");
    plan->host_cnt += plan->large;
    plan->first_own = number_functions(&plan->adapter, number_functions(&plan->program, plan->host_cnt));
    int rc = resolve_adapter(plan, error);
    for (uint32_t i = 0; !rc && i < program->imports.cnt; i++) {
        char name[WASM_IMPORT_NAME];
        const char *why = resolve_import(plan, i);
        if (why)
            rc = dsdn_fail(error, DSDN_E_FORMAT, "the program imports %s, %s",
                           wasm_import_name(&program->imports.at[i], name), why);
    }
    return rc ? rc : resolve_start(plan, error);
}
