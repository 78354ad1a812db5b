/* Which modules are valid (docs/formats/wasm.md).  The expected answers follow the WebAssembly 2.0
 * specification and must be the same with every version of wabt. */
#include "tests/support/wasm_run.h"

#include "sinks/wasm/program.h"

struct bytes {
    uint8_t at[512];
    size_t len;
};

/* Appends hexadecimal digits; spaces are skipped. */
static void put(struct bytes *b, const char *hex)
{
    for (; *hex; hex++) {
        if (*hex == ' ') continue;
        char digits[3] = {hex[0], hex[1], 0};
        hex++;
        b->at[b->len++] = (uint8_t)strtoul(digits, NULL, 16);
    }
}

/* Appends `before`, the length of `content` in one byte, and `content`. */
static void put_sized(struct bytes *b, const char *before, const struct bytes *content)
{
    assert_true(content->len < 128);
    put(b, before);
    b->at[b->len++] = (uint8_t)content->len;
    memcpy(b->at + b->len, content->at, content->len);
    b->len += content->len;
}

/* The parts of a module, in hexadecimal.  A NULL part has a default: one table, memory, mutable i32 global,
 * i32 local, passive element segment and passive data segment, and a dsdn_run that returns 0. */
struct parts {
    const char *first, *types, *table, *memory, *global, *elements, *data_count, *locals, *code, *data, *last;
    bool helper; /* a second function, which is not exported */
};

static const char *or_else(const char *part, const char *otherwise)
{
    return part ? part : otherwise;
}

static struct dsdn_error error;

static struct dsdn_wasm_program *load(struct parts p)
{
    struct bytes module = {0}, body = {0}, bodies = {0};
    put(&body, or_else(p.locals, "01 017f"));
    put(&body, or_else(p.code, "4100"));
    put(&body, "0b");
    put_sized(&bodies, p.helper ? "02" : "01", &body);
    if (p.helper) put(&bodies, "04 00 4100 0b");
    put(&module, "0061736d 01000000");
    put(&module, or_else(p.first, ""));
    put(&module, or_else(p.types, "0105 01 6000017f"));
    put(&module, p.helper ? "0303 02 0000" : "0302 01 00");
    put(&module, or_else(p.table, "0404 01 700001"));
    put(&module, or_else(p.memory, "0503 01 0001"));
    put(&module, or_else(p.global, "0606 01 7f01 41000b"));
    put(&module, "070c 01 086473646e5f72756e 0000");
    put(&module, or_else(p.elements, "0905 01 01000100"));
    put(&module, or_else(p.data_count, "0c01 01"));
    put_sized(&module, "0a", &bodies);
    put(&module, or_else(p.data, "0b04 01 0101aa"));
    put(&module, or_else(p.last, ""));
    struct dsdn_wasm_program *program;
    error = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)dsdn_wasm_load(module.at, module.len, &program, &error);
    return program;
}

static void expect(struct parts p, const char *message, int line)
{
    struct dsdn_wasm_program *program = load(p);
    if (message ? program || !strstr(error.message, message) : !program)
        fail_msg("line %d: %s", line, program ? "the module was accepted" : error.message);
    dsdn_wasm_unload(program);
}
#define ACCEPTED(...)         expect((struct parts){__VA_ARGS__}, NULL, __LINE__)
#define REFUSED(message, ...) expect((struct parts){__VA_ARGS__}, message, __LINE__)

/* ---- opcodes ---- */

static bool in_specification(uint32_t prefix, uint32_t number)
{
    if (prefix) return prefix == 0xFC && number <= 17;
    return number <= 0x05 || (number >= 0x0B && number <= 0x11) || (number >= 0x1A && number <= 0x1C) ||
           (number >= 0x20 && number <= 0xC4 && number != 0x27) || (number >= 0xD0 && number <= 0xD2);
}

static bool judge_knows(uint16_t op)
{
    switch (op) {
#define OP(number, name) case number:
#include "roles/wasm/ops.def"
        return true;
    default: break;
    }
    return false;
}

