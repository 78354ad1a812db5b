/* The judge of one step: how large a witness gets, and that no other witness makes him say something else.
 * DSDN_JUDGES=n judges each of the largest ones n times and prints what one takes. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/support/random.h"
#include "tests/support/wasm_util.h"

#include <inttypes.h>
#include <time.h>

enum {
    ROOM = 6,
    PAGE_SLOTS = DSDN_WASM_PAGE / 8,
    LAST = 127 * PAGE_SLOTS,
    WITNESS_ROOM = 12 * 4200 + 2048,
    FUNCTION = 3000000
};

/* A machine whose areas are as long as they can be.  `operands` end at slot `sp`. */
static struct machine *machine_at_limits(struct dsdn_wasm_cell cell, uint64_t sp, const uint64_t *operands,
                                         uint32_t cnt)
{
    struct machine *m = machine_new();
    m->image.step = 1ull << 34, m->image.steps_max = DSDN_WASM_STEPS_MAX, m->image.pc = 77777;
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) m->image.len[i] = machine_most[i];
    machine_write(m, DSDN_WASM_CODE, 77777 * 16ull, &cell, 16);
    machine_write(m, DSDN_WASM_CODE, FUNCTION * 16ull, &(struct dsdn_wasm_cell){DSDN_WASM_enter, 0, 7, 0},
                  16);
    m->image.len[DSDN_WASM_STACK] = 0;
    machine_write(m, DSDN_WASM_STACK, (sp - cnt) * 8, operands, cnt * 8ull);
    m->image.len[DSDN_WASM_STACK] = sp * 8;
    return m;
}

/* No witness but the right one may lead anywhere else. */
static void only_one_answer(struct machine *m, const uint8_t *witness, uint32_t len, uint32_t changes,
                            uint64_t *seed)
{
    uint8_t before[32], after[32], other[32], *forged = malloc(WITNESS_ROOM);
    struct place pages[DSDN_WASM_STEP_PAGES + 1];
    uint32_t cnt = witness_pages(witness, pages);
    machine_root(m, before);
    assert_true(dsdn_wasm_judge(before, witness, len, after));
    if (cnt) { /* a running state */
        assert_int_equal(witness_of(m, pages, cnt, forged), len);
        assert_memory_equal(forged, witness, len);
    }
    for (uint32_t i = 0; i < cnt; i++) { /* each page left out, and what proves the others put right */
        struct place left[DSDN_WASM_STEP_PAGES];
        memcpy(left, pages, sizeof left);
        memmove(left + i, left + i + 1, (cnt - 1 - i) * sizeof *left);
        assert_false(dsdn_wasm_judge(before, forged, witness_of(m, left, cnt - 1, forged), other));
    }
    if (cnt && cnt < DSDN_WASM_STEP_PAGES) { /* a page that nobody needs changes nothing */
        uint32_t more = cnt;
        place_add(pages, &more, (struct place){DSDN_WASM_MEMORY, 3});
        if (dsdn_wasm_judge(before, forged, witness_of(m, pages, more, forged), other))
            assert_memory_equal(other, after, 32);
    }
    if (cnt && cnt < DSDN_WASM_STEP_PAGES) { /* a page twice: nothing would prove the second */
        cnt = witness_pages(witness, pages);
        pages[cnt] = pages[cnt - 1];
        assert_false(dsdn_wasm_judge(before, forged, witness_of(m, pages, cnt + 1, forged), other));
    }
    memcpy(forged, witness, len);
    forged[len] = 0;
    assert_false(dsdn_wasm_judge(before, forged, len + 1, other));
    assert_false(dsdn_wasm_judge(before, forged, len - 1, other));
    for (uint32_t i = 0; i < (changes ? changes : len); i++) {
        uint64_t at = changes ? test_random(seed) % len : i;
        uint8_t bit = (uint8_t)(1u << test_random(seed) % 8);
        forged[at] ^= bit;
        if (dsdn_wasm_judge(before, forged, len, other))
            fail_msg("byte %" PRIu64 " of %u does not count", at, len);
        forged[at] ^= bit;
    }
    free(forged);
}

