/* WebAssembly machines of strangers: any cell over any operands, areas and registers.  Either there is no
 * next step, or the whole machine and the judge come to the same one; and no changed witness leads to
 * another. */
#include "tests/fuzz/fuzz.h"

#define assert_true(condition)       CHECK(condition)
#define assert_memory_equal(a, b, n) CHECK(memcmp(a, b, n) == 0)
#include "tests/support/wasm_util.h"

static const uint16_t ops[] = {
#define OP(number, name) number,
#include "roles/wasm/ops.def"
};

/* A number with as many bytes as it says; small ones, and those beside a border of pages, are the likely
 * ones. */
static uint64_t take_number(struct input *in)
{
    static const uint64_t bases[] = {0,          0,          DSDN_WASM_PAGE, 65536, DSDN_WASM_MEMORY_MAX,
                                     UINT32_MAX, 1ull << 32, UINT64_MAX};
    uint8_t shape = take8(in);
    uint64_t v = 0;
    for (uint32_t i = 0; i < (shape & 3u); i++) v = v << 8 | take8(in);
    return shape & 4 ? bases[shape >> 5] - v : bases[shape >> 5] + v;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t witness[DSDN_WASM_WITNESS_MAX + 1];
    struct input in = {data, size};
    uint8_t before[32], after[32], other[32];
    struct machine *m = machine_new();
    struct dsdn_wasm_image *image = &m->image;
    struct dsdn_wasm_cell cell = {.op = ops[take8(&in) % (sizeof ops / sizeof *ops)], .n = take8(&in)};
    cell.a = (uint32_t)take_number(&in);
    cell.b = take_number(&in);
    image->step = take_number(&in) | 1; /* the start has tests of its own */
    image->steps_max = DSDN_WASM_STEPS_MAX;
    image->fp = (uint32_t)take_number(&in);
    image->pc = 300;
    for (uint32_t i = DSDN_WASM_CONST; i < DSDN_WASM_AREAS; i++)
        image->len[i] = take_number(&in) % (machine_most[i] + 1) / (i == DSDN_WASM_STACK ? 8 : 1) *
                        (i == DSDN_WASM_STACK ? 8 : 1);
    machine_write(m, DSDN_WASM_CODE, 300 * 16, &cell, 16);
    for (uint32_t i = 0; i < 4; i++) { /* sizes of tables, lengths of segments, entries */
        uint64_t slot = take_number(&in);
        if (slot < image->len[DSDN_WASM_VARS] / 8) machine_slot(m, DSDN_WASM_VARS, slot, take_number(&in));
    }
    for (uint32_t i = 0, cnt = take8(&in) % 6; i < cnt && image->len[DSDN_WASM_STACK] < DSDN_WASM_STACK_MAX;
         i++)
        machine_slot(m, DSDN_WASM_STACK, image->len[DSDN_WASM_STACK] / 8, take_number(&in));

    machine_root(m, before);
    uint32_t len = dsdn_wasm_witness(image, machine_node, m, witness);
    if (!len) {
        CHECK(!dsdn_wasm_step(image));
        machine_free(m);
        return 0;
    }
    CHECK(dsdn_wasm_judge(before, witness, len, after));
    while (in.left) { /* what is left of the input changes the witness */
        uint32_t at = take16(&in) % len;
        uint8_t bits = take8(&in);
        witness[at] ^= bits;
        if (dsdn_wasm_judge(before, witness, len, other)) CHECK(memcmp(other, after, 32) == 0);
        CHECK(!dsdn_wasm_judge(before, witness, at, other));
        if (in.left & 1) witness[at] ^= bits;
    }
    (void)machine_step(m, witness);
    machine_free(m);
    return 0;
}
