/* Random valid modules with all value types, deep operand stacks, nested blocks with several values and
 * unreachable code.  The fast loop, the exact loop and the reference machine must agree wherever they stop.
 * DSDN_TEST_SCALE multiplies the number of modules, and DSDN_SEED is the number of the first. */
#include "tests/support/wasm_run.h"

#include "tests/support/random.h"
#include "tests/support/scale.h"

#define EMIT(...) emit((const uint8_t[]){__VA_ARGS__}, sizeof((const uint8_t[]){__VA_ARGS__}))
#define COUNT(a)  (sizeof(a) / sizeof *(a))

/* clang-format off */
enum {
    UNREACHABLE, BLOCK = 2, LOOP, IF, ELSE, END = 0x0B, BR, BR_IF, BR_TABLE, RETURN, CALL, CALL_INDIRECT,
    DROP = 0x1A, SELECT, GET = 0x20, SET, TEE, GLOBAL_GET, GLOBAL_SET, TABLE_GET, TABLE_SET, LOAD = 0x28,
    STORE = 0x36, MEMORY_SIZE = 0x3F, MEMORY_GROW, CONST, CONST64, EQZ = 0x45, ADD = 0x6A, AND = 0x71, OR,
    ADD64 = 0x7C, MUL64 = 0x7E, OR64 = 0x84, EXTEND_U = 0xAD, IS_NULL = 0xD1, REF_FUNC, PREFIX = 0xFC
};
/* clang-format on */

/* Globals 0 to 3 have the four types.  Each function has a parameter or local of each type, twice. */
enum { CHECKSUM = 4, TURNS, DEPTH_MAX = 4 };
static const char letters[] = "iIfF";

/* The types of blocks.  Function n has type n and calls only those before it; the last is dsdn_run. */
static const struct {
    const char *params, *results;
} types[] = {{"", ""}, {"i", "I"}, {"iI", "iI"}, {"iIfF", "Fii"}, {"i", "i"}, {"", "i"}};

static const struct instructions {
    unsigned first, last;
    const char *signature;
} instructions[] = {
#define INSTRUCTIONS(first, last, immediates, signature) {first, last, signature},
#include "sinks/wasm/instructions.def"
};

static uint8_t module[1 << 20], function;
static size_t len;
static uint64_t seed;
static bool may_trap;
static struct block {
    const char *label; /* the values that a branch takes along */
    bool loop;
    char stack[256];
    size_t height;
} blocks[DEPTH_MAX + 1], *block;

static uint8_t below(size_t n)
{
    return (uint8_t)((test_random(&seed) >> 32) % n);
}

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

/* ---- operands ---- */

static uint8_t number_of(char type)
{
    return (uint8_t)(strchr(letters, type) - letters);
}

static uint8_t local_of(char type)
{
    return (uint8_t)(number_of(type) + 4 * below(2));
}

/* Small, or on either side of the limits for immediates. */
static void emit_constant(char type)
{
    static const int64_t edges[] = {0, 0, 0, 32, 32768, -32768, 1ll << 31, -(1ll << 31), 1ll << 32};
    int64_t value = edges[below(COUNT(edges))];
    value += below(4) - 1;
    EMIT((uint8_t)(CONST + number_of(type)));
    if (type == 'f') emit((const uint8_t *)&(float){(float)value / 2}, 4);
    if (type == 'F') emit((const uint8_t *)&(double){(double)value / 2}, 8);
    if (type == 'i') value = (int32_t)value;
    for (int i = 0; number_of(type) < 2 && i < 5; i++)
        EMIT((uint8_t)(((uint64_t)value >> 7 * i & 0x7F) | (i < 4 ? 0x80 : 0)));
}

static void emit_operand(char type)
{
    switch (below(5)) {
    case 0: EMIT(GLOBAL_GET, number_of(type)); break;
    case 1:
    case 2: emit_constant(type); break;
    default: EMIT(GET, local_of(type));
    }
}

static void push(const char *values)
{
    assert_true(block->height + strlen(values) <= sizeof block->stack);
    while (*values) block->stack[block->height++] = *values++;
}

