/* link: dsdn_compute */
/* The fast loop must reach the states of the exact loop, also for code that no compiler emits. */
#include "tests/support/scratch.h"

#include "sinks/wasm/wasm.h"
#include "tests/support/random.h"
#include "tests/support/scale.h"

#define EMIT(...) emit((const uint8_t[]){__VA_ARGS__}, sizeof((const uint8_t[]){__VA_ARGS__}))

/* clang-format off */
enum {
    BLOCK = 0x02, LOOP = 0x03, IF = 0x04, ELSE = 0x05, END = 0x0B, BR = 0x0C, BR_IF = 0x0D, BR_TABLE = 0x0E,
    CALL = 0x10, DROP = 0x1A, SELECT = 0x1B, GET = 0x20, SET = 0x21, TEE = 0x22, GLOBAL_GET = 0x23,
    GLOBAL_SET = 0x24, LOAD = 0x28, LOAD8 = 0x2D, STORE = 0x36, MEMORY_SIZE = 0x3F, EMPTY = 0x40, CONST = 0x41,
    CONST64 = 0x42, EQZ = 0x45, EQ = 0x46, EQ64 = 0x51, ADD = 0x6A, SUB = 0x6B, MUL = 0x6C, AND = 0x71,
    I32 = 0x7F, EXTEND = 0xAC
};
/* clang-format on */

static uint8_t module[1 << 17];
static size_t len, section_at, body_at;
static uint64_t seed;

static void emit(const uint8_t *bytes, size_t cnt)
{
    assert_true(len + cnt <= sizeof module);
    memcpy(module + len, bytes, cnt);
    len += cnt;
}

static size_t begin_part(void)
{
    EMIT(0x80, 0x80, 0);
    return len;
}

static void end_part(size_t at)
{
    for (size_t i = 0; i < 3; i++) module[at - 3 + i] |= (uint8_t)((len - at) >> 7 * i & 0x7F);
}

/* A page of memory, a global of 1, function 0 that computes 31 x + y, and dsdn_run with four locals. */
static void begin_module(void)
{
    len = 0;
    EMIT(0, 'a', 's', 'm', 1, 0, 0, 0);
    EMIT(1, 11, 2, 0x60, 2, I32, I32, 1, I32, 0x60, 0, 1, I32);
    EMIT(3, 3, 2, 0, 1);
    EMIT(5, 3, 1, 0, 1);
    EMIT(6, 6, 1, I32, 1, CONST, 1, END);
    EMIT(7, 12, 1, 8, 'd', 's', 'd', 'n', '_', 'r', 'u', 'n', 0, 1);
    EMIT(10);
    section_at = begin_part();
    EMIT(2, 10, 0, GET, 0, CONST, 31, MUL, GET, 1, ADD, END);
    body_at = begin_part();
    EMIT(1, 4, I32);
}

/* Returns what the module returns, if both loops end in the same state, and otherwise -1. */
static int64_t run_module(void)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_wasm_program *program;
    struct dsdn_wasm_image end;
    uint8_t states[2][32];
    EMIT(END);
    end_part(body_at);
    end_part(section_at);
    if (dsdn_wasm_load(module, len, &program, &error)) fail_msg("%s", error.message);
    for (int exactly = 0; exactly < 2; exactly++) {
        const struct dsdn_wasm_options options = {.steps_max = 1 << 24, .exactly = exactly};
        struct dsdn_wasm_run *run;
        assert_int_equal(dsdn_wasm_begin(program, &options, &run, &error), DSDN_OK);
        assert_int_equal(dsdn_wasm_go(run, UINT64_MAX, &error), DSDN_OK);
        assert_int_equal(dsdn_wasm_state_now(run, states[exactly], &error), DSDN_OK);
        dsdn_wasm_look(run, &end);
        dsdn_wasm_end(run);
    }
    dsdn_wasm_unload(program);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    return dsdn_equal32(states[0], states[1]) ? (int64_t)end.code : -1;
}

static void a_dropped_sum_is_not_an_address(void **unused)
{
    (void)unused;
    for (int local = 0; local < 2; local++) {
        begin_module();
        EMIT(CONST, 0, CONST, 42, STORE, 0, 0);
        EMIT(GET, 0, CONST, 8, ADD, DROP, local ? GET : CONST, 0, LOAD, 0, 0);
        assert_int_equal(run_module(), 42);
    }
}

static void check_deep_operands(uint8_t push)
{
    for (int above = 14; above <= 18; above++) {
        begin_module();
        EMIT(CONST, 42, SET, 1, GET, 1, CONST, 5);
        for (int i = 0; i < above; i++) EMIT(push, 0);
        EMIT(CONST, 7, SET, 1, CALL, 0);
        for (int i = 1; i < above; i++) EMIT(DROP);
        EMIT(SUB);
        assert_int_equal(run_module(), 37);
    }
}