/* Runs to the end, in both loops, with cells that the judge knows. */
static void runs(struct dsdn_wasm_program *program)
{
    for (uint32_t i = 0; i < program->world.cells.cnt; i++)
        assert_true(judge_knows(program->world.cells.at[i].op));
    for (int exactly = 0; exactly < 2; exactly++) {
        struct dsdn_wasm_run *run =
            begin(program, (struct dsdn_wasm_options){.steps_max = 1000, .exactly = exactly});
        assert_int_not_equal(at_step(run, UINT64_MAX).status, DSDN_WASM_RUNNING);
        dsdn_wasm_end(run);
    }
    dsdn_wasm_unload(program);
}

/* Whether the opcode is valid in reachable code with any of a number of operands and immediates. */
static bool is_usable(const char *opcode)
{
    static const char *const operands[] = {"4100 4100 4100",
                                           "4200 4200",
                                           "4300000000 4300000000",
                                           "440000000000000000 440000000000000000",
                                           "4100 4200",
                                           "4100 4300000000",
                                           "4100 440000000000000000",
                                           "4100 d070",
                                           "4100 d070 4100"};
    /* Surplus zeros are `unreachable`. */
    static const char *const immediates[] = {"0000000000000000", "40 0b", "017f", "70"};
    for (size_t i = 0; i < sizeof operands / sizeof *operands; i++) {
        for (size_t k = 0; k < sizeof immediates / sizeof *immediates; k++) {
            char code[128];
            (void)snprintf(code, sizeof code, "%s %s %s 00", operands[i], opcode, immediates[k]);
            struct dsdn_wasm_program *program = load((struct parts){.code = code});
            if (program) return runs(program), true;
        }
    }
    return false;
}

static void try_opcode(uint32_t prefix, uint32_t number)
{
    char opcode[32];
    if (prefix) /* padded to five bytes */
        (void)snprintf(opcode, sizeof opcode, "%02x %02x%02x%02x%02x%02x", prefix, number % 128 + 128,
                       (number >> 7) % 128 + 128, (number >> 14) % 128 + 128, (number >> 21) % 128 + 128,
                       number >> 28);
    else
        (void)snprintf(opcode, sizeof opcode, "%02x", number);
    if (in_specification(prefix, number)) {
        bool closes_block = !prefix && (number == 0x05 || number == 0x0B);
        if (!closes_block && !is_usable(opcode)) fail_msg("opcode %s is refused", opcode);
        return;
    }
    for (int dead = 0; dead < 2; dead++) {
        char code[128];
        (void)snprintf(code, sizeof code, "%s %s 0000 0000", dead ? "00" : "4100", opcode);
        if (load((struct parts){.code = code}) || !strstr(error.message, "the instruction "))
            fail_msg("opcode %s is not refused as unknown: %s", opcode, error.message);
        assert_int_equal(error.code, DSDN_E_MALFORMED);
    }
}

static void all_opcodes(void **state)
{
    (void)state;
    for (uint32_t byte = 0; byte <= 0xFF; byte++)
        if (byte < 0xFC || byte == 0xFF) try_opcode(0, byte);
    for (uint32_t prefix = 0xFB; prefix <= 0xFF; prefix++) {
        for (uint32_t number = 0; number < 1024; number++) try_opcode(prefix, number);
        for (uint32_t bit = 10; bit < 32; bit++) try_opcode(prefix, 1u << bit | 1);
    }
    ACCEPTED(.code = "4100 047f 4101 05 4102 0b");
    REFUSED("else", .code = "4100 05 4100");
    REFUSED("compile without SIMD", .code = "4100 fd010300 fd62 1a 4100");
}

/* ---- types ---- */

static void all_value_types(void **state)
{
    (void)state;
    for (uint32_t type = 0x41; type <= 0xFF; type++) {
        char types[64], locals[16], block[32], select[32];
        (void)snprintf(types, sizeof types, "0109 02 6000017f 6001%02x00", type);
        (void)snprintf(locals, sizeof locals, "01 01%02x", type);
        (void)snprintf(block, sizeof block, "02%02x 7f 00 0b 00",
                       type); /* 7f: i64.div_s, or a negative index */
        if (type < 0x80) (void)snprintf(block, sizeof block, "02%02x 00 0b 00", type);
        (void)snprintf(select, sizeof select, "00 1c01%02x 00", type);
        const char *message = type == 0x70 || (type >= 0x7C && type <= 0x7F) ? NULL
                              : type == 0x6F                                 ? "externref"
                                                                             : "type";
        expect((struct parts){.types = types}, message, __LINE__);
        expect((struct parts){.locals = locals}, message, __LINE__);
        expect((struct parts){.code = block}, message, __LINE__);
        expect((struct parts){.code = select}, message, __LINE__);
    }
    REFUSED("type form", .types = "0107 02 6000017f 5f00");
}

