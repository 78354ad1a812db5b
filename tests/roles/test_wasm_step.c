/* The plain machine of WebAssembly: numeric cells against the official vectors, and small programs by hand,
 * each step of which the judge must confirm. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/wasm/numeric.h"
#include "tests/support/random.h"
#include "tests/support/vectors.h"
#include "tests/support/wasm_util.h"

#include <inttypes.h>
#include <math.h>

/* ---- numbers ---- */

static const struct {
    uint16_t number;
    const char *name;
} numeric[] = {
#define OP(number, name)
#define OP_NUMERIC(number, name) {number, #name},
#include "roles/wasm/ops.def"
};

/* Reads "(f32.const -0x1p-149)"; returns what stands behind it, or NULL when there is none. */
static const char *read_value(const char *text, char type[4], uint64_t *out)
{
    char number[80] = "", *end;
    uint32_t len = 0;
    if (sscanf(text, " (%3s", type) != 1 || !(text = strstr(text, ".const "))) return NULL;
    for (text += 7; *text && *text != ')'; text++)
        if (*text != '_' && len < sizeof number - 1) number[len++] = *text;
    number[len] = 0;
    uint32_t bits = type[1] == '3' ? 32 : 64;
    uint64_t sign = number[0] == '-' ? 1ull << (bits - 1) : 0, payload;
    const char *magnitude = number + (number[0] == '-' || number[0] == '+');
    if (type[0] == 'i') {
        *out = strtoull(magnitude, &end, 0);
        if (sign) *out = 0 - *out;
    } else if (strncmp(magnitude, "nan", 3) == 0) {
        payload = magnitude[3] == ':' ? strtoull(magnitude + 4, NULL, 0) : 0;
        *out = sign | (bits == 32 ? 0x7f800000 | (payload ? payload : 0x400000)
                                  : 0x7ff0000000000000 | (payload ? payload : 0x8000000000000));
    } else if (bits == 32) {
        float v = strtof(number, &end);
        *out = 0;
        memcpy(out, &v, 4);
    } else {
        double v = strtod(number, &end);
        memcpy(out, &v, 8);
    }
    *out &= UINT64_MAX >> (64 - bits);
    return strchr(text, ')') + 1;
}

/* One assertion about a function that is named after its operation.  Returns whether it was one. */
static bool play_assertion(const char *line)
{
    char field[32], name[40], type[4], result_type[4];
    uint64_t a, b = 0, expected, got = 0;
    bool traps = strncmp(line, "(assert_trap", 12) == 0;
    if (sscanf(line, "(assert_%*[a-z] (invoke \"%31[a-z0-9_.]\"", field) != 1) return false;
    const char *at = read_value(strstr(line, field) + strlen(field) + 1, type, &a);
    if (!at) return false;
    char *dot = strchr(field, '.'); /* conversions are called by their whole name */
    if (dot)
        *dot = '_', snprintf(name, sizeof name, "%s", field);
    else
        snprintf(name, sizeof name, "%s_%s", type, field);
    for (uint32_t i = 0; i < sizeof numeric / sizeof *numeric; i++) {
        if (strcmp(numeric[i].name, name) != 0) continue;
        if (dsdn_wasm_operands(numeric[i].number) == 2) {
            at = read_value(at, type, &b);
            assert_non_null(at);
        }
        uint8_t code = dsdn_wasm_numeric(numeric[i].number, a, b, &got);
        if (traps) {
            assert_int_equal(code, strstr(name, "trunc")            ? DSDN_WASM_TRAP_CONVERSION
                                   : strstr(line, "divide by zero") ? DSDN_WASM_TRAP_DIVISION
                                                                    : DSDN_WASM_TRAP_OVERFLOW);
            return true;
        }
        if (!read_value(strchr(at, '('), result_type, &expected)) fail_msg("no result in: %s", line);
        if (code || got != expected)
            fail_msg("%s: trap %u, result 0x%" PRIx64 ", not 0x%" PRIx64, line, code, got, expected);
        return true;
    }
    return false;
}

