/* Decodes and validates the sections of a WebAssembly 2.0 module.  Function bodies are in body.c. */
#include <stdlib.h>

#include "sinks/wasm/advice.h"
#include "sinks/wasm/reader.h"

enum { TAG_KIND = 4, TAG_SECTION = 13, COMPONENT_LAYER = 1 };

/* ---- types ---- */

static bool read_type(struct wasm_reader *r)
{
    uint8_t form, type;
    uint32_t params, results;
    if (!wasm_read_byte(r, &form)) return false;
    if (form != 0x60) return wasm_invalid(r, "type form 0x%02X %s", form, wasm_advice(wasm_feature_of_type(form)));
    /* Each value type is one byte.  wasm_add_type refuses the lists that do not fit here. */
    uint8_t values[WASM_PARAMS_MAX + WASM_VALUES_MAX];
    if (!wasm_read_count(r, "a parameter list", &params)) return false;
    for (uint32_t i = 0; i < params; i++)
        if (!wasm_read_value_type(r, i < sizeof values ? &values[i] : &type)) return false;
    if (!wasm_read_count(r, "a result list", &results)) return false;
    for (uint32_t i = params; i < params + results; i++)
        if (!wasm_read_value_type(r, i < sizeof values ? &values[i] : &type)) return false;
    return wasm_add_type(r->m, values, params, results);
}

static bool read_limits(struct wasm_reader *r, uint32_t bound, uint32_t *least, uint32_t *most)
{
    enum { SHARED = 2, WIDE = 4, LAST_FLAGS = 7 }; /* further bits of has_most in later standards */
    uint8_t has_most;
    *least = 0;
    *most = WASM_NONE;
    if (!wasm_read_byte(r, &has_most)) return false;
    if (has_most > LAST_FLAGS) return wasm_invalid(r, "limits have the unknown flags 0x%02X", has_most);
    if (has_most & WIDE) return wasm_invalid(r, "a 64-bit memory or table %s", wasm_advice(WASM_FEATURE_MEMORY64));
    if (has_most & SHARED) return wasm_invalid(r, "a shared memory %s", wasm_advice(WASM_FEATURE_THREADS));
    if (!wasm_read_u32(r, least) || (has_most && !wasm_read_u32(r, most))) return false;
    if (*least > *most) return wasm_invalid(r, "the initial size %u is above the maximum %u", *least, *most);
    uint32_t largest = has_most ? *most : *least;
    return largest <= bound || wasm_invalid(r, "the size %u is above %u", largest, bound);
}

/* ---- constant expressions ---- */

struct constant {
    enum wasm_init kind;
    uint64_t bits;
};

static bool read_function_reference(struct wasm_reader *r, uint32_t *function)
{
    if (!wasm_read_index(r, r->m->functions.cnt, "function", function)) return false;
    r->declared[*function] = true;
    return true;
}

/* The rest of an extended constant expression: constants, add, sub and mul of one integer type, and `end`.
 * *value is its first constant, and then its result. */
static bool fold_expression(struct wasm_reader *r, uint8_t type, uint8_t opcode, uint64_t *value)
{
    bool wide = type == WASM_I64;
    const uint8_t constant = DSDN_WASM_const + wide, add = wide ? DSDN_WASM_i64_add : DSDN_WASM_i32_add;
    uint64_t stack[WASM_OPERANDS_MAX];
    uint32_t height = 0; /* of the operands below *value */
    while (opcode != WASM_END) {
        if (opcode == constant && height < WASM_OPERANDS_MAX) {
            stack[height++] = *value;
            if (!wasm_read_constant(r, opcode, &type, value)) return false;
        } else if (opcode >= add && opcode <= add + 2 && height) {
            uint64_t left = stack[--height];
            *value = opcode == add ? left + *value : opcode == add + 1 ? left - *value : left * *value;
        } else {
            return wasm_invalid(r, "opcode 0x%02X is not allowed at this point of a constant expression", opcode);
        }
        if (!wasm_read_byte(r, &opcode)) return false;
    }
    if (!wide) *value = (uint32_t)*value;
    return !height || wasm_invalid(r, "a constant expression leaves more than one value");
}