static void typed_select(void **state)
{
    (void)state;
    ACCEPTED(.code = "4100 4100 4100 1c017f");
    REFUSED("one type", .code = "4100 4100 4100 1c00");
    REFUSED("one type", .code = "4100 4100 4100 1c027f7f");
    /* Its result has that type: an i64 must never become an address. */
    REFUSED("i32.load: type mismatch, expected [i32]", .code = "427f 427f 4100 1c017e 280200");
    REFUSED("type mismatch", .code = "d070 d070 4100 1b d1");
    REFUSED("ref.is_null", .code = "4100 d1");
    REFUSED("ref.is_null", .code = "d1");
}

/* ---- sections ---- */

static void custom_sections(void **state)
{
    (void)state;
    static const char *const names[] = {"",          "name",           "linking",    "dylink",
                                        "dylink.0",  "reloc",          "reloc.CODE", "target_features",
                                        "producers", "metadata.code.x"};
    struct dsdn_wasm_program *plain = load((struct parts){0});
    assert_non_null(plain);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char section[128];
        size_t len = strlen(names[i]);
        int at = snprintf(section, sizeof section, "00%02zx %02zx", len + 4, len);
        for (size_t k = 0; k < len; k++) at += snprintf(section + at, 3, "%02x", (uint8_t)names[i][k]);
        (void)snprintf(section + at, 7, "ffffff");
        struct dsdn_wasm_program *program = load((struct parts){.first = section, .last = section});
        if (!program) fail_msg("%s: %s", names[i], error.message);
        assert_memory_equal(dsdn_wasm_program_id(program), dsdn_wasm_program_id(plain), 32);
        dsdn_wasm_unload(program);
    }
    dsdn_wasm_unload(plain);
}

static void other_sections(void **state)
{
    (void)state;
    for (uint32_t id = 1; id <= 0xFF; id++) {
        char section[16];
        (void)snprintf(section, sizeof section, "%02x01 00", id);
        REFUSED(id <= 12 ? "out of order" : id == 13 ? "exceptions" : "not part of WebAssembly 2.0", .last = section);
    }
    REFUSED("data count", .code = "fc0900 4100", .data = "");
    REFUSED("data count", .code = "fc0900 4100", .data_count = "");
    REFUSED("data count", .data_count = "0c05 ffffffff0f");
    REFUSED("type mismatch", .table = "0404 01 6f0001", .elements = "0907 01 0041000b0100");
}

/* The default module has one of each, so index 0 is the last valid one and index 1 the first invalid one. */
static void indices_end_with_their_space(void **state)
{
    (void)state;
    static const struct {
        const char *before, *after, *space;
    } uses[] = {{"20", "", "local"},
                {"23", "", "global"},
                {"10", "", "function"},
                {"d2", "", "function"},
                {"11", "00", "type"},
                {"02", "00 0b", "type"},
                {"1100", "", "table"},
                {"25", "", "table"},
                {"fc0e", "00", "table"},
                {"fc0e00", "", "table"},
                {"fc0c00", "", "table"},
                {"fc0c", "00", "element segment"},
                {"fc0d", "", "element segment"},
                {"fc08", "00", "data segment"},
                {"fc09", "", "data segment"},
                {"0c", "", "label"},
                {"0e01", "00", "label"},
                {"0e00", "", "label"}};
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
        for (int index = 0; index < 2; index++) {
            char code[64], message[64]; /* after `unreachable`, which supplies any operands */
            (void)snprintf(code, sizeof code, "00 %s %02x %s 00", uses[i].before, index, uses[i].after);
            (void)snprintf(message, sizeof message, "%s 1 does not exist", uses[i].space);
            expect((struct parts){.code = code}, index ? message : NULL, __LINE__);
        }
    }
}