static void official_numbers(void **state)
{
    (void)state;
    static const char *const names =
        " i32.wast i64.wast f32.wast f64.wast conversions.wast f32_cmp.wast f64_cmp.wast "
        "f32_bitwise.wast f64_bitwise.wast ";
    struct vector_files files = vector_files_list("wasm", "", ".wast");
    uint32_t cnt = 0;
    for (size_t i = 0; i < files.cnt; i++) {
        char line[512], name[64];
        snprintf(name, sizeof name, " %s ", strrchr(files.paths[i], '/') + 1);
        if (!strstr(names, name)) continue;
        FILE *f = fopen(files.paths[i], "r");
        assert_non_null(f);
        while (fgets(line, sizeof line, f)) cnt += play_assertion(line);
        (void)fclose(f);
    }
    vector_files_free(&files);
    assert_true(cnt > 0);
}

/* Operations of 32 bits share their code with those of 64: what differs is where a number ends. */
static void narrow_numbers(void **state)
{
    (void)state;
    static const struct {
        uint16_t op;
        uint32_t a, b, result;
        uint8_t trap;
    } rows[] = {
        {DSDN_WASM_i32_add, 0xffffffff, 2, 1, 0},
        {DSDN_WASM_i32_sub, 1, 2, 0xffffffff, 0},
        {DSDN_WASM_i32_mul, 0x80000001, 0x80000001, 1, 0},
        {DSDN_WASM_i32_div_s, (uint32_t)-7, 2, (uint32_t)-3, 0},
        {DSDN_WASM_i32_div_s, 0x80000000, 0xffffffff, 0, DSDN_WASM_TRAP_OVERFLOW},
        {DSDN_WASM_i32_div_s, 1, 0, 0, DSDN_WASM_TRAP_DIVISION},
        {DSDN_WASM_i32_div_u, (uint32_t)-7, 2, 0x7ffffffc, 0},
        {DSDN_WASM_i32_rem_s, (uint32_t)-7, 2, (uint32_t)-1, 0},
        {DSDN_WASM_i32_rem_s, 0x80000000, 0xffffffff, 0, 0},
        {DSDN_WASM_i32_rem_u, (uint32_t)-7, 2, 1, 0},
        {DSDN_WASM_i32_lt_s, 0x80000000, 1, 1, 0},
        {DSDN_WASM_i32_lt_u, 0x80000000, 1, 0, 0},
        {DSDN_WASM_i32_shl, 3, 33, 6, 0},
        {DSDN_WASM_i32_shr_s, 0x80000000, 35, 0xf0000000, 0},
        {DSDN_WASM_i32_shr_u, 0x80000000, 35, 0x10000000, 0},
        {DSDN_WASM_i32_rotl, 0x80000001, 1, 3, 0},
        {DSDN_WASM_i32_rotr, 0x80000001, 32, 0x80000001, 0},
        {DSDN_WASM_i32_clz, 0, 0, 32, 0},
        {DSDN_WASM_i32_clz, 1, 0, 31, 0},
        {DSDN_WASM_i32_ctz, 0, 0, 32, 0},
        {DSDN_WASM_i32_popcnt, 0xf0f0f0f1, 0, 17, 0},
        {DSDN_WASM_i32_extend8_s, 0x1280, 0, 0xffffff80, 0},
        {DSDN_WASM_i32_extend16_s, 0x18000, 0, 0xffff8000, 0},
        {DSDN_WASM_i32_trunc_f32_s, 0xbfc00000, 0, (uint32_t)-1, 0}, /* -1.5 */
        {DSDN_WASM_i32_trunc_f32_u, 0xbfc00000, 0, 0, DSDN_WASM_TRAP_CONVERSION},
        {DSDN_WASM_i32_trunc_sat_f32_u, 0xbfc00000, 0, 0, 0},
        {DSDN_WASM_i32_trunc_sat_f32_s, 0x7f800000, 0, 0x7fffffff, 0}, /* infinity */
        {DSDN_WASM_f32_convert_i32_s, 0xffffffff, 0, 0xbf800000, 0},
        {DSDN_WASM_f32_convert_i32_u, 0xffffffff, 0, 0x4f800000, 0},
    };
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        uint64_t got = 0, rubbish = 0xabcd00000000; /* in the upper half of a slot, which does not count */
        assert_int_equal(dsdn_wasm_numeric(rows[i].op, rows[i].a | rubbish, rows[i].b | rubbish, &got),
                         rows[i].trap);
        assert_int_equal(got, rows[i].result);
    }
}

