/* checker.c: the operand types of a function body.  It replaces sinks/wasm/decode.cc, which needs wabt
 * and C++.
 *
 * This is the validation algorithm of the WebAssembly specification: a stack of operand types, and a stack of
 * open blocks.  After a branch, a block is unreachable, and yields operands of any type.  Whether a module is
 * valid decides the outcome of an upgrade, so test_verifier_checker compares every answer and every height
 * with wabt's. */
#include "sinks/wasm/checker.h"
#include "sinks/wasm/module.h"

#include <assert.h>
#include <stdlib.h>

enum { ANY = 0 };

struct types {
    const uint8_t *at;
    uint32_t cnt;
};

struct block {
    enum wasm_check kind;
    bool unreachable;
    uint32_t floor;     /* operands below it */
    uint32_t signature; /* where its parameters and then its results are in `signatures` */
    uint32_t param_cnt, result_cnt;
};

struct type_list WASM_LIST_OF(uint8_t);

struct wasm_checker {
    struct type_list operands, signatures;
    WASM_LIST(struct block) blocks;
    uint32_t arity; /* of the targets of a br_table; WASM_NONE before the first */
    bool no_memory;
};

static const struct types one_i32 = {(const uint8_t[]){WASM_I32}, 1},
                          one_of_any = {(const uint8_t[]){ANY}, 1};

static struct block *block_at(const struct wasm_checker *c, uint32_t depth)
{
    assert(depth < c->blocks.cnt); /* body.c checks labels */
    return &c->blocks.at[c->blocks.cnt - 1 - depth];
}

static struct types signature_part(const struct wasm_checker *c, uint32_t at, uint32_t cnt)
{
    return (struct types){cnt ? c->signatures.at + at : NULL, cnt};
}

static struct types params_of(const struct wasm_checker *c, const struct block *b)
{
    return signature_part(c, b->signature, b->param_cnt);
}

static struct types results_of(const struct wasm_checker *c, const struct block *b)
{
    return signature_part(c, b->signature + b->param_cnt, b->result_cnt);
}

/* What a branch to this depth takes along. */
static struct types label_of(const struct wasm_checker *c, uint32_t depth)
{
    const struct block *b = block_at(c, depth);
    return b->kind == WASM_CHECK_LOOP ? params_of(c, b) : results_of(c, b);
}

/* ---- operands ---- */

static bool append(struct wasm_checker *c, struct type_list *list, struct types types)
{
    if (!types.cnt) return true;
    uint8_t *room = wasm_append(list, types.cnt);
    c->no_memory = !room;
    if (room) memcpy(room, types.at, types.cnt);
    return room;
}

static bool push(struct wasm_checker *c, struct types types)
{
    return append(c, &c->operands, types);
}

static uint32_t available(const struct wasm_checker *c)
{
    return c->operands.cnt - block_at(c, 0)->floor;
}

static uint8_t peek(const struct wasm_checker *c, uint32_t depth)
{
    return depth < available(c) ? c->operands.at[c->operands.cnt - 1 - depth] : ANY;
}

static bool has_on_top(const struct wasm_checker *c, struct types types)
{
    for (uint32_t i = 0; i < types.cnt; i++) {
        uint8_t found = peek(c, types.cnt - 1 - i);
        if (found != types.at[i] && found != ANY && types.at[i] != ANY) return false;
    }
    return types.cnt <= available(c) || block_at(c, 0)->unreachable;
}

static bool pop(struct wasm_checker *c, struct types types)
{
    if (!has_on_top(c, types)) return false;
    c->operands.cnt -= types.cnt < available(c) ? types.cnt : available(c);
    return true;
}

static bool is_reference(uint8_t type)
{
    return type == WASM_FUNCREF || type == WASM_EXTERNREF;
}

static bool check_select(struct wasm_checker *c)
{
    const uint8_t type = peek(c, 1), operands[] = {type, type, WASM_I32};
    return !is_reference(type) && pop(c, (struct types){operands, 3}) && push(c, (struct types){&type, 1});
}

static bool check_is_null(struct wasm_checker *c)
{
    uint8_t type = peek(c, 0);
    return (type == ANY || is_reference(type)) && pop(c, one_of_any) && push(c, one_i32);
}

/* ---- blocks ---- */