/* Features after 2.0 that newer versions of wabt enable by default. */
static void later_features(void **state)
{
    (void)state;
    REFUSED("more than one memory", .memory = "0505 02 0001 0001");
    REFUSED("shared", .memory = "0504 01 030101");
    REFUSED("64-bit", .memory = "0503 01 0401");
    REFUSED("64-bit", .table = "0404 01 700401");
    REFUSED("multiple memories", .code = "4100 28420000");
    REFUSED("alignment", .code = "4100 280300");
    REFUSED("zero byte", .code = "3f8000");
    REFUSED("32 bits", .code = "4100 2802 8080808010");
    REFUSED("more than one instruction", .global = "0609 01 7f01 410041006a0b");
    REFUSED("imported global", .global = "060b 02 7f00 41000b 7f00 23000b");
}

/* ---- instructions ---- */

static void ref_func_needs_a_declaration(void **state)
{
    (void)state;
    REFUSED("undeclared function 1", .helper = true, .code = "d201 d1");
    REFUSED("undeclared function 1", .helper = true, .code = "1001 00 d201 d1");
    ACCEPTED(.helper = true, .code = "d200 d1", .elements = ""); /* by its export */
    ACCEPTED(.helper = true, .code = "d201 d1", .elements = "0905 01 03000101");
    ACCEPTED(.helper = true, .code = "d201 d1", .elements = "0907 01 077001 d2010b");
    ACCEPTED(.helper = true, .code = "d201 d1", .global = "0606 01 7000 d2010b");
}

static void memory_instructions(void **state)
{
    static const char alignments[] = "23230011001122232301012"; /* the largest, from opcode 0x28 on */
    static const char *const indexed[][2] = {{"3f", ""},     {"40", ""},     {"fc0800", ""},
                                             {"fc0a", "00"}, {"fc0a00", ""}, {"fc0b", ""}};
    char code[64];
    (void)state;
    for (int i = 0; alignments[i]; i++) {
        (void)snprintf(code, sizeof code, "00 %02x 0%c 00 00", 0x28 + i, alignments[i]);
        ACCEPTED(.code = code);
        REFUSED("there is none", .code = code, .memory = "");
        (void)snprintf(code, sizeof code, "00 %02x 0%c 00 00", 0x28 + i, alignments[i] + 1);
        REFUSED("alignment", .code = code);
    }
    for (size_t i = 0; i < sizeof indexed / sizeof *indexed; i++) {
        (void)snprintf(code, sizeof code, "00 %s 00 %s 00", indexed[i][0], indexed[i][1]);
        REFUSED("there is none", .code = code, .memory = "");
        (void)snprintf(code, sizeof code, "00 %s 01 %s 00", indexed[i][0], indexed[i][1]);
        REFUSED("zero byte", .code = code);
    }
}

static void operands_have_the_declared_types(void **state)
{
    static const char *const cases[][2] = {
        /* valid, invalid */
        {"2002", "2001"},                                               /* local.get */
        {"4100 2400 4100", "4200 2400 4100"},                           /* global.set */
        {"4100 110000", "4200 110000"},                                 /* call_indirect */
        {"1000 45", "1000 50"},                                         /* call */
        {"4100 0f", "4200 0f"},                                         /* return */
        {"4100 4100 1a", "1a 4100"},                                    /* drop */
        {"037f 0c00 0b", "027f 0c00 0b"},                               /* br to a loop and to a block */
        {"4100 4100 0d00", "4100 4200 0d00"},                           /* br_if */
        {"4100 4100 0e0000", "4100 4200 0e0000"},                       /* br_table */
        {"4100 0440 0b 4100", "4200 0440 0b 4100"},                     /* if */
        {"4100 047f 4100 05 4100 0b", "4100 047f 4200 05 4100 0b"},     /* else */
        {"0200 4100 0b", "0200 4200 0b"},                               /* a block with a type index */
    };
    const char *locals = "02 027e 017f", *constant = "0606 01 7f00 41000b", *two = "0407 02 700001 6f0001";
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ACCEPTED(.locals = locals, .code = cases[i][0]);
        REFUSED("type mismatch", .locals = locals, .code = cases[i][1]);
    }
    ACCEPTED(.global = constant, .code = "2300");
    REFUSED("immutable", .global = constant, .code = "4100 2400 4100");
    REFUSED("table of funcref", .table = two, .code = "4100 110001");
    REFUSED("source of its elements", .table = two, .code = "00 fc0e0001");
    REFUSED("source of its elements", .table = two, .code = "00 fc0c0001");
}