/* ---- single cells ---- */

enum { FIRST = 4, ROOM = 6, LINK = 1, TABLE = 10, OTHER_TABLE = 20, DATA = 4, ELEMENTS = 5 };

/* A machine before the cell at 1, in a function with a parameter and two locals. */
static struct machine *machine_before(struct dsdn_wasm_cell cell, const uint64_t *operands, uint32_t cnt)
{
    static const uint64_t frame[FIRST] = {100, 77ull | 3ull << 32, 102, 103};
    static const uint64_t table[] = {3, 40, 0, 50}, other[] = {2, 50, 40}, elements[] = {50, 40, 0, 40};
    static const struct dsdn_wasm_cell functions[] = {{DSDN_WASM_enter, 0, 7, 0}, {DSDN_WASM_enter, 0, 9, 0}};
    struct machine *m = machine_new();
    uint8_t bytes[256];
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 3 + 1);
    m->image.step = 5, m->image.steps_max = 1000, m->image.pc = 1;
    machine_write(m, DSDN_WASM_CODE, 16, &cell, 16);
    machine_write(m, DSDN_WASM_CODE, 40 * 16ull, &functions[0], 16);
    machine_write(m, DSDN_WASM_CODE, 50 * 16ull, &functions[1], 16);
    machine_write(m, DSDN_WASM_CONST, 0, bytes, 100);
    machine_write(m, DSDN_WASM_CONST, 104, elements, sizeof elements);
    machine_write(m, DSDN_WASM_INPUT, 0, bytes, 50);
    machine_write(m, DSDN_WASM_STORE, 0, bytes, 10);
    machine_write(m, DSDN_WASM_MEMORY, 0, bytes, sizeof bytes);
    m->image.len[DSDN_WASM_MEMORY] = 65536;
    machine_slot(m, DSDN_WASM_VARS, 0, 1234);
    machine_slot(m, DSDN_WASM_VARS, DATA, 100);
    machine_slot(m, DSDN_WASM_VARS, ELEMENTS, 4);
    machine_write(m, DSDN_WASM_VARS, TABLE * 8ull, table, sizeof table);
    machine_write(m, DSDN_WASM_VARS, OTHER_TABLE * 8ull, other, sizeof other);
    m->image.len[DSDN_WASM_VARS] = 30 * 8;
    machine_write(m, DSDN_WASM_STACK, 0, frame, sizeof frame);
    machine_write(m, DSDN_WASM_STACK, sizeof frame, operands, cnt * 8ull);
    return m;
}

#define CELL(name, n, a, b) .cell = {DSDN_WASM_##name, n, a, b}
#define IN(...)             .in = {__VA_ARGS__}, .in_cnt = sizeof((uint64_t[]){__VA_ARGS__}) / 8
#define OUT(...)            .out = {__VA_ARGS__}, .out_cnt = sizeof((uint64_t[]){__VA_ARGS__}) / 8
#define TRAP(what)          .status = DSDN_WASM_TRAPPED, .code = DSDN_WASM_TRAP_##what
#define AT(where, at, v)    .area = DSDN_WASM_##where, .place = at, .value = v

