#include "sinks/wasm/module.h"

#include "log/hash.h"

#include <stdlib.h>

void wasm_module_init(struct wasm_module *m, struct dsdn_error *error)
{
    memset(m, 0, sizeof *m);
    m->error = error;
    m->start = WASM_NONE;
}

void wasm_module_free(struct wasm_module *m)
{
    void *lists[] = {m->values.at, m->types.at,    m->imports.at,    m->functions.at,
                     m->tables.at, m->memories.at, m->globals.at,    m->exports.at,
                     m->data.at,   m->elements.at, m->references.at, m->cells.at};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) free(lists[i]);
}

bool wasm_module_failed(struct wasm_module *m, int code, uint64_t offset, const char *why)
{
    if (!m->failed) dsdn_fail_at(m->error, code, NULL, offset, "the module: %s", why);
    if (!m->failed) m->failed = code;
    return false;
}

static bool no_memory(struct wasm_module *m)
{
    return wasm_module_failed(m, DSDN_E_NO_MEMORY, DSDN_NO_OFFSET, "no memory for it");
}

/* More than `most` of something. */
static bool too_many(struct wasm_module *m, uint64_t cnt, uint64_t most, const char *what)
{
    if (cnt <= most) return false;
    if (!m->failed)
        m->failed = dsdn_fail(m->error, DSDN_E_TOO_LARGE, "the module has %llu %s; the limit is %llu",
                              (unsigned long long)cnt, what, (unsigned long long)most);
    return true;
}

/* ---- sections ---- */

bool wasm_add_type(struct wasm_module *m, const uint8_t *values, uint32_t params, uint32_t results)
{
    if (too_many(m, params, WASM_PARAMS_MAX, "parameters of a function") ||
        too_many(m, results, WASM_VALUES_MAX, "results of a function") ||
        too_many(m, m->types.cnt + 1ull, WASM_TYPES_MAX, "types"))
        return false;
    uint8_t digest[32];
    dsdn_sha256(values, params + results, digest);
    struct wasm_type type = {.same = m->types.cnt,
                             .digest = dsdn_load64(digest),
                             .params = (uint16_t)params,
                             .results = (uint16_t)results,
                             .values = m->values.cnt};
    for (uint32_t i = 0; i < m->types.cnt; i++) {
        const struct wasm_type *t = &m->types.at[i];
        if (t->digest == type.digest && t->same == i && t->params == params && t->results == results &&
            wasm_same(m->values.at + t->values, values, params + results)) {
            type.same = i;
            type.values = t->values;
            break;
        }
    }
    struct wasm_type *added = wasm_push(&m->types);
    if (!added) return no_memory(m);
    *added = type;
    if (type.same + 1 < m->types.cnt) return true;
    uint8_t *copy = wasm_append(&m->values, params + results);
    if (!copy) return no_memory(m);
    if (params + results) memcpy(copy, values, params + results);
    return true;
}

bool wasm_add_import(struct wasm_module *m, enum wasm_kind kind, struct dsdn_view module,
                     struct dsdn_view name)
{
    struct wasm_import *import = wasm_push(&m->imports);
    if (!import) return no_memory(m);
    *import = (struct wasm_import){kind, module, name};
    return true;
}

bool wasm_add_function(struct wasm_module *m, uint32_t type)
{
    if (too_many(m, m->functions.cnt + 1ull, WASM_FUNCTIONS_MAX, "functions")) return false;
    struct wasm_function *function = wasm_push(&m->functions);
    if (!function) return no_memory(m);
    *function = (struct wasm_function){type, WASM_NONE};
    return true;
}

static uint32_t bound(uint64_t most)
{
    return most < WASM_NONE ? (uint32_t)most : WASM_NONE;
}

bool wasm_add_table(struct wasm_module *m, uint8_t value, uint64_t least, uint64_t most)
{
    if (too_many(m, least, WASM_ENTRIES_MAX, "entries in a table") ||
        too_many(m, m->tables.cnt + 1ull, WASM_SLOTS_MAX, "tables"))
        return false;
    struct wasm_thing *table = wasm_push(&m->tables);
    if (!table) return no_memory(m);
    *table = (struct wasm_thing){.value = value, .least = (uint32_t)least, .most = bound(most)};
    return true;
}

bool wasm_add_memory(struct wasm_module *m, uint64_t least, uint64_t most)
{
    if (too_many(m, least, WASM_PAGES_MAX, "pages of memory")) return false;
    struct wasm_thing *memory = wasm_push(&m->memories);
    if (!memory) return no_memory(m);
    *memory = (struct wasm_thing){.least = (uint32_t)least, .most = bound(most)};
    return true;
}

bool wasm_add_global(struct wasm_module *m, uint8_t value, bool can_change)
{
    if (too_many(m, m->globals.cnt + 1ull, WASM_SLOTS_MAX, "globals")) return false;
    m->thing = wasm_push(&m->globals);
    if (!m->thing) return no_memory(m);
    m->thing->value = value;
    m->thing->can_change = can_change;
    return true;
}