static void measure(const char *name, struct machine *m, const uint8_t *witness, uint32_t len)
{
    const char *asked = getenv("DSDN_JUDGES");
    uint32_t rounds = asked ? (uint32_t)strtoul(asked, NULL, 10) : 0;
    struct timespec begin, end;
    uint8_t before[32], after[32];
    if (!rounds) return;
    machine_root(m, before);
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &begin);
    for (uint32_t i = 0; i < rounds; i++) assert_true(dsdn_wasm_judge(before, witness, len, after));
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &end);
    double us = (double)(end.tv_sec - begin.tv_sec) * 1e6 + (double)(end.tv_nsec - begin.tv_nsec) / 1e3;
    print_message("%-14s %6u bytes %6.1f us\n", name, len, us / rounds);
}

#define CELL(name, n, a, b) .cell = {DSDN_WASM_##name, n, a, b}
#define IN(...)             .in = {__VA_ARGS__}, .in_cnt = sizeof((uint64_t[]){__VA_ARGS__}) / 8
#define VARS(...)           .vars = {__VA_ARGS__}
#define BORDER(page)        ((page)*DSDN_WASM_PAGE - 3) /* a range from here on lies on two pages */

/* Each kind of cell with its operands across borders of pages, and those as far apart as they can be.
 * docs/formats/wasm.md has these numbers. */
