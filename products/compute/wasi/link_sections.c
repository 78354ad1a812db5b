/* Writes the sections of the linked module from the two decoded ones. */
#include <stdlib.h>

#include "products/compute/wasi/link_plan.h"

enum { ADDRESSABLE_PAGES = 65536 };

/* ---- types, functions, tables, memory and globals ---- */

static void put_types(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, plan->first_own_type + OWN_CNT);
    LINK_EACH_UNIT(unit, plan)
        for (uint32_t i = 0; i < unit->m.types.cnt; i++) {
            const struct wasm_type *type = &unit->m.types.at[i];
            const uint8_t *values = unit->m.values.at + type->values;
            LINK_PUT(w, LINK_FUNCTION_TYPE);
            link_put_name(w, values, type->params);
            link_put_name(w, values + type->params, type->results);
        }
    link_put_own_types(w);
}

static void put_imports(struct link_writer *w, const struct link_plan *plan)
{
    const struct link_unit *adapter = &plan->adapter;
    link_put_u32(w, plan->host_cnt);
    for (uint32_t i = 0; i < adapter->m.imports.cnt; i++) {
        const struct wasm_import *import = &adapter->m.imports.at[i];
        if (adapter->functions[i] >= plan->host_cnt) continue;
        link_put_name(w, import->module.bytes, import->module.len);
        link_put_name(w, import->name.bytes, import->name.len);
        link_put_indexed(w, WASM_FUNCTION, adapter->first_type + adapter->m.functions.at[i].type);
    }
    if (!plan->large) return;
    link_put_name(w, "dsdn", strlen("dsdn"));
    link_put_name(w, WASM_LARGE_IMPORT, strlen(WASM_LARGE_IMPORT));
    link_put_indexed(w, WASM_FUNCTION, plan->first_own_type + OWN_RESERVE); /* which has the same type */
}

static uint32_t body_cnt(const struct link_plan *plan)
{
    return plan->first_own + OWN_CNT - plan->host_cnt;
}

static void put_functions(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, body_cnt(plan));
    LINK_EACH_UNIT(unit, plan)
        for (uint32_t i = unit->m.imports.cnt; i < unit->m.functions.cnt; i++)
            link_put_u32(w, unit->first_type + unit->m.functions.at[i].type);
    for (uint32_t i = 0; i < OWN_CNT; i++) link_put_u32(w, plan->first_own_type + i);
}

static void put_limits(struct link_writer *w, uint32_t least, uint32_t most)
{
    link_put_indexed(w, most != WASM_NONE, least);
    if (most != WASM_NONE) link_put_u32(w, most);
}

static void put_tables(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, plan->program.m.tables.cnt + plan->adapter.m.tables.cnt);
    LINK_EACH_UNIT(unit, plan)
        for (uint32_t i = 0; i < unit->m.tables.cnt; i++) {
            LINK_PUT(w, WASM_FUNCREF);
            put_limits(w, unit->m.tables.at[i].least, unit->m.tables.at[i].most);
        }
}

static void put_memory(struct link_writer *w, const struct link_plan *plan)
{
    const struct wasm_module *m = &plan->program.m;
    struct wasm_thing own = m->memories.cnt ? m->memories.at[0] : (struct wasm_thing){0};
    uint32_t reserve = plan->reserve_bytes / LINK_PAGE;
    link_put_u32(w, 1);
    put_limits(w, own.least + reserve, own.most <= ADDRESSABLE_PAGES - reserve ? own.most + reserve : WASM_NONE);
}

/* A constant expression for a function of the unit, or for null (WASM_NONE). */
static void put_reference(struct link_writer *w, const struct link_unit *unit, uint32_t function)
{
    if (function == WASM_NONE)
        link_put_constant(w, WASM_FUNCREF, 0);
    else
        link_put_indexed(w, WASM_REF_FUNC, unit->functions[function]);
    LINK_PUT(w, WASM_END);
}

static void put_number(struct link_writer *w, uint8_t type, uint64_t bits)
{
    link_put_constant(w, type, bits);
    LINK_PUT(w, WASM_END);
}

static void put_globals(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, plan->adapter.first_global + plan->adapter.m.globals.cnt + (plan->counter != 0));
    LINK_PUT(w, WASM_I32, true); /* EXITING */
    put_number(w, WASM_I32, 0);
    LINK_EACH_UNIT(unit, plan)
        for (uint32_t i = 0; i < unit->m.globals.cnt; i++) {
            const struct wasm_thing *global = &unit->m.globals.at[i];
            LINK_PUT(w, global->value, global->can_change);
            if (global->init == WASM_OF_FUNCTION)
                put_reference(w, unit, (uint32_t)global->bits);
            else
                put_number(w, global->value, global->bits);
        }
    if (!plan->counter) return;
    LINK_PUT(w, WASM_I64, true);
    put_number(w, WASM_I64, 0);
}

