/* Decodes and validates a function body against instructions.def, and passes each instruction to module.c. */
#include "sinks/wasm/advice.h"
#include "sinks/wasm/instructions.h"
#include "sinks/wasm/reader.h"

struct instruction {
    uint8_t prefix;
    uint32_t number;
    uint16_t op; /* as in instructions.def */
    enum form form;
    const char *signature;
    uint32_t a; /* the immediates, as module.c wants them */
    uint64_t b;
    uint8_t type; /* t in the signature */
};

static const struct wasm_signature no_signature;

/* ---- opcodes ---- */

static bool unsupported(struct wasm_reader *r, const struct instruction *in)
{
    const char *name = wasm_mnemonic(in->prefix, in->number);
    const char *why = wasm_advice(wasm_feature_of_opcode(in->prefix, in->number));
    if (name) return wasm_invalid(r, "the instruction %s %s", name, why);
    if (in->prefix) return wasm_invalid(r, "the instruction 0x%02X 0x%02X %s", in->prefix, in->number, why);
    return wasm_invalid(r, "the instruction 0x%02X %s", in->number, why);
}

static bool read_opcode(struct wasm_reader *r, struct instruction *in)
{
    uint8_t byte;
    r->item = r->at;
    if (!wasm_read_byte(r, &byte)) return false;
    bool prefixed = byte >= PREFIX_MISC && byte <= PREFIX_THREADS;
    *in = (struct instruction){.prefix = prefixed ? byte : 0, .number = byte};
    if (prefixed && !wasm_read_u32(r, &in->number)) return false;
    struct wasm_instruction row = wasm_instruction(in->prefix, in->number);
    in->op = (uint16_t)((uint32_t)in->prefix << 8 | in->number);
    in->form = row.form;
    in->signature = row.signature;
    return in->form != UNKNOWN || unsupported(r, in);
}

/* ---- types ---- */

static bool check(struct wasm_reader *r, const struct instruction *in, enum wasm_check what,
                  struct wasm_signature signature, uint32_t depth)
{
    const char *why = wasm_check(r->checker, what, signature, depth);
    if (!why) return true;
    const char *name = wasm_mnemonic(in->prefix, in->number);
    return *why ? wasm_invalid(r, "%s: %s", name ? name : "an instruction", why) : wasm_out_of_memory(r);
}

static struct wasm_signature signature_of(const struct wasm_module *m, uint32_t index)
{
    const struct wasm_type *type = &m->types.at[index];
    const uint8_t *values = m->values.at + type->values;
    return (struct wasm_signature){values, values + type->params, type->params, type->results};
}

/* Checks a signature in the notation of instructions.def, which has at most one result. */
static bool apply(struct wasm_reader *r, const struct instruction *in, const char *text)
{
    static const uint8_t types[128] = {['i'] = WASM_I32, ['I'] = WASM_I64, ['f'] = WASM_F32, ['F'] = WASM_F64, ['r'] = WASM_FUNCREF};
    uint8_t values[4];
    uint32_t cnt = 0;
    for (; *text != ':'; text++) values[cnt++] = *text == 't' ? in->type : types[(uint8_t)*text];
    uint32_t params = cnt;
    if (*++text) values[cnt++] = *text == 't' ? in->type : types[(uint8_t)*text];
    struct wasm_signature signature = {values, values + params, params, cnt - params};
    return check(r, in, WASM_CHECK_APPLY, signature, 0);
}

/* ---- immediates ---- */

static bool has_memory(struct wasm_reader *r)
{
    return r->m->memories.cnt || wasm_invalid(r, "an instruction uses memory, but there is none");
}

static bool read_memory(struct wasm_reader *r)
{
    uint8_t index;
    if (!wasm_read_byte(r, &index)) return false;
    if (!index) return has_memory(r);
    return wasm_invalid(r, "a memory index other than a single zero byte %s", wasm_advice(WASM_FEATURE_MEMORIES));
}

static bool read_access(struct wasm_reader *r, struct instruction *in)
{
    uint32_t alignment, offset;
    if (!wasm_read_u32(r, &alignment) || !wasm_read_u32(r, &offset)) return false;
    if (alignment >> 6 == 1) /* this bit announces a memory index */
        return wasm_invalid(r, "a load or store with a memory index %s", wasm_advice(WASM_FEATURE_MEMORIES));
    if (alignment > (uint32_t)in->form - ACCESS_1)
        return wasm_invalid(r, "the alignment of a load or store is larger than its size");
    in->b = offset;
    return has_memory(r);
}

static bool read_table(struct wasm_reader *r, struct instruction *in)
{
    if (!wasm_read_index(r, r->m->tables.cnt, "table", &in->a)) return false;
    in->type = r->m->tables.at[in->a].value;
    return true;
}