static void largest_witnesses(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM];
        uint32_t in_cnt, sp, fp;
        struct {
            uint32_t slot, value;
        } vars[2]; /* sizes of tables and lengths of segments */
        uint64_t output;
        uint32_t pages, bytes;
    } rows[] = {
        {"next", CELL(next, 0, 0, 0), .sp = LAST, .pages = 1, .bytes = 4997},
        {"enter", CELL(enter, 64, 0, 0), .sp = 64000, .pages = 1, .bytes = 4997},
        {"const", CELL(const, 0, 0, 7), .sp = LAST, .pages = 2, .bytes = 9321},
        {"if", CELL(if, 0, 3, 0), IN(1), .sp = LAST + 9, .pages = 2, .bytes = 9321},
        {"call", CELL(call, 3, 3, 0), .sp = LAST + 9, .pages = 2, .bytes = 9321},
        {"data.drop", CELL(data_drop, 0, 4, 0), .sp = LAST, .pages = 2, .bytes = 9385},
        {"i64.add", CELL(i64_add, 0, 0, 0), IN(1, 2), .sp = LAST + 1, .pages = 3, .bytes = 13389},
        {"select", CELL(select, 0, 0, 0), IN(1, 2, 0), .sp = LAST + 1, .pages = 3, .bytes = 13389},
        {"local.get", CELL(local_get, 0, 9, 0), .sp = LAST + 9, .fp = 63 * PAGE_SLOTS, .pages = 3,
         .bytes = 13581},
        {"local.set", CELL(local_set, 0, 9, 0), IN(7), .sp = LAST + 9, .fp = 63 * PAGE_SLOTS, .pages = 3,
         .bytes = 13581},
        {"global.get", CELL(global_get, 0, 9, 0), .sp = LAST, .pages = 3, .bytes = 13709},
        {"table.get", CELL(table_get, 0, 9, 0), IN(300 * PAGE_SLOTS), .sp = LAST + 9, VARS({9, 200000}),
         .pages = 4, .bytes = 18033},
        {"table.grow", CELL(table_grow, 0, 9, 250000), IN(5, 6), .sp = LAST + 1, VARS({9, 200000}),
         .pages = 4, .bytes = 17777},
        {"load", CELL(i64_load, 0, 0, 0), IN(BORDER(8192)), .sp = LAST + 9, .pages = 4, .bytes = 18417},
        {"br", CELL(br, 64, 3, 8), .sp = LAST + 32, .fp = 64 * PAGE_SLOTS - 40, .pages = 5, .bytes = 21877},
        {"table.set", CELL(table_set, 0, 9, 0), IN(300 * PAGE_SLOTS, 1), .sp = LAST + 1, VARS({9, 200000}),
         .pages = 5, .bytes = 22101},
        {"store", CELL(i64_store, 0, 0, 0), IN(BORDER(8192), 1), .sp = LAST + 1, .pages = 5, .bytes = 22485},
        {"memory.fill", CELL(memory_fill, 0, 0, 0), IN(BORDER(8192), 1, 99), .sp = LAST + 1, .pages = 5,
         .bytes = 22485},
        {"return", CELL(return, 64, 63 * PAGE_SLOTS + 50, 0), .sp = LAST + 32, .fp = 32 * PAGE_SLOTS - 40,
         .pages = 6, .bytes = 26105},
        {"call_indirect", CELL(call_indirect, 0, 9, 7), IN(400 * PAGE_SLOTS - 10), .sp = LAST + 9,
         VARS({9, 260000}, {400 * PAGE_SLOTS, FUNCTION}), .pages = 5, .bytes = 22517},
        {"memory.copy", CELL(memory_copy, 0, 0, 0), IN(BORDER(4096), BORDER(12288), 99), .sp = LAST + 1,
         .pages = 7, .bytes = 31389},
        {"input_read", CELL(read, DSDN_WASM_INPUT, 0, 0), IN(BORDER(8192), BORDER(2048), 99, 0),
         .sp = LAST + 2, .pages = 7, .bytes = 31389},
        {"output_write", CELL(output_write, 0, 0, DSDN_WASM_OUTPUT_MAX), IN(BORDER(8192), 64), .sp = LAST + 1,
         .output = BORDER(4095), .pages = 7, .bytes = 31037},
        {"store_write", CELL(store_write, 0, 0, DSDN_WASM_STORE_MAX), IN(BORDER(8192), BORDER(8192), 64),
         .sp = LAST + 1, .pages = 7, .bytes = 31517},
        {"memory.init", CELL(memory_init, 0, 9, BORDER(4096)), IN(BORDER(8192), 0, 99), .sp = LAST + 1,
         VARS({9, 1000}), .pages = 8, .bytes = 35841},
        {"table.fill", CELL(table_fill, 0, 9, 0), IN(384 * PAGE_SLOTS - 14, 1, 8), .sp = LAST + 1,
         VARS({9, 200000}), .pages = 6, .bytes = 26393},
        {"table.copy", CELL(table_copy, 0, 383 * PAGE_SLOTS, 127 * PAGE_SLOTS),
         IN(65 * PAGE_SLOTS - 5, 129 * PAGE_SLOTS - 5, 8), .sp = LAST + 1,
         VARS({383 * PAGE_SLOTS, 60000}, {127 * PAGE_SLOTS, 200000}), .pages = 9, .bytes = 39205},
        {"table.init", CELL(table_init, 0, 127 * PAGE_SLOTS, BORDER(4096) | (511ull * PAGE_SLOTS) << 32),
         IN(129 * PAGE_SLOTS - 5, 0, 8), .sp = LAST + 1,
         VARS({127 * PAGE_SLOTS, 200000}, {511 * PAGE_SLOTS, 10}), .pages = 9, .bytes = 39653},
    };
    uint64_t seed = 5;
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    struct place pages[DSDN_WASM_STEP_PAGES];
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct machine *m = machine_at_limits(rows[i].cell, rows[i].sp, rows[i].in, rows[i].in_cnt);
        m->image.fp = rows[i].fp;
        if (rows[i].output) m->image.len[DSDN_WASM_OUTPUT] = rows[i].output;
        for (uint32_t k = 0; k < 2; k++)
            if (rows[i].vars[k].value)
                machine_slot(m, DSDN_WASM_VARS, rows[i].vars[k].slot, rows[i].vars[k].value);
        uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness),
                 cnt = witness_pages(witness, pages);
        for (uint32_t k = 0; k < cnt; k++) { /* no page is empty, which would save hashing it */
            uint64_t at = pages[k].number * (uint64_t)DSDN_WASM_PAGE + 2000;
            if (at < m->image.len[pages[k].area]) machine_write(m, pages[k].area, at, "x", 1);
        }
        len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
        if (len != rows[i].bytes || witness_pages(witness, pages) != rows[i].pages)
            fail_msg("%s: %u pages, %u bytes", rows[i].name, witness_pages(witness, pages), len);
        only_one_answer(m, witness, len, 30, &seed);
        measure(rows[i].name, m, witness, len);
        assert_int_equal(machine_step(m, witness), len);
        assert_int_equal(m->image.status, DSDN_WASM_RUNNING);
        machine_free(m);
    }
    free(witness);
}