/* What one cell does to operands, to pc (else it goes on), and to eight bytes of an area. */
static void cells(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM], out[ROOM];
        uint32_t in_cnt, out_cnt, pc, status, code, area;
        uint64_t place, value;
    } rows[] = {
        {CELL(unreachable, 0, 0, 0), TRAP(UNREACHABLE)},
        {CELL(next, 0, 0, 0), IN(8), OUT(8)},
        {CELL(else, 0, 30, 0), .pc = 30},
        {CELL(if, 0, 30, 0), IN(8, 1), OUT(8)},
        {CELL(if, 0, 30, 0), IN(8, 0), OUT(8), .pc = 30},
        {CELL(br, 1, 30, FIRST + 1), IN(5, 6, 7, 8), OUT(5, 8), .pc = 30},
        {CELL(br_if, 2, 30, FIRST), IN(6, 7, 8, 1), OUT(7, 8), .pc = 30},
        {CELL(br_if, 2, 30, FIRST), IN(6, 7, 8, 0), OUT(6, 7, 8)},
        {CELL(br_table, 0, 3, 0), IN(2), .pc = 4},
        {CELL(br_table, 0, 3, 0), IN(UINT32_MAX), .pc = 5},
        {CELL(call, 1, 40, 0), IN(5, 6), OUT(5, 6, 2), .pc = 40},
        {CELL(call_indirect, 0, TABLE, 9), IN(5, 2), OUT(5, 2), .pc = 50},
        {CELL(call_indirect, 0, TABLE, 9), IN(3), TRAP(TABLE)},
        {CELL(call_indirect, 0, TABLE, 9), IN(1), TRAP(EMPTY)},
        {CELL(call_indirect, 0, TABLE, 9), IN(0), TRAP(TYPE)},
        {CELL(enter, 3, 0, 0), IN(5), OUT(5, 0, 0, 0)},
        {CELL(exit, 0, 0, 0), IN(5), OUT(5), .status = DSDN_WASM_RETURNED, .code = 5},
        {CELL(abort, 0, 0, 0), IN(5), OUT(5), .status = DSDN_WASM_ABORTED, .code = 5},

        {CELL(const, 0, 0, 1ull << 60), OUT(1ull << 60)},
        {CELL(drop, 0, 0, 0), IN(5, 6), OUT(5)},
        {CELL(select, 0, 0, 0), IN(5, 6, 0), OUT(6)},
        {CELL(select, 0, 0, 0), IN(5, 6, 9), OUT(5)},
        {CELL(local_get, 0, 2, 0), OUT(102)},
        {CELL(local_set, 0, 2, 0), IN(5), AT(STACK, 16, 5)},
        {CELL(local_tee, 0, 0, 0), IN(5), OUT(5), AT(STACK, 0, 5)},
        {CELL(global_get, 0, 0, 0), OUT(1234)},
        {CELL(global_set, 0, 1, 0), IN(5), AT(VARS, 8, 5)},
        {CELL(table_get, 0, TABLE, 0), IN(2), OUT(50)},
        {CELL(table_get, 0, TABLE, 0), IN(3), TRAP(TABLE)},
        {CELL(table_set, 0, TABLE, 0), IN(2, 40), AT(VARS, (TABLE + 3) * 8, 40)},
        {CELL(table_set, 0, TABLE, 0), IN(3, 40), TRAP(TABLE)},

        {CELL(i32_load, 0, 0, 1), IN(0), OUT(0x0d0a0704)},
        {CELL(i64_load, 0, 0, 1), IN(0), OUT(0x191613100d0a0704)},
        {CELL(i32_load8_s, 0, 0, 0), IN(50), OUT(0xffffff97)},
        {CELL(i32_load8_u, 0, 0, 0), IN(50), OUT(0x97)},
        {CELL(i32_load16_s, 0, 0, 0), IN(50), OUT(0xffff9a97)},
        {CELL(i32_load16_u, 0, 0, 0), IN(50), OUT(0x9a97)},
        {CELL(i64_load8_s, 0, 0, 0), IN(0), OUT(1)},
        {CELL(i64_load8_s, 0, 0, 0), IN(50), OUT(0xffffffffffffff97)},
        {CELL(i64_load8_u, 0, 0, 0), IN(50), OUT(0x97)},
        {CELL(i64_load16_s, 0, 0, 0), IN(50), OUT(0xffffffffffff9a97)},
        {CELL(i64_load16_u, 0, 0, 0), IN(50), OUT(0x9a97)},
        {CELL(i64_load32_s, 0, 0, 0), IN(50), OUT(0xffffffffa09d9a97)},
        {CELL(i64_load32_u, 0, 0, 0), IN(50), OUT(0xa09d9a97)},
        {CELL(i32_load, 0, 0, 65532), IN(0), OUT(0)},
        {CELL(i32_load, 0, 0, 65532), IN(1), TRAP(MEMORY)},
        {CELL(i32_load8_u, 0, 0, UINT32_MAX), IN(1), TRAP(MEMORY)},
        {CELL(i32_store, 0, 0, 4), IN(996, ~0ull), AT(MEMORY, 1000, 0xffffffff)},
        {CELL(i64_store, 0, 0, 4), IN(996, ~0ull), AT(MEMORY, 1000, ~0ull)},
        {CELL(i32_store8, 0, 0, 0), IN(1000, ~0ull), AT(MEMORY, 1000, 0xff)},
        {CELL(i32_store16, 0, 0, 0), IN(1000, ~0ull), AT(MEMORY, 1000, 0xffff)},
        {CELL(i64_store8, 0, 0, 0), IN(1000, ~0ull), AT(MEMORY, 1000, 0xff)},
        {CELL(i64_store16, 0, 0, 0), IN(1000, ~0ull), AT(MEMORY, 1000, 0xffff)},
        {CELL(i64_store32, 0, 0, 0), IN(1000, ~0ull), AT(MEMORY, 1000, 0xffffffff)},
        {CELL(i64_store, 0, 0, 0), IN(65529, 1), TRAP(MEMORY)},
        {CELL(i64_store, 0, 0, 0), IN(65528, 1), AT(MEMORY, 65528, 1)},
        {CELL(memory_size, 0, 0, 0), OUT(1)},
        {CELL(memory_grow, 0, 0, 3), IN(2), OUT(1), AT(MEMORY, 3 * 65536 - 8, 0)},
        {CELL(memory_grow, 0, 0, 3), IN(3), OUT(UINT32_MAX)},
        {CELL(table_grow, 0, TABLE, 5), IN(40, 2), OUT(3, 3, 40, 2), AT(VARS, TABLE * 8, 5)},
        {CELL(table_grow, 0, TABLE, 5), IN(40, 3), OUT(UINT32_MAX), .pc = 3, AT(VARS, TABLE * 8, 3)},
        {CELL(data_drop, 0, DATA, 0), AT(VARS, DATA * 8, 0)},
        {CELL(elem_drop, 0, ELEMENTS, 0), AT(VARS, ELEMENTS * 8, 0)},

        {CELL(memory_fill, 0, 0, 0), IN(1000, 0x1ff, 3), AT(MEMORY, 1000, 0xffffff)},
        {CELL(memory_fill, 0, 0, 0), IN(1000, 7, 66), OUT(1064, 7, 2), .pc = 1, AT(MEMORY, 1060, 0x07070707)},
        {CELL(memory_fill, 0, 0, 0), IN(65536, 7, 0)},
        {CELL(memory_fill, 0, 0, 0), IN(65537, 7, 0), TRAP(MEMORY)},
        {CELL(memory_copy, 0, 0, 0), IN(2000, 1, 70), OUT(2000, 1, 6), .pc = 1,
         AT(MEMORY, 2000, 0x1916000000000000)},
        {CELL(memory_copy, 0, 0, 0), IN(0, 1, 70), OUT(64, 65, 6), .pc = 1,
         AT(MEMORY, 0, 0x191613100d0a0704)},
        {CELL(memory_init, 0, DATA, 0), IN(1000, 98, 2), AT(MEMORY, 1000, 0x2a27)},
        {CELL(memory_init, 0, DATA, 0), IN(1000, 98, 3), TRAP(MEMORY)},
        {CELL(table_fill, 0, TABLE, 0), IN(1, 40, 2), AT(VARS, (TABLE + 2) * 8, 40)},
        {CELL(table_copy, 0, TABLE, OTHER_TABLE), IN(1, 0, 2), AT(VARS, (TABLE + 2) * 8, 50)},
        {CELL(table_copy, 0, OTHER_TABLE, TABLE), IN(1, 0, 2), TRAP(TABLE)},
        {CELL(table_init, 0, TABLE, 104 | (uint64_t)ELEMENTS << 32), IN(0, 1, 3),
         AT(VARS, (TABLE + 1) * 8, 40)},
        {CELL(table_init, 0, TABLE, 104 | (uint64_t)ELEMENTS << 32), IN(0, 2, 3), TRAP(TABLE)},

        {CELL(size, DSDN_WASM_INPUT, 0, 0), OUT(50)},
        {CELL(size, DSDN_WASM_STORE, 0, 0), OUT(10)},
        {CELL(read, DSDN_WASM_INPUT, 0, 0), IN(1000, 48, 9, 0), OUT(2), AT(MEMORY, 1000, 0x9491)},
        {CELL(read, DSDN_WASM_INPUT, 0, 0), IN(1000, 51, 9, 3), OUT(3), AT(MEMORY, 1000, 0)},
        {CELL(read, DSDN_WASM_STORE, 0, 0), IN(65536, 0, 1, 0), TRAP(MEMORY)},
        {CELL(output_write, 0, 0, 9), IN(0, 9), OUT(0), AT(OUTPUT, 1, 0x191613100d0a0704)},
        {CELL(output_write, 0, 0, 9), IN(0, 10), OUT(UINT32_MAX - 1), AT(OUTPUT, 0, 0)},
        {CELL(output_write, 0, 0, 99), IN(0, 65), OUT(64, 1), .pc = 1, AT(OUTPUT, 60, 0xbebbb8b5)},
        {CELL(store_write, 0, 0, 99), IN(12, 0, 70), OUT(76, 64, 6), .pc = 1,
         AT(STORE, 8, 0x0a07040100001c19)},
        {CELL(store_write, 0, 0, 99), IN(30, 0, 70), OUT(UINT32_MAX - 1)},
        {CELL(store_write, 0, 0, 99), IN(30, 0, 0), OUT(0), AT(STORE, 22, 0)},
        {CELL(log, 0, 0, 0), IN(1, 65530, 6)},
        {CELL(log, 0, 0, 0), IN(1, 65530, 7), TRAP(MEMORY)},
        {CELL(i32_add, 0, 0, 0), IN(9, 5, 6), OUT(9, 11)},
        {CELL(i64_eqz, 0, 0, 0), IN(9, 0), OUT(9, 1)},
        {CELL(i32_div_u, 0, 0, 0), IN(9, 0), TRAP(DIVISION)},
    };
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct machine *m = machine_before(rows[i].cell, rows[i].in, rows[i].in_cnt);
        (void)machine_step(m, witness);
        const struct dsdn_wasm_image *image = &m->image;
        if (image->status != rows[i].status || image->code != rows[i].code)
            fail_msg("row %u: status %u, code %u", i, image->status, image->code);
        if (rows[i].status != DSDN_WASM_TRAPPED) {
            uint64_t out[ROOM] = {0};
            memcpy(out, image->bytes[DSDN_WASM_STACK] + FIRST * 8, sizeof out);
            if (image->len[DSDN_WASM_STACK] != (FIRST + rows[i].out_cnt) * 8 ||
                memcmp(out, rows[i].out, sizeof out) != 0)
                fail_msg("row %u: another stack, with %" PRIu64 " on it", i, out[0]);
            assert_int_equal(image->pc, rows[i].pc ? rows[i].pc : 2);
        }
        if (rows[i].area && dsdn_load64(image->bytes[rows[i].area] + rows[i].place) != rows[i].value)
            fail_msg("row %u: 0x%" PRIx64 " there", i,
                     dsdn_load64(image->bytes[rows[i].area] + rows[i].place));
        machine_free(m);
    }
    free(witness);
}