/* table.copy and table.init: a is the destination, b the source. */
static bool read_table_and_source(struct wasm_reader *r, struct instruction *in)
{
    const struct wasm_module *m = r->m;
    uint32_t from;
    bool copy = in->form == TWO_TABLES;
    if (copy ? !read_table(r, in) || !wasm_read_index(r, m->tables.cnt, "table", &from)
             : !wasm_read_index(r, m->elements.cnt, "element segment", &from) || !read_table(r, in))
        return false;
    in->b = from;
    return in->type == (copy ? m->tables.at[from].value : m->elements.at[from].type) ||
           wasm_invalid(r, "type mismatch between table %u and the source of its elements", in->a);
}

static bool read_data(struct wasm_reader *r, struct instruction *in)
{
    if (r->data_cnt == WASM_NONE)
        return wasm_invalid(r, "memory.init and data.drop need a data count section");
    return wasm_read_index(r, r->data_cnt, "data segment", &in->a);
}

static bool read_global(struct wasm_reader *r, struct instruction *in)
{
    if (!wasm_read_index(r, r->m->globals.cnt, "global", &in->a)) return false;
    const struct wasm_thing *global = &r->m->globals.at[in->a];
    in->type = global->value;
    return in->form == GLOBAL || global->can_change || wasm_invalid(r, "global %u is immutable", in->a);
}

static bool read_local(struct wasm_reader *r, struct instruction *in)
{
    if (!wasm_read_index(r, r->local_cnt, "local", &in->a)) return false;
    in->type = r->locals[in->a];
    return true;
}

static bool read_function(struct wasm_reader *r, struct instruction *in)
{
    uint32_t function;
    if (!wasm_read_index(r, r->m->functions.cnt, "function", &function)) return false;
    in->b = function;
    return r->declared[function] || wasm_invalid(r, "ref.func names the undeclared function %u", function);
}

static bool read_select_type(struct wasm_reader *r, struct instruction *in)
{
    uint32_t cnt;
    if (!wasm_read_u32(r, &cnt)) return false;
    return cnt == 1 ? wasm_read_value_type(r, &in->type)
                    : wasm_invalid(r, "select needs one type, not %u", cnt);
}

static bool read_immediates(struct wasm_reader *r, struct instruction *in)
{
    switch (in->form) {
    case CONSTANT: return wasm_read_constant(r, in->op, &in->type, &in->b);
    case TYPE: return read_select_type(r, in);
    case FUNCTION: return read_function(r, in);
    case LOCAL: return read_local(r, in);
    case GLOBAL:
    case MUTABLE_GLOBAL: return read_global(r, in);
    case TABLE: return read_table(r, in);
    case TWO_TABLES:
    case ELEMENTS_AND_TABLE: return read_table_and_source(r, in);
    case ELEMENTS: return wasm_read_index(r, r->m->elements.cnt, "element segment", &in->a);
    case TWO_MEMORIES:
        if (!read_memory(r)) return false;
        __attribute__((fallthrough));
    case MEMORY: return read_memory(r);
    case DATA: return read_data(r, in);
    case DATA_AND_MEMORY: return read_data(r, in) && read_memory(r);
    default: return in->form == NONE || read_access(r, in);
    }
}

/* ---- instructions ---- */

static bool emit(struct wasm_reader *r, const struct instruction *in, uint16_t op)
{
    return wasm_emit(r->m, op, in->a, in->b, wasm_checker_height(r->checker));
}

static bool read_plain(struct wasm_reader *r, struct instruction *in)
{
    if (!read_immediates(r, in) || !apply(r, in, in->signature)) return false;
    if (in->op == NOP) return true;
    if (in->form == LOCAL) return wasm_emit_local(r->m, in->op, in->a, wasm_checker_height(r->checker));
    return emit(r, in, in->form == CONSTANT ? DSDN_WASM_const : in->form == TYPE ? DSDN_WASM_select : in->op);
}

static bool read_call(struct wasm_reader *r, struct instruction *in)
{
    struct wasm_module *m = r->m;
    uint32_t type;
    if (in->op == DSDN_WASM_call) {
        if (!wasm_read_index(r, m->functions.cnt, "function", &in->a)) return false;
        type = m->functions.at[in->a].type;
    } else {
        if (!wasm_read_index(r, m->types.cnt, "type", &type) || !read_table(r, in)) return false;
        if (in->type != WASM_FUNCREF) return wasm_invalid(r, "call_indirect needs a table of funcref");
        if (!apply(r, in, "i:")) return false;
        in->b = type;
    }
    return wasm_count_call(m, type) && check(r, in, WASM_CHECK_APPLY, signature_of(m, type), 0) &&
           emit(r, in, in->op);
}

static bool read_variadic(struct wasm_reader *r, struct instruction *in)
{
    switch (in->op) {
    case DSDN_WASM_drop: return check(r, in, WASM_CHECK_DROP, no_signature, 0) && emit(r, in, in->op);
    case DSDN_WASM_select: return check(r, in, WASM_CHECK_SELECT, no_signature, 0) && emit(r, in, in->op);
    case REF_IS_NULL:
        return check(r, in, WASM_CHECK_IS_NULL, no_signature, 0) && emit(r, in, DSDN_WASM_i64_eqz);
    default: return read_call(r, in);
    }
}