/* Pops as many of the values as are on top of the stack, and emits the others. */
static void take(const char *values)
{
    size_t cnt = strcspn(values, ":"), there = cnt < block->height ? cnt : block->height;
    while (memcmp(block->stack + block->height - there, values, there) != 0) there--;
    block->height -= there;
    while (there < cnt) emit_operand(values[there++]);
}

static void take_with_condition(const char *values)
{
    char all[8];
    (void)snprintf(all, sizeof all, "%si", values);
    take(all);
    if (below(2)) return;
    bool wide = below(2);
    if (wide) EMIT(EXTEND_U);
    uint8_t comparison = below(11);
    if (comparison) emit_operand(letters[wide]);
    EMIT((uint8_t)(EQZ + 11 * wide + comparison));
}

/* Pops an operand into the checksum, so that a wrong value stays visible. */
static void fold(void)
{
    char type = block->stack[--block->height];
    if (number_of(type) >= 2) EMIT(type == 'f' ? 0xBC : 0xBD);
    if (type == 'i' || type == 'f') EMIT(EXTEND_U);
    EMIT(GLOBAL_GET, CHECKSUM, ADD64, CONST64, 31, MUL64, GLOBAL_SET, CHECKSUM);
}

/* ---- instructions ---- */

static bool between(unsigned op, unsigned first, unsigned last)
{
    return op >= first && op <= last;
}

static void emit_numeric(char type)
{
    for (;;) {
        const struct instructions *row = &instructions[below(COUNT(instructions))];
        unsigned op = row->first + below(row->last - row->first + 1);
        bool access = between(op, LOAD, MEMORY_SIZE - 1), safe = !may_trap || below(32);
        if (!access && !between(op, EQZ, 0xC4) && !between(op, 0xFC00, 0xFC07)) continue;
        if (row->signature[0] != type || (row->first == row->last && below(3))) continue;
        if (safe && (between(op, 0xA8, 0xAB) || between(op, 0xAE, 0xB1))) continue; /* trunc */
        if (access && below(2)) {
            EMIT(CONST, below(64));
        } else {
            take(access ? "i" : row->signature);
            if (access && safe) EMIT(CONST, 31, AND);
            if (access && below(2)) EMIT(CONST, below(32), ADD);
        }
        if (access && op >= STORE) emit_operand(row->signature[1]);
        if (safe && between(op, 0x6D, 0x70)) EMIT(CONST, 1, OR); /* a divisor */
        if (safe && between(op, 0x7F, 0x82)) EMIT(CONST64, 1, OR64);
        if (op > 0xFF) EMIT(PREFIX);
        EMIT((uint8_t)op);
        if (access) EMIT(0, below(2));
        push(strchr(row->signature, ':') + 1);
        return;
    }
}

/* What the fast loop leaves to the exact loop, as a function from i32 to i32.  Table 1 is scratch space. */
static void emit_rare(void)
{
    switch (below(8)) {
    case 0: EMIT(CONST, 1, AND, MEMORY_GROW, 0); break;
    case 1: EMIT(MEMORY_SIZE, 0, ADD); break;
    case 2: EMIT(CONST, 9, GET, 0, CONST, below(9), PREFIX, 11, 0); break;               /* memory.fill */
    case 3: EMIT(CONST, below(9), CONST, 4, CONST, 0xFF, 63, PREFIX, 10, 0, 0); break;   /* memory.copy */
    case 4: EMIT(REF_FUNC, 0, CONST, below(3), PREFIX, 15, 1, ADD); break;               /* table.grow */
    case 5: EMIT(CONST, 0, CONST, below(3), CONST, 1, PREFIX, 14, 1, 0); break;          /* table.copy */
    case 6: EMIT(CONST, 1, AND, REF_FUNC, below(3), TABLE_SET, 1, PREFIX, 16, 1); break; /* table.size */
    default: EMIT(CONST, 1, AND, TABLE_GET, 1, IS_NULL);
    }
}

static void emit_call(void)
{
    uint8_t callee = below(function);
    take(types[callee].params);
    if (below(2))
        EMIT(CALL, callee);
    else
        EMIT(CONST, may_trap && !below(16) ? 5 + below(3) : callee, CALL_INDIRECT, callee, 0);
    push(types[callee].results);
}