/* One instruction of the expected type, and `end`. */
static bool read_expression(struct wasm_reader *r, uint8_t expected, struct constant *out)
{
    uint8_t opcode, type, end;
    uint32_t index;
    *out = (struct constant){WASM_BITS, 0};
    if (!wasm_read_byte(r, &opcode)) return false;
    if ((opcode >= DSDN_WASM_const && opcode <= WASM_F64_CONST) || opcode == WASM_REF_NULL) {
        if (!wasm_read_constant(r, opcode, &type, &out->bits)) return false;
    } else if (opcode == WASM_REF_FUNC) {
        if (!read_function_reference(r, &index)) return false;
        *out = (struct constant){WASM_OF_FUNCTION, index};
        type = WASM_FUNCREF;
    } else if (opcode == DSDN_WASM_global_get) {
        if (!wasm_read_index(r, r->imported_globals, "imported global", &index)) return false;
        if (r->m->globals.at[index].can_change)
            return wasm_invalid(r, "a constant expression reads the mutable global %u", index);
        *out = (struct constant){WASM_OF_GLOBAL, index};
        type = r->m->globals.at[index].value;
    } else if (wasm_feature_of_opcode(0, opcode)) {
        return wasm_invalid(r, "opcode 0x%02X %s", opcode, wasm_advice(wasm_feature_of_opcode(0, opcode)));
    } else {
        return wasm_invalid(r, "opcode 0x%02X is not allowed in a constant expression", opcode);
    }
    if (!wasm_read_byte(r, &end)) return false;
    bool foldable = r->m->fold_constants && out->kind == WASM_BITS && (type == WASM_I32 || type == WASM_I64);
    if (end != WASM_END && !foldable)
        return wasm_invalid(r, "a constant expression with more than one instruction %s",
                            wasm_advice(WASM_FEATURE_EXTENDED_CONSTANTS));
    if (type != expected) return wasm_invalid(r, "type mismatch in a constant expression");
    return end == WASM_END || fold_expression(r, type, end, &out->bits);
}

/* The value of the global, or the offset of the segment, that was added last. */
static bool read_initializer(struct wasm_reader *r, uint8_t type)
{
    struct constant value;
    return read_expression(r, type, &value) && wasm_set_init(r->m, value.kind, value.bits);
}

/* ---- functions, tables, memories and globals ---- */

static bool read_function(struct wasm_reader *r)
{
    uint32_t type;
    return wasm_read_index(r, r->m->types.cnt, "type", &type) && wasm_add_function(r->m, type);
}

static bool read_table(struct wasm_reader *r)
{
    uint8_t type;
    uint32_t least, most;
    return wasm_read_reference_type(r, &type) && read_limits(r, UINT32_MAX, &least, &most) &&
           wasm_add_table(r->m, type, least, most);
}

static bool read_memory(struct wasm_reader *r)
{
    uint32_t least, most;
    if (r->m->memories.cnt) return wasm_invalid(r, "more than one memory %s", wasm_advice(WASM_FEATURE_MEMORIES));
    return read_limits(r, 65536, &least, &most) && wasm_add_memory(r->m, least, most);
}

static bool read_global_type(struct wasm_reader *r)
{
    uint8_t type, can_change;
    if (!wasm_read_value_type(r, &type) || !wasm_read_byte(r, &can_change)) return false;
    if (can_change > 1) return wasm_invalid(r, "the mutability of a global is %u, not 0 or 1", can_change);
    return wasm_add_global(r->m, type, can_change);
}

static bool read_global(struct wasm_reader *r)
{
    return read_global_type(r) && read_initializer(r, r->m->thing->value);
}

/* ---- imports, exports and the start function ---- */

static bool read_kind(struct wasm_reader *r, enum wasm_kind *kind)
{
    uint8_t byte;
    if (!wasm_read_byte(r, &byte)) return false;
    if (byte == TAG_KIND) return wasm_invalid(r, "an exception tag %s", wasm_advice(WASM_FEATURE_EXCEPTIONS));
    if (byte > WASM_GLOBAL)
        return wasm_invalid(r, "import or export kind %u is not part of WebAssembly 2.0", byte);
    *kind = (enum wasm_kind)byte;
    return true;
}

static bool read_import(struct wasm_reader *r)
{
    struct dsdn_view module, name;
    enum wasm_kind kind = WASM_FUNCTION;
    if (!wasm_read_name(r, &module) || !wasm_read_name(r, &name) || !read_kind(r, &kind) ||
        !wasm_add_import(r->m, kind, module, name))
        return false;
    r->imported_functions += kind == WASM_FUNCTION;
    r->imported_globals += kind == WASM_GLOBAL;
    return kind == WASM_FUNCTION ? read_function(r)
           : kind == WASM_TABLE  ? read_table(r)
           : kind == WASM_MEMORY ? read_memory(r)
                                 : read_global_type(r);
}