/* Before the first step, at its end, and when the steps are used up, no page is needed. */
static void states_without_pages(void **state)
{
    (void)state;
    static const struct {
        uint64_t step;
        uint8_t status;
        uint32_t bytes;
    } rows[] = {{0, DSDN_WASM_RUNNING, 249},
                {50, DSDN_WASM_RUNNING, 385},
                {50, DSDN_WASM_RETURNED, 81},
                {50, DSDN_WASM_TRAPPED, 81}};
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct machine *m = machine_at_limits((struct dsdn_wasm_cell){0}, 0, NULL, 0);
        struct dsdn_wasm_state now;
        machine_state(m, &now);
        dsdn_wasm_bytes_hash(&now.areas[DSDN_WASM_STORE], m->image.store_before);
        m->image.len[DSDN_WASM_OUTPUT] = 0;
        m->image.step = rows[i].step, m->image.steps_max = 50, m->image.status = rows[i].status;
        uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
        assert_int_equal(len, rows[i].bytes);
        only_one_answer(m, witness, len, 0, &(uint64_t){3});
        (void)machine_step(m, witness);
        assert_int_equal(m->image.status, i == 1 ? DSDN_WASM_USED_UP : rows[i].status);
        machine_free(m);
    }
    free(witness);
}

/* Every single byte of a witness with a page. */
static void every_byte(void **state)
{
    (void)state;
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    struct machine *m = machine_at_limits((struct dsdn_wasm_cell){.op = DSDN_WASM_next}, 0, NULL, 0);
    uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
    only_one_answer(m, witness, len, 0, &(uint64_t){9});
    machine_free(m);
    free(witness);
}

/* A page that is not zero cannot pass for zeros, even with the hash of the parent in place of its
 * neighbour's. */
static void no_false_zeros(void **state)
{
    (void)state;
    struct machine *m = machine_new();
    uint8_t before[32], after[32], *witness = malloc(WITNESS_ROOM), parent[32];
    const struct dsdn_wasm_cell load = {DSDN_WASM_i64_load, 0, 0, DSDN_WASM_PAGE};
    m->image.step = 5, m->image.steps_max = 10;
    machine_write(m, DSDN_WASM_CODE, 0, &load, 16);
    machine_slot(m, DSDN_WASM_STACK, 0, 0);
    machine_slot(m, DSDN_WASM_MEMORY, 0, 1);
    machine_slot(m, DSDN_WASM_MEMORY, PAGE_SLOTS, 2);
    m->image.len[DSDN_WASM_MEMORY] = 2 * DSDN_WASM_PAGE;
    machine_root(m, before);
    uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
    assert_true(dsdn_wasm_judge(before, witness, len, after));
    uint8_t *neighbour = witness + len - 32,
            *page = neighbour - 2 - DSDN_WASM_PAGE; /* between: two areas without pages */
    assert_int_equal(dsdn_load64(page), 2);
    memset(page, 0, 8);
    assert_false(dsdn_wasm_judge(before, witness, len, after));
    machine_node(m, DSDN_WASM_MEMORY, 1, 0, parent);
    memcpy(neighbour, parent, 32);
    assert_false(dsdn_wasm_judge(before, witness, len, after));
    machine_free(m);
    free(witness);
}

