/* Rewrites function bodies, which the decoder has validated, and generates the linker's own functions.
 *
 * A function that can lead to proc_exit gets one more block, to which each such call branches once EXITING is set:
 *
 *     block
 *       ...  call f;  global.get EXITING;  br_if <this block>  ...
 *       return
 *     end
 *     <a zero for each result> */
#include "products/compute/wasi/link_plan.h"
#include "sinks/wasm/instructions.h"

enum { F32_CONST = 0x43 };

struct body {
    struct link_writer *w;
    const struct link_plan *plan;
    const struct link_unit *unit;
    struct link_cursor in;
    const uint8_t *copied; /* the input before this has been written or replaced */
    uint32_t depth;        /* of the function's own blocks that are open */
    bool unwinds;
};

/* ---- immediates ---- */

static void copy_up_to(struct body *b, const uint8_t *at)
{
    link_put(b->w, b->copied, (size_t)(at - b->copied));
    b->copied = at;
}

/* Reads an immediate, which the caller replaces by writing another. */
static uint32_t take(struct body *b)
{
    copy_up_to(b, b->in.at);
    uint32_t value = link_u32(&b->in);
    b->copied = b->in.at;
    return value;
}

/* These two return the old index. */
static uint32_t add_to_index(struct body *b, uint32_t first)
{
    uint32_t index = take(b);
    link_put_u32(b->w, first + index);
    return index;
}

static uint32_t map_index(struct body *b, const uint32_t *map)
{
    uint32_t index = take(b);
    link_put_u32(b->w, map[index]);
    return index;
}

static void rewrite_label(struct body *b)
{
    uint32_t label = take(b);
    link_put_u32(b->w, label + (b->unwinds && label == b->depth)); /* the function's label is one further out */
}

static void rewrite_block_type(struct body *b)
{
    if (*b->in.at >= EMPTY_BLOCK_TYPE && *b->in.at < 0x80)
        b->in.at++;
    else
        link_put_signed(b->w, b->unit->first_type + take(b));
}

/* The machine adds address and offset in 33 bits.  An offset that does not fit is out of bounds either way. */
static void rewrite_access(struct body *b)
{
    link_u32(&b->in); /* alignment */
    uint64_t offset = (uint64_t)take(b) + b->unit->shift_bytes;
    link_put_u32(b->w, offset < UINT32_MAX ? (uint32_t)offset : UINT32_MAX);
}

static void skip_constant(struct body *b, uint32_t op)
{
    if (op == F32_CONST || op == WASM_F64_CONST)
        b->in.at += op == F32_CONST ? 4 : 8;
    else
        link_u32(&b->in); /* an integer, or the type of ref.null */
}

/* ---- instructions ---- */

static void call_own(struct body *b, enum link_own which)
{
    link_put_indexed(b->w, DSDN_WASM_call, link_own(b->plan, which));
}

/* `first` is where the instruction begins. */
static void rewrite_memory(struct body *b, uint32_t op, const uint8_t *first)
{
    bool moved = b->unit->shift_bytes, sizes = op == DSDN_WASM_memory_size || op == DSDN_WASM_memory_grow;
    copy_up_to(b, first);
    if (moved && !sizes) call_own(b, op == DSDN_WASM_memory_copy ? OWN_MOVE_TWO : OWN_MOVE_ONE);
    if (op == DSDN_WASM_memory_init) map_index(b, b->unit->data);
    b->in.at += op == DSDN_WASM_memory_copy ? 2 : 1; /* memory indexes */
    copy_up_to(b, b->in.at);
    if (moved && op == DSDN_WASM_memory_grow) call_own(b, OWN_GROWN);
    if (moved && op == DSDN_WASM_memory_size) {
        link_put_constant(b->w, WASM_I32, b->unit->shift_bytes / LINK_PAGE);
        LINK_PUT(b->w, DSDN_WASM_i32_sub);
    }
}

/* node: the index into unit->exits of the function or type that was called. */
static void check_exit(struct body *b, uint32_t node)
{
    if (!b->unwinds || !b->unit->exits[node]) return;
    LINK_PUT(b->w, DSDN_WASM_global_get, LINK_EXITING);
    link_put_indexed(b->w, DSDN_WASM_br_if, b->depth);
}

static bool begins_with(struct dsdn_view name, const char *prefix)
{
    return name.len >= strlen(prefix) && memcmp(name.bytes, prefix, strlen(prefix)) == 0;
}