static bool read_export(struct wasm_reader *r)
{
    static const char *const kinds[] = {"function", "table", "memory", "global"};
    const struct wasm_module *m = r->m;
    const uint32_t counts[] = {m->functions.cnt, m->tables.cnt, m->memories.cnt, m->globals.cnt};
    struct dsdn_view name;
    enum wasm_kind kind = WASM_FUNCTION;
    uint32_t index;
    if (!wasm_read_name(r, &name) || !read_kind(r, &kind) ||
        !wasm_read_index(r, counts[kind], kinds[kind], &index))
        return false;
    if (kind == WASM_FUNCTION) r->declared[index] = true;
    return wasm_add_export(r->m, kind, index, name);
}

static int compare_names(const void *left, const void *right)
{
    const struct dsdn_view *a = left, *b = right;
    if (a->len != b->len) return a->len < b->len ? -1 : 1;
    return memcmp(a->bytes, b->bytes, a->len);
}

static bool check_export_names(struct wasm_reader *r)
{
    uint32_t cnt = r->m->exports.cnt;
    struct dsdn_view *names = calloc(cnt + 1ull, sizeof *names);
    if (!names) return wasm_out_of_memory(r);
    for (uint32_t i = 0; i < cnt; i++) names[i] = r->m->exports.at[i].name;
    qsort(names, cnt, sizeof *names, compare_names);
    bool distinct = true;
    for (uint32_t i = 1; distinct && i < cnt; i++) {
        distinct = compare_names(&names[i - 1], &names[i]) != 0;
        if (!distinct) r->item = (size_t)(names[i].bytes - r->bytes);
    }
    free(names);
    return distinct || wasm_invalid(r, "two exports have the same name");
}

static bool read_start(struct wasm_reader *r)
{
    uint32_t function;
    if (!wasm_read_index(r, r->m->functions.cnt, "function", &function)) return false;
    const struct wasm_type *type = &r->m->types.at[r->m->functions.at[function].type];
    if (type->params || type->results) return wasm_invalid(r, "the start function has parameters or results");
    return wasm_set_start(r->m, function);
}

/* ---- segments ---- */

/* The flags of a segment.  NOT_ACTIVE with EXPLICIT is a declarative segment. */
enum { NOT_ACTIVE = 1, EXPLICIT = 2, EXPRESSIONS = 4 };

static bool read_element(struct wasm_reader *r, uint32_t flags, uint8_t type)
{
    uint32_t function;
    if (!(flags & EXPRESSIONS))
        return read_function_reference(r, &function) && wasm_add_reference(r->m, function);
    struct constant value;
    if (!read_expression(r, type, &value)) return false;
    if (value.kind == WASM_OF_GLOBAL)
        return wasm_invalid(r, "an element is an imported global, and a workload cannot import globals");
    return wasm_add_reference(r->m, value.kind == WASM_OF_FUNCTION ? (uint32_t)value.bits : WASM_NONE);
}

static bool read_element_type(struct wasm_reader *r, uint32_t flags, uint8_t *type)
{
    uint8_t kind;
    *type = WASM_FUNCREF;
    if (!(flags & (NOT_ACTIVE | EXPLICIT))) return true;
    if (flags & EXPRESSIONS) return wasm_read_reference_type(r, type);
    return wasm_read_byte(r, &kind) && (!kind || wasm_invalid(r, "element kind %u does not exist", kind));
}

static bool read_element_segment(struct wasm_reader *r)
{
    struct wasm_module *m = r->m;
    uint32_t flags, table = 0, cnt;
    uint8_t type;
    if (!wasm_read_index(r, 8, "element segment kind", &flags)) return false;
    bool active = !(flags & NOT_ACTIVE);
    if (active && (flags & EXPLICIT) && !wasm_read_u32(r, &table)) return false;
    if (active && table >= m->tables.cnt) return wasm_invalid(r, "table %u does not exist", table);
    if (!wasm_add_elements(m, active ? table : WASM_NONE, !active && (flags & EXPLICIT)) ||
        (active && !read_initializer(r, WASM_I32)) || !read_element_type(r, flags, &type))
        return false;
    if (active && type != m->tables.at[table].value)
        return wasm_invalid(r, "type mismatch between an element segment and table %u", table);
    m->segment->type = type;
    if (!wasm_read_count(r, "an element segment", &cnt)) return false;
    while (cnt--)
        if (!read_element(r, flags, type)) return false;
    return true;
}

static bool read_data_segment(struct wasm_reader *r)
{
    uint32_t flags, memory = 0, len;
    struct dsdn_view bytes;
    if (!wasm_read_index(r, 3, "data segment kind", &flags)) return false;
    bool active = flags != NOT_ACTIVE;
    if (flags == EXPLICIT && !wasm_read_u32(r, &memory)) return false;
    if (active && memory >= r->m->memories.cnt) return wasm_invalid(r, "memory %u does not exist", memory);
    return wasm_add_data(r->m, active) && (!active || read_initializer(r, WASM_I32)) &&
           wasm_read_count(r, "a data segment", &len) && wasm_read_bytes(r, len, &bytes) &&
           wasm_set_bytes(r->m, bytes);
}