/* A return that frees most of a full stack needs few pages, and what was freed is zero when the stack grows
 * again. */
static void freed_stack(void **state)
{
    (void)state;
    static const struct dsdn_wasm_cell code[] = {
        {DSDN_WASM_return, 1, 0, 0}, {DSDN_WASM_enter, 64, 0, 0}, {DSDN_WASM_local_get, 0, 60, 0}};
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    for (uint32_t fp = PAGE_SLOTS - 2; fp < PAGE_SLOTS + 2;
         fp++) { /* the cut lies before, at and behind a border */
        struct machine *m = machine_new();
        struct place pages[DSDN_WASM_STEP_PAGES];
        m->image.step = 5, m->image.steps_max = 100, m->image.fp = fp;
        machine_write(m, DSDN_WASM_CODE, 0, code, sizeof code);
        for (uint32_t slot = 0; slot < 20 * PAGE_SLOTS; slot++) machine_slot(m, DSDN_WASM_STACK, slot, ~0ull);
        machine_slot(m, DSDN_WASM_STACK, 127 * PAGE_SLOTS, 42);
        machine_slot(m, DSDN_WASM_STACK, fp, 1 | (uint64_t)fp << 32); /* link */
        (void)machine_step(m, witness);
        assert_true(witness_pages(witness, pages) <= 4);
        assert_int_equal(m->image.len[DSDN_WASM_STACK], (fp + 1) * 8);
        (void)machine_step(m, witness);
        (void)machine_step(m, witness);
        assert_int_equal(dsdn_load64(m->image.bytes[DSDN_WASM_STACK] + m->image.len[DSDN_WASM_STACK] - 8), 0);
        assert_int_equal(dsdn_load64(m->image.bytes[DSDN_WASM_STACK] + fp * 8ull), 42);
        machine_free(m);
    }
    free(witness);
}

/* Where a trap ends a step decides which pages belong to its witness: two judges must agree on that, too. */
static void pages_of_traps(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM];
        uint32_t in_cnt, pages;
    } rows[] = {
        {CELL(log, 0, 0, 0), IN(1, DSDN_WASM_MEMORY_MAX, 1), 3},
        {CELL(i64_store, 0, 0, 0), IN(DSDN_WASM_MEMORY_MAX, 1), 3},
        {CELL(i32_div_u, 0, 0, 0), IN(1, 0), 3},
        {CELL(call_indirect, 0, 9, 0), IN(1, 5), 3},
        {CELL(table_copy, 0, 9, 200 * PAGE_SLOTS), IN(1, 1, 1),
         5}, /* both sizes, though the first one is too small */
        {CELL(table_init, 0, 9, 100ull * PAGE_SLOTS << 32), IN(1, 1, 1), 5},
        {CELL(enter, 5, 0, 0), IN(1, 2, 3), 1},
    };
    uint8_t *witness = malloc(DSDN_WASM_WITNESS_MAX);
    struct place pages[DSDN_WASM_STEP_PAGES];
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct machine *m = machine_at_limits(rows[i].cell, LAST + 1, rows[i].in, rows[i].in_cnt);
        (void)machine_step(m, witness);
        assert_int_equal(m->image.status, DSDN_WASM_TRAPPED);
        if (witness_pages(witness, pages) != rows[i].pages)
            fail_msg("row %u: %u pages", i, witness_pages(witness, pages));
        machine_free(m);
    }
    free(witness);
}