/* ---- programs ---- */

/* fib(n) = n < 2 ? n : fib(n - 1) + fib(n - 2), the second call through a table. */
static void fibonacci(void **state)
{
    (void)state;
    static const struct dsdn_wasm_cell code[] = {
        {DSDN_WASM_unreachable, 0, 0, 0}, {DSDN_WASM_call, 0, 4, 0},          {DSDN_WASM_exit, 0, 0, 0},
        {DSDN_WASM_unreachable, 0, 0, 0}, {DSDN_WASM_enter, 0, 0, 0}, /* 4: dsdn_run */
        {DSDN_WASM_const, 0, 0, 7},       {DSDN_WASM_call, 1, 8, 0},          {DSDN_WASM_return, 1, 0, 0},
        {DSDN_WASM_enter, 0, 1, 0}, /* 8: fib; slot 0 is n, slot 1 the link */
        {DSDN_WASM_local_get, 0, 0, 0},   {DSDN_WASM_const, 0, 0, 2},         {DSDN_WASM_i32_lt_u, 0, 0, 0},
        {DSDN_WASM_if, 0, 15, 0},         {DSDN_WASM_local_get, 0, 0, 0},     {DSDN_WASM_br, 1, 26, 2},
        {DSDN_WASM_local_get, 0, 0, 0}, /* 15 */
        {DSDN_WASM_const, 0, 0, 1},       {DSDN_WASM_i32_sub, 0, 0, 0},       {DSDN_WASM_call, 1, 8, 0},
        {DSDN_WASM_local_get, 0, 0, 0},   {DSDN_WASM_const, 0, 0, 2},         {DSDN_WASM_i32_sub, 0, 0, 0},
        {DSDN_WASM_const, 0, 0, 0},       {DSDN_WASM_call_indirect, 1, 0, 1}, {DSDN_WASM_i32_add, 0, 0, 0},
        {DSDN_WASM_next, 0, 0, 0},        {DSDN_WASM_return, 1, 1, 0}, /* 26 */
    };
    struct machine *m = machine_new();
    uint8_t root[32], whole[32], *witness = malloc(DSDN_WASM_WITNESS_MAX);
    struct dsdn_wasm_extent store = {0};
    dsdn_wasm_bytes_hash(&store, m->image.store_before);
    m->image.steps_max = 10000;
    machine_write(m, DSDN_WASM_CODE, 0, code, sizeof code);
    machine_slot(m, DSDN_WASM_VARS, 0, 1);
    machine_slot(m, DSDN_WASM_VARS, 1, 8);
    while (m->image.status == DSDN_WASM_RUNNING) {
        if (m->image.step % 100 == 0) { /* the whole areas hashed, too */
            machine_root(m, root);
            dsdn_wasm_image_root(&m->image, whole);
            assert_memory_equal(root, whole, 32);
        }
        (void)machine_step(m, witness);
    }
    assert_int_equal(m->image.status, DSDN_WASM_RETURNED);
    assert_int_equal(m->image.code, 13);
    /* 21 of 41 calls have n < 2 and 8 steps, the others 17; around them are 7, with the one that opens the
     * start. */
    assert_int_equal(m->image.step, 21 * 8 + 20 * 17 + 7);
    machine_free(m);
    free(witness);
}