/* A block type is 0x40, a value type, or a type index as a signed integer of 33 bits. */
static bool read_block(struct wasm_reader *r, struct instruction *in, enum wasm_check what,
                       enum wasm_block kind)
{
    struct wasm_signature signature = no_signature;
    uint8_t first = r->at < r->end ? r->bytes[r->at] : 0;
    int64_t index;
    if (first == EMPTY_BLOCK_TYPE) {
        r->at++;
    } else if (first > EMPTY_BLOCK_TYPE && first < 0x80) {
        if (!wasm_read_value_type(r, &in->type)) return false;
        signature = (struct wasm_signature){.results = &in->type, .result_cnt = 1};
    } else {
        if (!wasm_read_signed(r, 33, &index)) return false;
        if (index < 0 || index >= r->m->types.cnt)
            return wasm_invalid(r, "type %lld does not exist", (long long)index);
        signature = signature_of(r->m, (uint32_t)index);
    }
    return check(r, in, what, signature, 0) &&
           wasm_begin(r->m, kind, wasm_checker_floor(r->checker), signature.param_cnt, signature.result_cnt);
}

static bool read_label(struct wasm_reader *r, const struct instruction *in, enum wasm_check what,
                       uint32_t *depth)
{
    return wasm_read_index(r, wasm_open_blocks(r->m) + 1, "label", depth) &&
           check(r, in, what, no_signature, *depth);
}

static bool read_br_table(struct wasm_reader *r, const struct instruction *in)
{
    uint32_t cnt;
    if (!wasm_read_count(r, "a br_table", &cnt) || !check(r, in, WASM_CHECK_BR_TABLE, no_signature, 0))
        return false;
    r->targets.cnt = 0;
    uint32_t *depths = wasm_append(&r->targets, cnt + 1);
    if (!depths) return wasm_out_of_memory(r);
    for (uint32_t i = 0; i <= cnt; i++)
        if (!read_label(r, in, WASM_CHECK_TARGET, &depths[i])) return false;
    return check(r, in, WASM_CHECK_END_BR_TABLE, no_signature, 0) &&
           wasm_branches(r->m, depths, cnt, depths[cnt]);
}

static bool read_control(struct wasm_reader *r, struct instruction *in)
{
    struct wasm_module *m = r->m;
    switch (in->op) {
    case BLOCK: return read_block(r, in, WASM_CHECK_BLOCK, WASM_BLOCK);
    case LOOP: return read_block(r, in, WASM_CHECK_LOOP, WASM_LOOP);
    case DSDN_WASM_if: return read_block(r, in, WASM_CHECK_IF, WASM_IF);
    case DSDN_WASM_else: return check(r, in, WASM_CHECK_ELSE, no_signature, 0) && wasm_else(m);
    case WASM_END:
        return check(r, in, wasm_open_blocks(m) ? WASM_CHECK_END : WASM_CHECK_END_FUNCTION, no_signature,
                     0) &&
               wasm_end(m);
    case DSDN_WASM_br: return read_label(r, in, WASM_CHECK_BR, &in->a) && wasm_branch(m, in->op, in->a);
    case DSDN_WASM_br_if: return read_label(r, in, WASM_CHECK_BR_IF, &in->a) && wasm_branch(m, in->op, in->a);
    case DSDN_WASM_br_table: return read_br_table(r, in);
    case DSDN_WASM_return: return check(r, in, WASM_CHECK_RETURN, no_signature, 0) && wasm_leave(m, in->op);
    default: return check(r, in, WASM_CHECK_UNREACHABLE, no_signature, 0) && wasm_leave(m, in->op);
    }
}

/* ---- the body ---- */

static bool read_locals(struct wasm_reader *r, struct wasm_signature function)
{
    uint32_t groups, cnt;
    uint8_t type;
    memcpy(r->locals, function.params, function.param_cnt);
    r->local_cnt = function.param_cnt;
    if (!wasm_read_count(r, "a list of locals", &groups)) return false;
    while (groups--) {
        if (!wasm_read_u32(r, &cnt) || !wasm_read_value_type(r, &type) || !wasm_add_locals(r->m, cnt))
            return false;
        memset(r->locals + r->local_cnt, type, cnt);
        r->local_cnt += cnt;
    }
    return true;
}

bool wasm_read_body(struct wasm_reader *r, uint32_t function)
{
    struct instruction in = {0};
    struct wasm_signature signature = signature_of(r->m, r->m->functions.at[function].type);
    bool ok = wasm_body(r->m, function) && read_locals(r, signature) &&
              check(r, &in, WASM_CHECK_FUNCTION, signature, 0);
    for (bool last = false; ok && !last;) {
        if (!read_opcode(r, &in)) return false;
        last = in.op == WASM_END && !wasm_open_blocks(r->m);
        ok = in.form == CONTROL    ? read_control(r, &in)
             : in.form == VARIADIC ? read_variadic(r, &in)
                                   : read_plain(r, &in);
        ok = ok && wasm_count_operands(r->m, wasm_checker_height(r->checker));
    }
    return ok;
}