/* An area that is longer than it may be, before the first step and later. */
static void areas_too_long(void **state)
{
    (void)state;
    uint8_t before[32], after[32], *witness = malloc(DSDN_WASM_WITNESS_MAX);
    for (uint32_t i = 0; i < 4; i++) {
        struct machine *m = machine_at_limits((struct dsdn_wasm_cell){.op = DSDN_WASM_next}, 0, NULL, 0);
        struct dsdn_wasm_state now;
        m->image.len[DSDN_WASM_OUTPUT] = 0;
        m->image.len[DSDN_WASM_VARS] += i & 1;
        if (i & 2) m->image.step = 0;
        machine_state(m, &now);
        dsdn_wasm_bytes_hash(&now.areas[DSDN_WASM_STORE], m->image.store_before);
        machine_root(m, before);
        uint32_t len = dsdn_wasm_witness(&m->image, machine_node, m, witness);
        assert_int_equal(dsdn_wasm_judge(before, witness, len, after), !(i & 1));
        machine_free(m);
    }
    free(witness);
}

/* What no module can come to is no step: neither on a whole machine nor before the judge. */
static void impossible_machines(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM];
        uint32_t in_cnt;
    } rows[] = {
        {CELL(drop, 0, 0, 0)},
        {CELL(i32_add, 0, 0, 0), IN(1)},
        {CELL(local_get, 0, 5, 0), IN(1, 2)},
        {CELL(local_set, 0, 1, 0), IN(1, 2)},
        {CELL(global_get, 0, 1u << 18, 0)},
        {CELL(br, 65, 0, 0), IN(1)},
        {CELL(br, 1, 0, 5), IN(1, 2)},
        {CELL(return, 1, 9, 0), IN(1, 2)},
        {CELL(call, 3, 0, 0), IN(1, 2)},
        {CELL(enter, 65, 0, 0)},
        {CELL(size, DSDN_WASM_CODE, 0, 0)},
        {CELL(read, DSDN_WASM_STACK, 0, 0), IN(0, 0, 0, 0)},
        {.cell = {0x42, 0, 0, 0}, IN(1, 2)},
        {.cell = {0xffff, 0, 0, 0}, IN(1, 2)},
    };
    const struct place pages[] = {
        {DSDN_WASM_CODE, 77777 / 256}, {DSDN_WASM_STACK, 0}, {DSDN_WASM_VARS, 0}, {DSDN_WASM_MEMORY, 0}};
    uint8_t before[32], after[32], *witness = malloc(WITNESS_ROOM);
    for (uint32_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct machine *m = machine_at_limits(rows[i].cell, rows[i].in_cnt, rows[i].in, rows[i].in_cnt);
        machine_root(m, before);
        assert_int_equal(dsdn_wasm_witness(&m->image, machine_node, m, witness), 0);
        if (dsdn_wasm_judge(before, witness, witness_of(m, pages, 4, witness), after))
            fail_msg("row %u has a next state", i);
        assert_false(dsdn_wasm_step(&m->image));
        machine_free(m);
    }
    free(witness);
}

static bool is_judged(struct machine *m, const struct place *pages, uint32_t cnt)
{
    static uint8_t witness[WITNESS_ROOM];
    uint8_t before[32], after[32] = {0};
    machine_root(m, before);
    bool judged = dsdn_wasm_judge(before, witness, witness_of(m, pages, cnt, witness), after);
    assert_int_equal(dsdn_zero32(after), !judged);
    return judged;
}