/* A long operation, piece by piece, does what memmove does at once; and so in tables. */
static void long_copies(void **state)
{
    (void)state;
    enum { BYTES = 900, ENTRIES = 40 };
    uint64_t seed = 21;
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    for (uint32_t round = 0; round < 60; round++) {
        bool tables = round & 1;
        uint32_t all = tables ? ENTRIES : BYTES, unit = tables ? 8 : 1;
        uint32_t area = tables ? DSDN_WASM_VARS : DSDN_WASM_MEMORY;
        uint64_t n = test_random(&seed) % all, begin = tables ? 8 : DSDN_WASM_PAGE - BYTES / 2;
        uint64_t dst = test_random(&seed) % (all - n + 1), src = test_random(&seed) % (all - n + 1);
        uint8_t expected[BYTES], bytes[BYTES];
        for (uint32_t i = 0; i < BYTES; i++) expected[i] = bytes[i] = (uint8_t)test_random(&seed);
        memmove(expected + dst * unit, expected + src * unit, n * unit);
        if (!tables) dst += begin, src += begin;
        struct dsdn_wasm_cell cell = {tables ? DSDN_WASM_table_copy : DSDN_WASM_memory_copy, 0, 0, 0};
        struct machine *m = machine_before(cell, (uint64_t[]){dst, src, n}, 3);
        machine_slot(m, DSDN_WASM_VARS, 0, ENTRIES);
        machine_write(m, area, begin, bytes, (size_t)all * unit);
        uint32_t pieces = 0;
        for (; m->image.pc == 1; pieces++) (void)machine_step(m, witness);
        assert_int_equal(pieces, n ? (n * unit + 63) / 64 : 1);
        assert_int_equal(m->image.len[DSDN_WASM_STACK], FIRST * 8);
        assert_memory_equal(m->image.bytes[area] + begin, expected, (size_t)all * unit);
        machine_free(m);
    }
    free(witness);
}