static void count_file_call(struct body *b, uint32_t function)
{
    if (function >= b->unit->m.imports.cnt) return;
    struct dsdn_view name = b->unit->m.imports.at[function].name;
    if (!begins_with(name, "fd_") && !begins_with(name, "path_")) return;
    link_put_indexed(b->w, DSDN_WASM_global_get, b->plan->counter);
    link_put_constant(b->w, WASM_I64, 1);
    LINK_PUT(b->w, DSDN_WASM_i64_add);
    link_put_indexed(b->w, DSDN_WASM_global_set, b->plan->counter);
}

static void rewrite_call(struct body *b, const uint8_t *first)
{
    uint32_t function = link_u32(&b->in), target = b->unit->functions[function];
    copy_up_to(b, first);
    b->copied = b->in.at;
    if (b->plan->counter) count_file_call(b, function);
    if (target == link_own(b->plan, OWN_RESERVE))
        link_put_constant(b->w, WASM_I32, b->plan->reserve_bytes);
    else
        link_put_indexed(b->w, DSDN_WASM_call, target);
    check_exit(b, function);
}

static void rewrite_call_indirect(struct body *b)
{
    uint32_t type = add_to_index(b, b->unit->first_type);
    add_to_index(b, b->unit->first_table);
    check_exit(b, b->unit->m.functions.cnt + type);
}

static void rewrite_control(struct body *b, uint32_t op, const uint8_t *first)
{
    switch (op) {
    case BLOCK:
    case LOOP:
    case DSDN_WASM_if:
        rewrite_block_type(b);
        b->depth++;
        break;
    case WASM_END: b->depth--; break;
    case DSDN_WASM_br:
    case DSDN_WASM_br_if: rewrite_label(b); break;
    case DSDN_WASM_br_table:
        for (uint32_t cnt = link_u32(&b->in) + 1; cnt; cnt--) rewrite_label(b);
        break;
    case DSDN_WASM_call: rewrite_call(b, first); break;
    case DSDN_WASM_call_indirect: rewrite_call_indirect(b); break;
    default: break;
    }
}

static void rewrite_instruction(struct body *b)
{
    const struct link_unit *unit = b->unit;
    const uint8_t *first = b->in.at;
    uint32_t number = link_byte(&b->in);
    uint8_t prefix = number == PREFIX_MISC ? PREFIX_MISC : 0;
    if (prefix) number = link_u32(&b->in);
    uint32_t op = (uint32_t)prefix << 8 | number;
    switch (wasm_instruction(prefix, number).form) {
    case UNKNOWN:
    case NONE: break;
    case CONTROL:
    case VARIADIC: rewrite_control(b, op, first); break;
    case CONSTANT: skip_constant(b, op); break;
    case TYPE: link_part(&b->in); break; /* a list of one value type */
    case LOCAL: link_u32(&b->in); break;
    case FUNCTION: map_index(b, unit->functions); break;
    case GLOBAL:
    case MUTABLE_GLOBAL: add_to_index(b, unit->first_global); break;
    case TABLE: add_to_index(b, unit->first_table); break;
    case TWO_TABLES:
    case ELEMENTS_AND_TABLE:
        add_to_index(b, op == DSDN_WASM_table_copy ? unit->first_table : unit->first_element);
        add_to_index(b, unit->first_table);
        break;
    case ELEMENTS: add_to_index(b, unit->first_element); break;
    case DATA: map_index(b, unit->data); break;
    case MEMORY:
    case TWO_MEMORIES:
    case DATA_AND_MEMORY: rewrite_memory(b, op, first); break;
    case ACCESS_1:
    case ACCESS_2:
    case ACCESS_4:
    case ACCESS_8: rewrite_access(b); break;
    }
}

/* ---- bodies ---- */

static void rewrite_body(struct body *b, uint32_t function)
{
    const struct wasm_module *m = &b->unit->m;
    const struct wasm_type *type = &m->types.at[m->functions.at[function].type];
    b->copied = b->in.at;
    b->unwinds = b->unit->exits && b->unit->exits[function];
    b->in.end--; /* the last `end` */
    for (uint32_t groups = link_u32(&b->in); groups; groups--) { /* locals */
        link_u32(&b->in);
        link_byte(&b->in);
    }
    copy_up_to(b, b->in.at);
    if (b->unwinds) LINK_PUT(b->w, BLOCK, EMPTY_BLOCK_TYPE);
    while (link_more(&b->in)) rewrite_instruction(b);
    copy_up_to(b, b->in.at);
    if (b->unwinds) {
        LINK_PUT(b->w, DSDN_WASM_return, WASM_END);
        for (uint32_t i = 0; i < type->results; i++)
            link_put_constant(b->w, m->values.at[type->values + type->params + i], 0);
    }
    LINK_PUT(b->w, WASM_END);
}