bool wasm_add_export(struct wasm_module *m, enum wasm_kind kind, uint32_t number, struct dsdn_view name)
{
    struct wasm_export *export = wasm_push(&m->exports);
    if (!export) return no_memory(m);
    *export = (struct wasm_export){kind, number, name};
    return true;
}

uint32_t wasm_exported_function(const struct wasm_module *m, const char *name)
{
    for (uint32_t i = 0; i < m->exports.cnt; i++)
        if (m->exports.at[i].kind == WASM_FUNCTION && wasm_named(m->exports.at[i].name, name))
            return m->exports.at[i].number;
    return WASM_NONE;
}

bool wasm_set_start(struct wasm_module *m, uint32_t function)
{
    m->start = function;
    return true;
}

bool wasm_add_data(struct wasm_module *m, bool active)
{
    if (too_many(m, m->data.cnt + 1ull, WASM_SLOTS_MAX, "data segments")) return false;
    m->thing = NULL;
    m->segment = wasm_push(&m->data);
    if (!m->segment) return no_memory(m);
    m->segment->into = active ? 0 : WASM_NONE;
    return true;
}

bool wasm_set_bytes(struct wasm_module *m, struct dsdn_view bytes)
{
    m->segment->bytes = bytes;
    return true;
}

bool wasm_add_elements(struct wasm_module *m, uint32_t into, bool declared)
{
    if (too_many(m, m->elements.cnt + 1ull, WASM_SLOTS_MAX, "element segments")) return false;
    m->thing = NULL;
    m->segment = wasm_push(&m->elements);
    if (!m->segment) return no_memory(m);
    m->segment->into = into;
    m->segment->declared = declared;
    m->segment->first = m->references.cnt;
    return true;
}

bool wasm_add_reference(struct wasm_module *m, uint32_t function)
{
    uint32_t *reference = wasm_push(&m->references);
    if (!reference) return no_memory(m);
    *reference = function;
    m->segment->cnt++;
    return true;
}

bool wasm_set_init(struct wasm_module *m, enum wasm_init kind, uint64_t bits)
{
    *(m->thing ? &m->thing->init : &m->segment->init) = kind;
    *(m->thing ? &m->thing->bits : &m->segment->bits) = bits;
    return true;
}

/* ---- functions ---- */

static bool add(struct wasm_module *m, uint16_t op, uint32_t n, uint32_t a, uint64_t b)
{
    if (too_many(m, m->cells.cnt + 1ull, m->only_small ? WASM_CELLS_SMALL : WASM_CELLS_MAX, "instructions")) return false;
    struct dsdn_wasm_cell *cell = wasm_push(&m->cells);
    if (!cell) return no_memory(m);
    *cell = (struct dsdn_wasm_cell){op, (uint16_t)n, a, b};
    return true;
}

/* Slots of a frame below its operands: parameters, link, locals. */
static uint32_t below(const struct wasm_module *m)
{
    return m->type->params + 1u + m->locals;
}

bool wasm_body(struct wasm_module *m, uint32_t function)
{
    struct wasm_function *f = &m->functions.at[function];
    m->type = &m->types.at[f->type];
    f->first = m->cells.cnt;
    m->locals = m->dead = m->depth = 0;
    m->entered = false;
    m->live = true;
    m->frames[0] = (struct wasm_frame){.waiting = WASM_NONE, .unless = WASM_NONE, .values = m->type->results};
    return true;
}

bool wasm_add_locals(struct wasm_module *m, uint32_t cnt)
{
    if (too_many(m, (uint64_t)m->locals + cnt, WASM_LOCALS_MAX, "locals in a function")) return false;
    m->locals += cnt;
    return true;
}

bool wasm_count_call(struct wasm_module *m, uint32_t type)
{
    m->taken += m->types.at[type].params;
    return !too_many(m, m->taken, WASM_TAKEN_MAX, "operands for calls");
}

bool wasm_count_operands(struct wasm_module *m, size_t height)
{
    return m->any_unreached || !too_many(m, height, WASM_UNREACHED_MAX, "operands at a time in unreachable code");
}

uint32_t wasm_open_blocks(const struct wasm_module *m)
{
    return m->depth + m->dead;
}

/* All locals are known once there is an instruction. */
static bool enter(struct wasm_module *m)
{
    uint32_t left = m->locals;
    m->entered = true;
    do {
        uint32_t some = left < 64 ? left : 64;
        if (!add(m, DSDN_WASM_enter, some, m->type->same, 0)) return false;
        left -= some;
    } while (left);
    return true;
}

bool wasm_emit(struct wasm_module *m, uint16_t op, uint32_t a, uint64_t b, size_t height)
{
    if (!m->live) return true;
    if (too_many(m, height, WASM_OPERANDS_MAX, "operands at a time")) return false;
    if (!m->entered && !enter(m)) return false;
    uint32_t n = 0;
    switch (op) {
    case 0xAD: /* i64.extend_i32_u, */
    case 0xBC:
    case 0xBD:
    case 0xBE:
    case 0xBF: return true; /* reinterpretations: a slot is as it should be */
    case 0x2A: op = DSDN_WASM_i32_load; break;
    case 0x2B: op = DSDN_WASM_i64_load; break;
    case 0x38: op = DSDN_WASM_i32_store; break;
    case 0x39: op = DSDN_WASM_i64_store; break;
    case DSDN_WASM_call: n = m->types.at[m->functions.at[a].type].params; break;
    case DSDN_WASM_call_indirect:
        n = m->types.at[b].params;
        b = m->types.at[b].same;
        break;
    default: break;
    }
    if (!add(m, op, n, a, b)) return false;
    return op != DSDN_WASM_table_grow || add(m, DSDN_WASM_table_fill, 0, a, 0); /* what was added */
}

