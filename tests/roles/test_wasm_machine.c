/* Hashes of the machine that WebAssembly workloads run on: trees of areas, states, program, trace. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/hash.h"
#include "roles/wasm/machine.h"
#include "tests/support/random.h"

#include <stdlib.h>

static void is(const uint8_t hash[32], const char *expected)
{
    char text[65];
    dsdn_hex_encode(hash, 32, text);
    assert_string_equal(text, expected);
}

static void known_areas(void **state)
{
    (void)state;
    uint8_t bytes[20000], root[32];
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)((uint64_t)i * i % 251);
    dsdn_wasm_area_root(bytes, sizeof bytes, root);
    is(root, "e9fb16301994d4d6bcdb2896084b5dcb8c3e511f35eae73d07321886d4b20315");
    dsdn_wasm_area_root(bytes, 5000, root);
    is(root, "d5790ea5564b3f2f6f962b96e4a291e7089ea54e3d1887d917a3142758dcc714");
    dsdn_wasm_area_root(NULL, 0, root);
    assert_true(dsdn_zero32(root));
}

/* The definition, page by page and level by level, over as many pages as there are. */
static void plain_root(const uint8_t *bytes, uint64_t len, uint8_t root[32])
{
    uint32_t pages = (uint32_t)(len / DSDN_WASM_PAGE) + 2;
    uint8_t(*nodes)[32] = calloc(pages + 1, 32);
    for (uint32_t i = 0; i < pages; i++) {
        uint8_t message[1 + DSDN_WASM_PAGE] = {0};
        uint64_t at = (uint64_t)i * DSDN_WASM_PAGE, left = at < len ? len - at : 0;
        if (left) memcpy(message + 1, bytes + at, left < DSDN_WASM_PAGE ? left : DSDN_WASM_PAGE);
        bool any = false;
        for (uint32_t k = 0; k < sizeof message; k++) any |= message[k] != 0;
        if (any) dsdn_sha256(message, sizeof message, nodes[i]);
    }
    for (uint32_t level = 1; level <= DSDN_WASM_LEVELS; level++) {
        pages = (pages + 1) / 2;
        for (uint32_t i = 0; i < pages; i++) {
            uint8_t message[65] = {(uint8_t)level};
            memcpy(message + 1, nodes[2 * i], 64);
            if (dsdn_zero32(nodes[2 * i]) && dsdn_zero32(nodes[2 * i + 1]))
                memset(nodes[i], 0, 32);
            else
                dsdn_sha256(message, sizeof message, nodes[i]);
        }
        memset(nodes[pages], 0, 32);
    }
    memcpy(root, nodes[0], 32);
    free(nodes);
}

/* Areas of every kind of length, with pages of zeros at the beginning, within and at the end. */
static void areas_by_definition(void **state)
{
    (void)state;
    enum { PAGES = 70 };
    uint64_t seed = 11;
    uint8_t *bytes = malloc(PAGES * DSDN_WASM_PAGE), root[32], expected[32];
    for (uint32_t round = 0; round < 150; round++) {
        uint64_t len = test_random(&seed) % (PAGES * DSDN_WASM_PAGE >> test_random(&seed) % 7);
        if (round % 3 == 0) len -= len % DSDN_WASM_PAGE;
        memset(bytes, 0, len);
        for (uint64_t i = 0; i < len; i += 1 + test_random(&seed) % (DSDN_WASM_PAGE * 3))
            bytes[i] = (uint8_t)test_random(&seed);
        plain_root(bytes, len, expected);
        dsdn_wasm_area_root(bytes, len, root);
        assert_memory_equal(root, expected, 32);
    }
    free(bytes);
}

/* Wherever an area ends within a page, its last byte counts and the next one does not. */
static void areas_end_at_any_byte(void **state)
{
    (void)state;
    uint8_t bytes[DSDN_WASM_PAGE + 20], root[32], expected[32];
    memset(bytes, 7, sizeof bytes);
    for (uint64_t len = DSDN_WASM_PAGE - 20; len < sizeof bytes; len++) {
        plain_root(bytes, len, expected);
        dsdn_wasm_area_root(bytes, len, root);
        assert_memory_equal(root, expected, 32);
    }
}

/* A program of six cells that returns 7: each kind of state that it goes through. */
static void known_states(void **state)
{
    (void)state;
    static const struct dsdn_wasm_cell cells[] = {
        {DSDN_WASM_unreachable, 0, 0, 0}, {DSDN_WASM_call, 0, 3, 0},  {DSDN_WASM_exit, 0, 0, 0},
        {DSDN_WASM_enter, 0, 0, 0},       {DSDN_WASM_const, 0, 0, 7}, {DSDN_WASM_return, 1, 0, 0}};
    static uint8_t memory[65536];
    static const uint64_t stack[] = {2, 7};
    struct dsdn_wasm_image image = {.steps_max = 1000};
    struct dsdn_wasm_extent empty = {0}, roots = {.len = 64};
    uint8_t root[32], ends[64];
    image.bytes[DSDN_WASM_CODE] = (uint8_t *)cells;
    image.len[DSDN_WASM_CODE] = sizeof cells;
    image.bytes[DSDN_WASM_MEMORY] = memory;
    image.len[DSDN_WASM_MEMORY] = sizeof memory;
    image.bytes[DSDN_WASM_STACK] = (uint8_t *)stack;
    dsdn_wasm_bytes_hash(&empty, image.store_before);

    struct dsdn_wasm_extent areas[DSDN_WASM_AREAS] = {{.len = sizeof cells}};
    dsdn_wasm_area_root((const uint8_t *)cells, sizeof cells, areas[DSDN_WASM_CODE].root);
    areas[DSDN_WASM_MEMORY].len = sizeof memory;
    dsdn_wasm_program_hash(areas, root);
    is(root, "84d41f34170b6578aeaf6758695d991d0fdd5a237ff9c96d8020c7e05913b662");
    dsdn_wasm_image_root(&image, ends);
    is(ends, "9bd37dc018cfa741dc2a5d91a7aff5ebe9fbe32add36eaba7f23905ef7a5c267");

    image.step = 4, image.pc = 5, image.len[DSDN_WASM_STACK] = sizeof stack;
    dsdn_wasm_image_root(&image, root);
    is(root, "33dc010b2e9a9d75460afcdd8bfc7d3f70eca8a4236edd84cb130a66a314882d");

    image.step = 6, image.status = DSDN_WASM_RETURNED, image.code = 7;
    dsdn_wasm_image_root(&image, ends + 32);
    is(ends + 32, "9bfe8b66839fba0c46565daac324ec039fa38e106692429f691eadb51b950def");
    dsdn_wasm_area_root(ends, sizeof ends, roots.root);
    dsdn_wasm_trace_hash(&roots, root);
    is(root, "dd2b53eb3425985c8bc04071f5ae2d221f47737f9a822a1bb3babc5f8be01001");
}

static void state_there_and_back(void **state)
{
    (void)state;
    uint8_t bytes[DSDN_WASM_STATE_LEN], again[DSDN_WASM_STATE_LEN];
    for (uint32_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(i * 7 + i / 256);
    struct dsdn_wasm_state read;
    dsdn_wasm_state_read(bytes, &read);
    dsdn_wasm_state_write(&read, again);
    assert_memory_equal(again, bytes, sizeof bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(known_areas),
        cmocka_unit_test(areas_by_definition),
        cmocka_unit_test(areas_end_at_any_byte),
        cmocka_unit_test(known_states),
        cmocka_unit_test(state_there_and_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