/* ---- the interpreter ---- */

static void no_progress_fails(void **state)
{
    (void)state;
    struct dsdn_wasm_program *program = load((struct parts){.code = "4100 67"});
    assert_non_null(program);
    for (uint32_t i = 0; i < program->world.cells.cnt; i++)
        if (program->world.cells.at[i].op == DSDN_WASM_i32_clz) program->world.cells.at[i].op = 0xFD62;
    struct dsdn_wasm_run *run =
        begin(program, (struct dsdn_wasm_options){.steps_max = 1000, .exactly = true});
    assert_int_equal(dsdn_wasm_go(run, UINT64_MAX, &error), DSDN_E_FORMAT);
    assert_non_null(strstr(error.message, "cannot execute"));
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
}

static void limits_and_segments_must_be_consistent(void **state)
{
    (void)state;
    REFUSED("above the maximum", .table = "0405 01 70010201");
    ACCEPTED(.memory = "0506 01 0101808004");
    REFUSED("is above 65536", .memory = "0506 01 0101818004");
    REFUSED("64-bit", .memory = "0504 01 070101");
    REFUSED("reference type", .table = "0404 01 7f0001");
    REFUSED("value type", .types = "0105 01 60000100");
    REFUSED("type mismatch", .global = "0606 01 7e01 41000b");
    REFUSED("SIMD", .global = "0606 01 7f01 fd0c0b");
    REFUSED("element kind 1", .elements = "0905 01 01010100");
    REFUSED("function 1 does not", .elements = "0905 01 01000101");
    REFUSED("and table 0", .elements = "0908 01 060041000b6f00");
    ACCEPTED(.elements = "0907 01 0041000b0100");
    REFUSED("outside of its table", .elements = "0907 01 0041010b0100");
    REFUSED("dsdn_run", .types = "0104 01 600000", .code = "");
}

static void truncated_items_are_refused(void **state)
{
    (void)state;
    static const struct parts cases[] = {{.table = "0402 01 70"},      {.global = "0602 01 7f"},
                                         {.global = "0603 01 7f01"},   {.global = "0606 01 7d01 430000"},
                                         {.elements = "0902 01 01"},   {.elements = "0902 01 02"},
                                         {.elements = "0903 01 0100"}, {.data = "0b02 01 02"},
                                         {.data_count = "0c00"},       {.types = "0105 02 6000017f"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (load(cases[i]) || !strstr(error.message, "unexpected end"))
            fail_msg("case %zu: %s", i, error.message);
}

static void an_indirect_call_needs_the_exact_type(void **state)
{
    (void)state;
    struct dsdn_wasm_program *program = load((struct parts){.types = "0109 02 6000017f 6000017e",
                                                            .elements = "0907 01 0041000b0101",
                                                            .code = "4100 110100 a7",
                                                            .helper = true});
    assert_non_null(program);
    for (int exactly = 0; exactly < 2; exactly++) {
        struct dsdn_wasm_run *run = begin(program, (struct dsdn_wasm_options){.exactly = exactly});
        assert_int_equal(at_step(run, 1000000).code, DSDN_WASM_TRAP_TYPE);
        dsdn_wasm_end(run);
    }
    dsdn_wasm_unload(program);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_opcodes),
                                       cmocka_unit_test(all_value_types),
                                       cmocka_unit_test(typed_select),
                                       cmocka_unit_test(custom_sections),
                                       cmocka_unit_test(other_sections),
                                       cmocka_unit_test(later_features),
                                       cmocka_unit_test(no_progress_fails),
                                       cmocka_unit_test(ref_func_needs_a_declaration),
                                       cmocka_unit_test(memory_instructions),
                                       cmocka_unit_test(operands_have_the_declared_types),
                                       cmocka_unit_test(indices_end_with_their_space),
                                       cmocka_unit_test(limits_and_segments_must_be_consistent),
                                       cmocka_unit_test(truncated_items_are_refused),
                                       cmocka_unit_test(an_indirect_call_needs_the_exact_type)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