static void each_limit_of_a_step_is_exact(void **state)
{
    (void)state;
    enum { IMPOSSIBLE = 255 };
    static const struct {
        struct dsdn_wasm_cell cell;
        uint64_t in[ROOM];
        uint32_t in_cnt, sp;
        uint8_t status;
    } rows[] = {
        {CELL(enter, 0, 0, 0), .sp = 65536 - 1152},
        {CELL(enter, 0, 0, 0), .sp = 65536 - 1151, .status = DSDN_WASM_TRAPPED},
        {CELL(const, 0, 0, 0), .sp = 65535},
        {CELL(const, 0, 0, 0), .sp = 65536, .status = IMPOSSIBLE},
        {CELL(br, 64, 0, 1ull << 32), .sp = 64},
        {CELL(br, 65, 0, 0), .sp = 65, .status = IMPOSSIBLE},
        {CELL(br, 0, 0, 3), .sp = 2, .status = IMPOSSIBLE},
        {CELL(call, 2, 0, 0), .sp = 2},
        {CELL(drop, 0, 0, 0), .sp = 1},
        {CELL(i64_load, 0, 0, 1ull << 32), .sp = 1},
        {CELL(i64_store, 0, 0, 1ull << 32), .sp = 2},
        {CELL(i64_store, 0, 0, UINT32_MAX), IN(1, 0), .sp = 2, .status = DSDN_WASM_TRAPPED},
        {CELL(memory_grow, 0, 0, 4097), IN(1), .sp = 1, .status = IMPOSSIBLE},
        {CELL(output_write, 0, 0, UINT32_MAX), IN(0, 1), .sp = 2, .status = IMPOSSIBLE},
        {CELL(output_write, 0, 0, 0), IN(UINT32_MAX, 1), .sp = 2, .status = DSDN_WASM_TRAPPED},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const struct place pages[] = {{DSDN_WASM_CODE, 77777 / 256},
                                      {DSDN_WASM_STACK, (rows[i].sp - 1) / PAGE_SLOTS},
                                      {DSDN_WASM_MEMORY, 0}};
        struct machine *m = machine_at_limits(rows[i].cell, rows[i].sp, rows[i].in, rows[i].in_cnt);
        m->image.step = m->image.steps_max - 1;
        assert_int_equal(is_judged(m, pages, 3), rows[i].status != IMPOSSIBLE);
        assert_int_equal(dsdn_wasm_step(&m->image) ? m->image.status : IMPOSSIBLE, rows[i].status);
        machine_free(m);
    }
}

static void a_state_that_hashes_correctly_can_still_be_refused(void **state)
{
    (void)state;
    const struct place pages[] = {{DSDN_WASM_CODE, 77777 / 256}, {DSDN_WASM_OUTPUT, 1}};
    struct machine *m = machine_at_limits((struct dsdn_wasm_cell){.op = DSDN_WASM_next}, 65536, NULL, 0);
    for (uint32_t area = 0; area < DSDN_WASM_AREAS; area++) {
        m->image.len[area]++;
        assert_false(is_judged(m, pages, 1));
        m->image.len[area]--;
    }
    machine_write(m, DSDN_WASM_OUTPUT, 8191, "x", 1);
    static const uint64_t lens[] = {8192, 8191, 4096, 0};
    for (size_t i = 0; i < 4; i++) {
        m->image.len[DSDN_WASM_OUTPUT] = lens[i];
        assert_int_equal(is_judged(m, pages, 2), i == 0);
    }

    /* The start does not commit to STACK and OUTPUT, so it cannot be shown as a running state. */
    for (uint64_t used = 0; used < 3; used++) {
        m->image.step = 0;
        m->image.len[DSDN_WASM_STACK] = 8 * (used & 1);
        m->image.len[DSDN_WASM_OUTPUT] = used & 2;
        assert_false(is_judged(m, pages, 0));
        assert_int_equal(dsdn_wasm_step(&m->image), !used);
    }
    machine_free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(largest_witnesses),
        cmocka_unit_test(states_without_pages),
        cmocka_unit_test(every_byte),
        cmocka_unit_test(no_false_zeros),
        cmocka_unit_test(freed_stack),
        cmocka_unit_test(impossible_machines),
        cmocka_unit_test(areas_too_long),
        cmocka_unit_test(pages_of_traps),
        cmocka_unit_test(each_limit_of_a_step_is_exact),
        cmocka_unit_test(a_state_that_hashes_correctly_can_still_be_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