/* From the input into memory, on to output and store, and back: in as many pieces as there are 64 bytes. */
static void host_calls(void **state)
{
    (void)state;
    enum { N = 200, AT = DSDN_WASM_PAGE - 70 };
    static const struct {
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM];
        uint32_t in_cnt;
        uint64_t result;
    } calls[] = {
        {CELL(read, DSDN_WASM_INPUT, 0, 0), IN(AT, 100, 9999, 0), N},
        {CELL(output_write, 0, 0, 3 * N), IN(AT, N), 0},
        {CELL(output_write, 0, 0, 3 * N), IN(AT, N), 0},
        {CELL(store_write, 0, 0, 9999), IN(AT, AT, N), 0},
        {CELL(read, DSDN_WASM_STORE, 0, 0), IN(3 * AT, AT, N, 0), N},
    };
    uint8_t bytes[N + 100], *witness = malloc(DSDN_WASM_WITNESS_MAX);
    struct machine *m = machine_before(calls[0].cell, NULL, 0);
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * i % 253);
    machine_write(m, DSDN_WASM_INPUT, 0, bytes, sizeof bytes);
    for (uint32_t i = 0; i < sizeof calls / sizeof *calls; i++) {
        uint32_t pieces = 0;
        m->image.pc = 1;
        m->image.len[DSDN_WASM_STACK] = FIRST * 8;
        machine_write(m, DSDN_WASM_CODE, 16, &calls[i].cell, 16);
        machine_write(m, DSDN_WASM_STACK, FIRST * 8, calls[i].in, calls[i].in_cnt * 8ull);
        for (; m->image.pc == 1; pieces++) (void)machine_step(m, witness);
        assert_int_equal(pieces, (N + 63) / 64);
        assert_int_equal(m->image.len[DSDN_WASM_STACK], (FIRST + 1) * 8);
        assert_int_equal(dsdn_load64(m->image.bytes[DSDN_WASM_STACK] + FIRST * 8), calls[i].result);
    }
    assert_int_equal(m->image.len[DSDN_WASM_OUTPUT], 2 * N);
    assert_memory_equal(m->image.bytes[DSDN_WASM_OUTPUT] + N, bytes + 100, N);
    assert_int_equal(m->image.len[DSDN_WASM_STORE], AT + N);
    assert_memory_equal(m->image.bytes[DSDN_WASM_MEMORY] + 3 * AT, bytes + 100, N);
    machine_free(m);
    free(witness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(official_numbers), cmocka_unit_test(narrow_numbers), cmocka_unit_test(cells),
        cmocka_unit_test(fibonacci),        cmocka_unit_test(long_copies),    cmocka_unit_test(host_calls),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
