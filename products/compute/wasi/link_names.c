/* Keeps the function names of both modules, for messages about traps.  They are not part of the linked module. */
#include <stdlib.h>

#include "log/typed.h"
#include "products/compute/wasi/link_plan.h"

enum { FUNCTION_NAMES = 1, NAME_LEN_MAX = 200 };

/* The first name of a function stays.  Imports are named by the module that defines them. */
static bool keep(struct dsdn_wasi_linked *out, const struct link_unit *unit, uint32_t function,
                 struct dsdn_view name)
{
    if (function < unit->m.imports.cnt || function >= unit->m.functions.cnt || !name.len) return true;
    char **kept = &out->names[unit->functions[function]];
    size_t len = name.len < NAME_LEN_MAX ? name.len : NAME_LEN_MAX;
    if (*kept) return true;
    *kept = malloc(len + 1);
    if (!*kept) return false;
    memcpy(*kept, name.bytes, len);
    (*kept)[dsdn_shown(*kept, len)] = 0;
    return true;
}

/* A damaged name section does not make a module invalid; reading just stops. */
static bool keep_name_section(struct dsdn_wasi_linked *out, const struct link_unit *unit)
{
    struct link_cursor section = link_find_section(unit->bytes, SECTION_CUSTOM, "name");
    while (link_more(&section)) {
        bool functions = link_byte(&section) == FUNCTION_NAMES;
        struct link_cursor c = link_part(&section);
        for (uint32_t cnt = functions ? link_u32(&c) : 0; cnt && link_more(&c); cnt--) {
            uint32_t function = link_u32(&c);
            if (!keep(out, unit, function, link_name(&c))) return false;
        }
    }
    return true;
}

bool link_keep_names(const struct link_plan *plan, struct dsdn_wasi_linked *out)
{
    out->names = calloc(plan->first_own, sizeof *out->names);
    if (!out->names) return false;
    out->name_cnt = plan->first_own;
    LINK_EACH_UNIT(unit, plan) {
        if (!keep_name_section(out, unit)) return false;
        for (uint32_t i = 0; i < unit->m.exports.cnt; i++) {
            const struct wasm_export *export = &unit->m.exports.at[i];
            if (export->kind == WASM_FUNCTION && !keep(out, unit, export->number, export->name)) return false;
        }
    }
    return true;
}

const char *dsdn_wasi_function_name(const struct dsdn_wasi_linked *linked, uint32_t function)
{
    return function < linked->name_cnt ? linked->names[function] : NULL;
}