static bool open_block(struct wasm_checker *c, enum wasm_check kind, struct types params,
                       struct types results)
{
    struct block *b = wasm_append(&c->blocks, 1);
    c->no_memory = !b;
    if (!b) return false;
    *b = (struct block){kind, false, c->operands.cnt, c->signatures.cnt, params.cnt, results.cnt};
    return append(c, &c->signatures, params) && append(c, &c->signatures, results) && push(c, params);
}

static bool pop_results(struct wasm_checker *c)
{
    return pop(c, results_of(c, block_at(c, 0))) && !available(c);
}

static bool check_else(struct wasm_checker *c)
{
    struct block *b = block_at(c, 0);
    if (b->kind != WASM_CHECK_IF || !pop_results(c)) return false;
    b->kind = WASM_CHECK_ELSE;
    b->unreachable = false;
    return push(c, params_of(c, b));
}

static bool close_block(struct wasm_checker *c)
{
    const struct block *b = block_at(c, 0);
    if (b->kind == WASM_CHECK_IF && !check_else(c)) return false;
    if (!pop_results(c) || !push(c, results_of(c, b))) return false;
    c->signatures.cnt = b->signature;
    c->blocks.cnt--;
    return true;
}

static bool become_unreachable(struct wasm_checker *c)
{
    struct block *b = block_at(c, 0);
    b->unreachable = true;
    c->operands.cnt = b->floor;
    return true;
}

static bool check_target(struct wasm_checker *c, struct types label)
{
    if (c->arity == WASM_NONE) c->arity = label.cnt;
    return c->arity == label.cnt && has_on_top(c, label);
}

static bool fits(struct wasm_checker *c, enum wasm_check what, struct types params, struct types results,
                 uint32_t depth)
{
    switch (what) {
    case WASM_CHECK_FUNCTION:
        c->operands.cnt = c->signatures.cnt = c->blocks.cnt = 0;
        return open_block(c, what, (struct types){0}, results);
    case WASM_CHECK_APPLY: return pop(c, params) && push(c, results);
    case WASM_CHECK_BLOCK:
    case WASM_CHECK_LOOP: return pop(c, params) && open_block(c, what, params, results);
    case WASM_CHECK_IF: return pop(c, one_i32) && pop(c, params) && open_block(c, what, params, results);
    case WASM_CHECK_ELSE: return check_else(c);
    case WASM_CHECK_END:
    case WASM_CHECK_END_FUNCTION: return close_block(c);
    case WASM_CHECK_BR: return pop(c, label_of(c, depth)) && become_unreachable(c);
    case WASM_CHECK_BR_IF:
        return pop(c, one_i32) && pop(c, label_of(c, depth)) && push(c, label_of(c, depth));
    case WASM_CHECK_BR_TABLE: c->arity = WASM_NONE; return pop(c, one_i32);
    case WASM_CHECK_TARGET: return check_target(c, label_of(c, depth));
    case WASM_CHECK_RETURN: return pop(c, results_of(c, c->blocks.at)) && become_unreachable(c);
    case WASM_CHECK_END_BR_TABLE:
    case WASM_CHECK_UNREACHABLE: return become_unreachable(c);
    case WASM_CHECK_DROP: return pop(c, one_of_any);
    case WASM_CHECK_SELECT: return check_select(c);
    case WASM_CHECK_IS_NULL: return check_is_null(c);
    }
    return false;
}

/* ---- checker.h ---- */

const char *wasm_check(struct wasm_checker *checker, enum wasm_check what, struct wasm_signature signature,
                       uint32_t depth)
{
    struct types params = {signature.params, signature.param_cnt},
                 results = {signature.results, signature.result_cnt};
    if (fits(checker, what, params, results, depth)) return NULL;
    return checker->no_memory ? "" : "it does not fit its block or operands";
}

size_t wasm_checker_height(const struct wasm_checker *checker)
{
    return checker->operands.cnt;
}

size_t wasm_checker_floor(struct wasm_checker *checker)
{
    return block_at(checker, 0)->floor;
}

const char *wasm_mnemonic(uint8_t prefix, uint32_t opcode)
{
    (void)prefix, (void)opcode;
    return NULL;
}

bool wasm_decode(const uint8_t *bytes, size_t len, struct wasm_module *m)
{
    struct wasm_checker checker = {0};
    bool valid = wasm_read_module(bytes, len, m, &checker);
    free(checker.operands.at);
    free(checker.signatures.at);
    free(checker.blocks.at);
    return valid;
}