static void operands_below_many_constants_keep_their_values(void **unused)
{
    (void)unused;
    check_deep_operands(CONST);
}

static void operands_below_many_globals_keep_their_values(void **unused)
{
    (void)unused;
    check_deep_operands(GLOBAL_GET);
}

/* ---- random code ---- */

static uint8_t below(unsigned n)
{
    return (uint8_t)((test_random(&seed) >> 32) % n);
}

/* Small, or on either side of the limits for immediates. */
static void emit_constant(uint8_t op)
{
    static const int64_t edges[] = {0, 32768, -32768, 65536, 1ll << 31, -(1ll << 31)};
    uint64_t value = (uint64_t)(edges[below(2) ? 0 : below(op == CONST ? 4 : 6)] + below(4) - 1);
    EMIT(op);
    for (int i = 0; i < 5; i++) EMIT((uint8_t)((value >> 7 * i & 0x7F) | (i < 4 ? 0x80 : 0)));
}

static void emit_operand(void)
{
    switch (below(5)) {
    case 0: EMIT(GLOBAL_GET, 0); break;
    case 1:
    case 2: emit_constant(CONST); break;
    default: EMIT(GET, below(3));
    }
}

/* Needs three operands, and returns by how many the stack shrinks.  Local 3 holds an address. */
static int emit_operation(void)
{
    switch (below(20)) {
    case 0:
    case 1: return EMIT(DROP), 1;
    case 2: return EMIT(SELECT), 2;
    case 3: return EMIT(SET, below(3)), 1;
    case 4: return EMIT(TEE, below(3)), 0;
    case 5: return EMIT(GLOBAL_SET, 0), 1;
    case 6: return EMIT(EQZ), 0;
    case 7: return EMIT((uint8_t)(EQ + below(10))), 1;
    case 8: return EMIT(EXTEND), emit_constant(CONST64), EMIT((uint8_t)(EQ64 + below(10))), 0;
    case 9:
        return EMIT(CONST, 15, AND, below(2) ? GET : CONST, 3, ADD, below(2) ? LOAD : LOAD8, 0, below(2)), 0;
    case 10: return EMIT(below(2) ? GET : CONST, 3, LOAD, 0, below(2)), -1;
    case 11: return EMIT(CONST, 15, AND, TEE, 3), emit_operand(), EMIT(STORE, 0, below(2)), 1;
    case 12: return EMIT(CALL, 0), 1;
    case 13: return EMIT(MEMORY_SIZE, 0), -1;
    case 14: return EMIT(IF, 0, SUB, ELSE, DROP, END), 2;
    case 15: return EMIT(BLOCK, 0), emit_operand(), EMIT((uint8_t)(EQ + below(10)), BR_IF, 0, EQZ, END), 1;
    case 16: return EMIT(BLOCK, 0), emit_operand(), EMIT(BR_IF, 0, SUB, END), 1;
    case 17: return EMIT(BLOCK, 0, BLOCK, 0), emit_operand(), EMIT(BR_TABLE, 2, 0, 1, 0, END, EQZ, END), 1;
    case 18: return below(2) ? EMIT(BLOCK, 0, BR, 0, END) : EMIT(LOOP, EMPTY, END, SUB), 1;
    default: return EMIT(ADD), 1;
    }
}

/* Folds every operand, local and global into the word at address 60. */
static void emit_checksum(int height)
{
    EMIT(GET, 0, GET, 1, GET, 2, GLOBAL_GET, 0);
    for (height += 4; height > 1; height--) EMIT(CALL, 0);
    EMIT(SET, 0, CONST, 60, CONST, 60, LOAD, 0, 0, GET, 0, CALL, 0, STORE, 0, 0);
}

static void random_code_has_the_same_result_in_both_loops(void **unused)
{
    (void)unused;
    for (uint64_t number = 1; number <= 30; number += test_stride()) {
        seed = number * 0x9e3779b97f4a7c15u;
        begin_module();
        while (len < sizeof module / 2) {
            int height = 0;
            for (int first = below(2) ? 0 : below(24); height < first; height++) emit_operand();
            for (int i = 0; i < 10; i++) {
                for (; height < 3 || !below(3); height++) emit_operand();
                height -= emit_operation();
            }
            emit_checksum(height);
        }
        EMIT(CONST, 60, LOAD, 0, 0);
        if (run_module() < 0) fail_msg("module %llu", (unsigned long long)number);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dropped_sum_is_not_an_address),
        cmocka_unit_test(operands_below_many_constants_keep_their_values),
        cmocka_unit_test(operands_below_many_globals_keep_their_values),
        cmocka_unit_test(random_code_has_the_same_result_in_both_loops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