static void emit_branch(void)
{
    size_t labels = (size_t)(block - blocks) + 1;
    uint8_t depth = below(labels);
    const char *values = block[-depth].label;
    if (block[-depth].loop) { /* taken three times in four, for a limited number of times */
        take(values);
        EMIT(GLOBAL_GET, TURNS, CONST, 1, ADD, GLOBAL_SET, TURNS, GLOBAL_GET, TURNS, CONST, 3, AND, CONST, 0);
        EMIT(GLOBAL_GET, TURNS, CONST, 63, 0x49 /* lt_u */, SELECT, BR_IF, depth);
    } else if (depth + 1u == labels && below(function + 1 < (int)COUNT(types) ? 2 : 64)) {
        return;
    } else if (below(2)) {
        take_with_condition(values);
        EMIT(BR_IF, depth);
    } else if (below(2)) {
        take_with_condition(values);
        EMIT(BR_TABLE, 2);
        for (int i = 0; i < 3; i++) {
            uint8_t other = below(labels);
            EMIT(!block[-other].loop && strcmp(block[-other].label, values) == 0 ? other : depth);
        }
        block->height = 0;
    } else {
        take(values);
        if (depth + 1u == labels && below(2)) EMIT(RETURN);
        if (may_trap && !below(32)) EMIT(UNREACHABLE);
        EMIT(BR, depth);
        block->height = 0;
    }
    push(values);
}

static void emit_code(unsigned cnt, const char *results);

static void emit_block(void)
{
    uint8_t op = BLOCK + below(3), type = below(COUNT(types));
    const char *params = types[type].params, *results = types[type].results;
    (op == IF ? take_with_condition : take)(params);
    EMIT(op, type);
    block++;
    for (int arms = op == IF && (strcmp(params, results) != 0 || below(2)) ? 2 : 1; arms--;) {
        *block = (struct block){.label = op == LOOP ? params : results, .loop = op == LOOP};
        push(params);
        emit_code(below(14), results);
        EMIT(arms ? ELSE : END);
    }
    block--;
    push(results);
}

static void push_operands(unsigned cnt)
{
    while (cnt--) {
        const char type[2] = {"iiiiIIfF"[below(8)]};
        emit_operand(*type);
        push(type);
    }
}

static void emit_code(unsigned cnt, const char *results)
{
    while (cnt--) {
        if (!block->height) push_operands(1);
        const char type = block->stack[block->height - 1], top[2] = {type};
        switch (block->height > 40 ? 0 : below(24)) {
        case 0:
            for (unsigned n = below(block->height) + 1u; n; n--) fold();
            break;
        case 1: push_operands(below(20)); break;
        case 2:
        case 3:
        case 4: push_operands(1); break;
        case 5:
        case 6: take(top), EMIT(DROP); break;
        case 7: take(top), EMIT(SET, local_of(type)); break;
        case 8: EMIT(TEE, local_of(type)); break;
        case 9: take(top), EMIT(GLOBAL_SET, number_of(type)); break;
        case 10: take_with_condition((const char[3]){type, type}), EMIT(SELECT), push(top); break;
        case 11: /* a dropped result is still in the accumulator when another operand takes its place */
            take("ii");
            EMIT(below(2) ? ADD : EQZ + 1 + below(10), DROP);
            if (below(2)) emit_numeric('i');
            break;
        case 12: take("i"), emit_rare(), push("i"); break;
        case 13:
            if (function) emit_call();
            break;
        case 14:
        case 15: emit_branch(); break;
        case 16:
        case 17:
            if (block < blocks + DEPTH_MAX) emit_block();
            break;
        default: emit_numeric(type);
        }
    }
    while (block->height > strlen(results) || memcmp(block->stack, results, block->height) != 0) fold();
    take(results);
}

/* ---- modules ---- */

static void emit_types(const char *values)
{
    EMIT((uint8_t)strlen(values));
    for (; *values; values++) EMIT((uint8_t)(0x7F - number_of(*values)));
}