bool wasm_emit_local(struct wasm_module *m, uint16_t op, uint32_t local, size_t height)
{
    return wasm_emit(m, op, local < m->type->params ? local : local + 1, 0, height);
}

bool wasm_begin(struct wasm_module *m, enum wasm_block kind, size_t floor, size_t params, size_t results)
{
    if (too_many(m, m->depth + m->dead + 1ull, WASM_NESTING_MAX, "nested blocks") ||
        too_many(m, params, WASM_VALUES_MAX, "parameters of a block") ||
        too_many(m, results, WASM_VALUES_MAX, "results of a block"))
        return false;
    if (!m->live) {
        m->dead++;
        return true;
    }
    struct wasm_frame frame = {.kind = kind,
                               .waiting = WASM_NONE,
                               .unless = WASM_NONE,
                               .floor = (uint32_t)floor,
                               .values = (uint32_t)(kind == WASM_LOOP ? params : results)};
    if (kind == WASM_LOOP && !wasm_emit(m, DSDN_WASM_next, 0, 0, floor + params)) return false;
    if (kind == WASM_IF && !wasm_emit(m, DSDN_WASM_if, 0, 0, floor + params)) return false;
    frame.target = m->cells.cnt;
    if (kind == WASM_IF) frame.unless = m->cells.cnt - 1;
    m->frames[++m->depth] = frame;
    return true;
}

/* The cell that was written last leads to the end of the block. */
static void wait_for_end(struct wasm_module *m, struct wasm_frame *frame)
{
    m->cells.at[m->cells.cnt - 1].a = frame->waiting;
    frame->waiting = m->cells.cnt - 1;
}

bool wasm_else(struct wasm_module *m)
{
    if (m->dead) return true;
    struct wasm_frame *frame = &m->frames[m->depth];
    if (m->live) {
        if (!add(m, DSDN_WASM_else, 0, 0, 0)) return false;
        wait_for_end(m, frame);
    }
    m->cells.at[frame->unless].a = m->cells.cnt;
    frame->unless = WASM_NONE;
    m->live = true;
    return true;
}

bool wasm_end(struct wasm_module *m)
{
    if (m->dead) {
        m->dead--;
        return true;
    }
    struct wasm_frame *frame = &m->frames[m->depth];
    if (!m->entered && !enter(m)) return false;
    bool last = !m->depth, aimed_at = frame->waiting != WASM_NONE || frame->unless != WASM_NONE;
    if (!last && aimed_at && m->live && !add(m, DSDN_WASM_next, 0, 0, 0)) return false;
    for (uint32_t i = frame->waiting, before; i != WASM_NONE; i = before) {
        before = m->cells.at[i].a;
        m->cells.at[i].a = m->cells.cnt;
    }
    if (frame->unless != WASM_NONE) m->cells.at[frame->unless].a = m->cells.cnt;
    m->live = true;
    if (last) return add(m, DSDN_WASM_return, m->type->results, m->type->params, 0);
    m->depth--;
    return true;
}

static bool branch(struct wasm_module *m, uint16_t op, uint32_t depth)
{
    struct wasm_frame *frame = &m->frames[m->depth - depth];
    bool back = frame->kind == WASM_LOOP;
    if (!add(m, op, frame->values, frame->target, below(m) + frame->floor)) return false;
    if (!back) wait_for_end(m, frame);
    return true;
}

bool wasm_branch(struct wasm_module *m, uint16_t op, uint32_t depth)
{
    if (!m->live) return true;
    if (!m->entered && !enter(m)) return false;
    if (!branch(m, op, depth)) return false;
    m->live = op == DSDN_WASM_br_if;
    return true;
}

bool wasm_branches(struct wasm_module *m, const uint32_t *depths, uint32_t cnt, uint32_t otherwise)
{
    if (too_many(m, cnt, WASM_TARGETS_MAX, "targets of a br_table")) return false;
    if (!m->live) return true;
    if (!add(m, DSDN_WASM_br_table, 0, cnt, 0)) return false;
    for (uint32_t i = 0; i < cnt; i++)
        if (!branch(m, DSDN_WASM_br, depths[i])) return false;
    m->live = false;
    return branch(m, DSDN_WASM_br, otherwise);
}

bool wasm_leave(struct wasm_module *m, uint16_t op)
{
    if (!m->live) return true;
    if (!m->entered && !enter(m)) return false;
    m->live = false;
    if (op == DSDN_WASM_unreachable) return add(m, op, 0, 0, 0);
    return add(m, op, m->type->results, m->type->params, 0);
}