void link_put_bodies(struct link_writer *w, const struct link_plan *plan, const struct link_unit *unit)
{
    struct link_cursor code = link_find_section(unit->bytes, SECTION_CODE, NULL);
    link_u32(&code);
    for (uint32_t i = unit->m.imports.cnt; i < unit->m.functions.cnt; i++) {
        struct body b = {.w = w, .plan = plan, .unit = unit, .in = link_part(&code)};
        size_t start = w->len;
        rewrite_body(&b, i);
        link_end_part(w, start);
    }
}

/* ---- the linker's own functions ---- */

void link_put_own_types(struct link_writer *w)
{
    static const uint8_t i32s[] = {WASM_I32, WASM_I32, WASM_I32};
    static const struct {
        uint8_t params, results;
    } types[OWN_CNT] = {[OWN_START] = {0, 0},    [OWN_EXIT] = {1, 0},  [OWN_MOVE_ONE] = {3, 3},
                        [OWN_MOVE_TWO] = {3, 3}, [OWN_GROWN] = {1, 1}, [OWN_RESERVE] = {0, 1}};
    for (uint32_t i = 0; i < OWN_CNT; i++) {
        LINK_PUT(w, LINK_FUNCTION_TYPE);
        link_put_name(w, i32s, types[i].params);
        link_put_name(w, i32s, types[i].results);
    }
}

/* Pushes min(parameter + reserve, 2^32 - 1).  The sum must not wrap, or a high address would land in the reserve.
 * An f64 holds it exactly, and the conversion back saturates, which takes fewer steps than a comparison. */
static void put_moved(struct link_writer *w, const struct link_plan *plan, uint8_t parameter)
{
    double reserve = plan->reserve_bytes;
    uint64_t bits;
    memcpy(&bits, &reserve, sizeof bits);
    LINK_PUT(w, DSDN_WASM_local_get, parameter, DSDN_WASM_f64_convert_i32_u);
    link_put_constant(w, WASM_F64, bits);
    LINK_PUT(w, DSDN_WASM_f64_add, PREFIX_MISC, DSDN_WASM_i32_trunc_sat_f64_u & 0xFF);
}

static void put_own_code(struct link_writer *w, const struct link_plan *plan, enum link_own which)
{
    const struct link_unit *program = &plan->program;
    switch (which) {
    case OWN_START:
        if (program->m.start != WASM_NONE) {
            link_put_indexed(w, DSDN_WASM_call, program->functions[program->m.start]);
            LINK_PUT(w, DSDN_WASM_global_get, LINK_EXITING, DSDN_WASM_br_if, 0);
        }
        link_put_indexed(w, DSDN_WASM_call, plan->start);
        break;
    case OWN_EXIT:
        LINK_PUT(w, DSDN_WASM_local_get, 0);
        link_put_indexed(w, DSDN_WASM_call, plan->proc_exit);
        LINK_PUT(w, DSDN_WASM_const, 1, DSDN_WASM_global_set, LINK_EXITING);
        break;
    case OWN_MOVE_ONE:
        put_moved(w, plan, 0);
        LINK_PUT(w, DSDN_WASM_local_get, 1, DSDN_WASM_local_get, 2);
        break;
    case OWN_MOVE_TWO:
        put_moved(w, plan, 0);
        put_moved(w, plan, 1);
        LINK_PUT(w, DSDN_WASM_local_get, 2);
        break;
    case OWN_GROWN: /* pages - (pages >= 0 ? reserve : 0), so that -1 stays -1 */
        LINK_PUT(w, DSDN_WASM_local_get, 0);
        link_put_constant(w, WASM_I32, plan->reserve_bytes / LINK_PAGE);
        LINK_PUT(w, DSDN_WASM_const, 0, DSDN_WASM_local_get, 0, DSDN_WASM_const, 0, DSDN_WASM_i32_ge_s,
                 DSDN_WASM_select, DSDN_WASM_i32_sub);
        break;
    default: link_put_constant(w, WASM_I32, plan->reserve_bytes); break;
    }
}

void link_put_own_bodies(struct link_writer *w, const struct link_plan *plan)
{
    for (enum link_own which = 0; which < OWN_CNT; which++) {
        size_t start = w->len;
        LINK_PUT(w, 0); /* no locals */
        put_own_code(w, plan, which);
        LINK_PUT(w, WASM_END);
        link_end_part(w, start);
    }
}