static bool read_data_count(struct wasm_reader *r)
{
    return wasm_read_u32(r, &r->data_cnt) &&
           (r->data_cnt != WASM_NONE || wasm_invalid(r, "the data count is larger than any module"));
}

/* ---- the module ---- */

static bool read_code(struct wasm_reader *r)
{
    size_t outer;
    uint32_t function = r->imported_functions + r->bodies++;
    if (function >= r->m->functions.cnt) return wasm_invalid(r, "there are more bodies than functions");
    return wasm_enter_part(r, "a function body", &outer) && wasm_read_body(r, function) &&
           wasm_leave_part(r, "a function body", outer);
}

/* Every section that a module may have, besides custom ones, in the required order. */
static const struct section {
    uint8_t id;
    bool vector;
    bool (*read)(struct wasm_reader *r); /* one entry */
} sections[] = {
    {1, true, read_type},         {2, true, read_import}, {3, true, read_function},
    {4, true, read_table},        {5, true, read_memory}, {6, true, read_global},
    {7, true, read_export},       {8, false, read_start}, {9, true, read_element_segment},
    {12, false, read_data_count}, {10, true, read_code},  {11, true, read_data_segment},
};
enum { SECTIONS = sizeof sections / sizeof *sections };

/* Its content is never interpreted, whatever its name. */
static bool skip_custom_section(struct wasm_reader *r)
{
    struct dsdn_view name, content;
    return wasm_read_name(r, &name) && wasm_read_bytes(r, r->end - r->at, &content);
}

/* *next: the first row of `sections` that may still come. */
static bool read_section(struct wasm_reader *r, uint8_t id, uint32_t *next)
{
    uint32_t row = 0, cnt = 1;
    while (row < SECTIONS && sections[row].id != id) row++;
    if (id == TAG_SECTION) return wasm_invalid(r, "a tag section %s", wasm_advice(WASM_FEATURE_EXCEPTIONS));
    if (row == SECTIONS) return wasm_invalid(r, "section %u is not part of WebAssembly 2.0", id);
    if (row < *next) return wasm_invalid(r, "section %u is repeated or out of order", id);
    *next = row + 1;
    if (sections[row].vector && !wasm_read_count(r, "a section", &cnt)) return false;
    while (cnt--) {
        r->item = r->at;
        if (!sections[row].read(r)) return false;
    }
    return true;
}

static bool read_header(struct wasm_reader *r)
{
    struct dsdn_view version;
    if (r->end < 4 || memcmp(r->bytes, "\0asm", 4) != 0)
        return wasm_invalid(r, "bad magic value: this is not a WebAssembly binary");
    r->item = r->at = 4;
    if (!wasm_read_bytes(r, 4, &version)) return false;
    if (dsdn_load16(version.bytes + 2) == COMPONENT_LAYER)
        return wasm_invalid(r, "a component (WASI preview 2) %s", wasm_advice(WASM_FEATURE_COMPONENTS));
    return dsdn_load32(version.bytes) == 1 ||
           wasm_invalid(r, "binary version 0x%X is not supported: only core modules of version 1 are",
                        dsdn_load32(version.bytes));
}

static bool read_sections(struct wasm_reader *r)
{
    const struct wasm_module *m = r->m;
    for (uint32_t next = 0; r->at < r->end;) {
        uint8_t id;
        size_t outer;
        r->item = r->at;
        if (!wasm_read_byte(r, &id) || !wasm_enter_part(r, "a section", &outer) ||
            !(id ? read_section(r, id, &next) : skip_custom_section(r)) ||
            !wasm_leave_part(r, "a section", outer))
            return false;
    }
    if (r->imported_functions + r->bodies != m->functions.cnt)
        return wasm_invalid(r, "function %u has no body", r->imported_functions + r->bodies);
    if (r->data_cnt != WASM_NONE && r->data_cnt != m->data.cnt)
        return wasm_invalid(r, "the data count is %u, but there are %u data segments", r->data_cnt,
                            m->data.cnt);
    return check_export_names(r);
}

bool wasm_read_module(const uint8_t *bytes, size_t len, struct wasm_module *m, struct wasm_checker *checker)
{
    struct wasm_reader r = {.m = m, .checker = checker, .bytes = bytes, .end = len, .data_cnt = WASM_NONE};
    bool ok = checker ? read_header(&r) && read_sections(&r) : wasm_out_of_memory(&r);
    free(r.targets.at);
    return ok;
}