static void emit_function(void)
{
    size_t body = begin_part(), params = strlen(types[function].params);
    EMIT((uint8_t)(9 - params));
    for (size_t i = params; i < 8; i++) EMIT(1, (uint8_t)(0x7F - i % 4));
    EMIT(below(128), 0x7F);
    block = blocks;
    *block = (struct block){.label = types[function].results};
    emit_code(function + 1u < COUNT(types) ? 20 : 100, block->label);
    EMIT(END);
    end_part(body);
}

static void emit_module(void)
{
    len = 0;
    EMIT(0, 'a', 's', 'm', 1, 0, 0, 0, 1);
    size_t section = begin_part();
    EMIT(COUNT(types));
    for (size_t i = 0; i < COUNT(types); i++)
        EMIT(0x60), emit_types(types[i].params), emit_types(types[i].results);
    end_part(section);
    EMIT(3, 7, 6, 0, 1, 2, 3, 4, 5);          /* functions */
    EMIT(4, 8, 2, 0x70, 0, 7, 0x70, 1, 2, 6); /* tables */
    EMIT(5, 4, 1, 1, 1, 2);                   /* memory */
    EMIT(6);
    section = begin_part();
    EMIT(6);
    for (int i = 0; i < 4; i++) EMIT((uint8_t)(0x7F - i), 1), emit_constant(letters[i]), EMIT(END);
    EMIT(0x7E, 1, CONST64, 0, END, 0x7F, 1, CONST, 0, END);
    end_part(section);
    EMIT(7, 12, 1, 8, 'd', 's', 'd', 'n', '_', 'r', 'u', 'n', 0, 5);
    EMIT(9, 12, 1, 0, CONST, 0, END, 6, 0, 1, 2, 3, 4, 5); /* the entries of table 0 */
    EMIT(10);
    section = begin_part();
    EMIT(COUNT(types));
    for (function = 0; function < COUNT(types); function++) emit_function();
    end_part(section);
    EMIT(11, 86, 1, 0, CONST, 0, END, 80); /* data */
    for (int i = 0; i < 80; i++) EMIT(below(256));
}

/* Returns how the module ends. */
static unsigned check_module(unsigned long number)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_wasm_program *program;
    seed = number * 0x9e3779b97f4a7c15u;
    may_trap = !below(4);
    emit_module();
    if (dsdn_wasm_load(module, len, &program, &error)) fail_msg("module %lu: %s", number, error.message);
    struct dsdn_wasm_run *runs[] = {begin(program, (struct dsdn_wasm_options){.exactly = false}),
                                    begin(program, (struct dsdn_wasm_options){.exactly = true})};
    struct dsdn_wasm_image image = at_step(runs[0], 0), reference = reference_of(&image);
    while (!reference.status && reference.step < 20000) {
        uint64_t until = reference.step + 1 + 31ull * below(256);
        uint8_t states[2][32];
        while (!reference.status && reference.step < until) assert_true(dsdn_wasm_step(&reference));
        for (int i = 0; i < 2; i++) {
            image = at_step(runs[i], until);
            const char *what = difference(&image, &reference, !reference.status);
            if (what) fail_msg("module %lu, %s loop: %s", number, i ? "exact" : "fast", what);
            assert_int_equal(dsdn_wasm_state_now(runs[i], states[i], NULL), DSDN_OK);
        }
        if (!dsdn_equal32(states[0], states[1])) fail_msg("module %lu: the state roots differ", number);
    }
    reference_free(&reference);
    for (int i = 0; i < 2; i++) dsdn_wasm_end(runs[i]);
    dsdn_wasm_unload(program);
    return reference.status;
}

static void all_machines_agree_on_random_modules(void **unused)
{
    unsigned long cnt = 0, returned = 0;
    (void)unused;
    for (unsigned long i = 0; i < 120 * test_scale(); i += test_stride(), cnt++)
        returned += check_module(test_environment("DSDN_SEED") + i) == DSDN_WASM_RETURNED;
    assert_true(returned >= cnt / 4); /* early traps would hide most of the code */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_machines_agree_on_random_modules)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