static void put_exports(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, 2);
    link_put_name(w, "dsdn_run", strlen("dsdn_run"));
    link_put_indexed(w, WASM_FUNCTION, plan->run);
    link_put_name(w, LINK_MARK, strlen(LINK_MARK));
    link_put_indexed(w, WASM_MEMORY, 0);
}

/* ---- element segments ---- */

/* The flags of a segment whose elements are expressions. */
enum { PASSIVE = 5, ACTIVE = 6, DECLARATIVE = 7 };

static void put_segment(struct link_writer *w, const struct link_unit *unit, const struct wasm_segment *s)
{
    if (s->into == WASM_NONE) {
        LINK_PUT(w, s->declared ? DECLARATIVE : PASSIVE);
    } else {
        link_put_indexed(w, ACTIVE, unit->first_table + s->into);
        put_number(w, WASM_I32, s->bits);
    }
    link_put_indexed(w, WASM_FUNCREF, s->cnt);
    for (uint32_t i = 0; i < s->cnt; i++) put_reference(w, unit, unit->m.references.at[s->first + i]);
}

/* An export allows ref.func to name a function.  The exports are gone, so a segment declares the same functions. */
static void put_exported(struct link_writer *w, const struct link_unit *unit)
{
    const struct wasm_module *m = &unit->m;
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < m->exports.cnt; i++) cnt += m->exports.at[i].kind == WASM_FUNCTION;
    LINK_PUT(w, DECLARATIVE);
    link_put_indexed(w, WASM_FUNCREF, cnt);
    for (uint32_t i = 0; i < m->exports.cnt; i++)
        if (m->exports.at[i].kind == WASM_FUNCTION) put_reference(w, unit, m->exports.at[i].number);
}

static void put_elements(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, plan->program.m.elements.cnt + plan->adapter.m.elements.cnt + 2);
    LINK_EACH_UNIT(unit, plan)
        for (uint32_t i = 0; i < unit->m.elements.cnt; i++) put_segment(w, unit, &unit->m.elements.at[i]);
    LINK_EACH_UNIT(unit, plan) put_exported(w, unit);
}

/* ---- the module ---- */

static void put_code(struct link_writer *w, const struct link_plan *plan)
{
    link_put_u32(w, body_cnt(plan));
    LINK_EACH_UNIT(unit, plan) link_put_bodies(w, plan, unit);
    link_put_own_bodies(w, plan);
}

static size_t begin_section(struct link_writer *w, enum link_section id)
{
    LINK_PUT(w, (uint8_t)id);
    return w->len;
}

static void put_section(struct link_writer *w, const struct link_plan *plan, enum link_section id,
                        void (*put)(struct link_writer *w, const struct link_plan *plan))
{
    size_t start = begin_section(w, id);
    put(w, plan);
    link_end_part(w, start);
}

void link_put_module(struct link_writer *w, struct link_plan *plan)
{
    /* The data section comes last, but its count and its numbering are needed before the code. */
    struct link_writer data = {0};
    uint32_t data_cnt = 0;
    link_put_data(&data, &plan->program, &data_cnt);
    link_put_data(&data, &plan->adapter, &data_cnt);

    link_put(w, LINK_HEADER, LINK_HEADER_LEN);
    put_section(w, plan, SECTION_TYPES, put_types);
    put_section(w, plan, SECTION_IMPORTS, put_imports);
    put_section(w, plan, SECTION_FUNCTIONS, put_functions);
    put_section(w, plan, SECTION_TABLES, put_tables);
    put_section(w, plan, SECTION_MEMORIES, put_memory);
    put_section(w, plan, SECTION_GLOBALS, put_globals);
    put_section(w, plan, SECTION_EXPORTS, put_exports);
    put_section(w, plan, SECTION_ELEMENTS, put_elements);
    size_t start = begin_section(w, SECTION_DATA_COUNT);
    link_put_u32(w, data_cnt);
    link_end_part(w, start);
    put_section(w, plan, SECTION_CODE, put_code);
    start = begin_section(w, SECTION_DATA);
    link_put_u32(w, data_cnt);
    link_put(w, data.bytes, data.len);
    link_end_part(w, start);

    w->failed |= data.failed;
    free(data.bytes);
}
