/* Runs of WebAssembly: every way to get to a state leads to the same one. */
#include <fenv.h>

#if defined(__SSE2__)
#include <immintrin.h>
#endif

#include "tests/support/random.h"
#include "tests/support/wasm_run.h"

static void root_is(struct dsdn_wasm_run *run, const char *hex)
{
    uint8_t root[32], expected[32];
    assert_int_equal(dsdn_wasm_state_now(run, root, NULL), 0);
    assert_true(dsdn_hex_decode(hex, 32, expected));
    assert_memory_equal(root, expected, 32);
}

/* The example of docs/formats/wasm.md. */
static void known(void **state)
{
    (void)state;
    uint8_t id[32];
    struct dsdn_wasm_program *program = program_of("seven");
    struct dsdn_wasm_run *run = begin(program, (struct dsdn_wasm_options){.steps_max = 1000, .trace = true});
    struct dsdn_wasm_commitment out;
    const uint8_t *roots;
    uint32_t cnt;
    dsdn_hex_decode("84d41f34170b6578aeaf6758695d991d0fdd5a237ff9c96d8020c7e05913b662", 32, id);
    assert_memory_equal(dsdn_wasm_program_id(program), id, 32);
    root_is(run, "9bd37dc018cfa741dc2a5d91a7aff5ebe9fbe32add36eaba7f23905ef7a5c267");
    (void)at_step(run, 4);
    root_is(run, "33dc010b2e9a9d75460afcdd8bfc7d3f70eca8a4236edd84cb130a66a314882d");
    assert_int_equal(dsdn_wasm_commit(run, &out, &roots, &cnt, NULL), DSDN_E_USAGE);
    struct dsdn_wasm_image end = at_step(run, UINT64_MAX);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.code, 7);
    root_is(run, "9bfe8b66839fba0c46565daac324ec039fa38e106692429f691eadb51b950def");
    assert_int_equal(dsdn_wasm_commit(run, &out, &roots, &cnt, NULL), 0);
    dsdn_hex_decode("dd2b53eb3425985c8bc04071f5ae2d221f47737f9a822a1bb3babc5f8be01001", 32, id);
    assert_memory_equal(out.trace_root, id, 32);
    assert_int_equal(out.steps, 6);
    assert_int_equal(cnt, 2);
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
}

/* ---- every step ---- */

/* The state after each step, reached cell by cell, at once, and by the reference machine. */
static void every_step(void **state)
{
    (void)state;
    const char *step_text = getenv("DSDN_STEP");
    uint64_t stride = step_text ? strtoull(step_text, NULL, 10) : 1;
    struct dsdn_wasm_program *program = program_of("fibonacci");
    struct dsdn_wasm_run *exact = begin(program, (struct dsdn_wasm_options){.exactly = true});
    struct dsdn_wasm_image at = at_step(exact, 0), reference = reference_of(&at);
    for (uint64_t i = 0; !at.status; i++) {
        uint8_t root[32], other[32];
        at = at_step(exact, i);
        const char *what = difference(&at, &reference, true);
        if (what) fail_msg("%s", what);
        assert_int_equal(dsdn_wasm_state_now(exact, root, NULL), 0);
        if (i % (17 * stride) == 0) { /* hashes all areas */
            dsdn_wasm_image_root(&reference, other);
            assert_memory_equal(root, other, 32);
        }
        if (i % (41 * stride) == 0) {
            struct dsdn_wasm_run *fast = begin(program, (struct dsdn_wasm_options){.beside = i % 2});
            (void)at_step(fast, i);
            assert_int_equal(dsdn_wasm_state_now(fast, other, NULL), 0);
            assert_memory_equal(root, other, 32);
            dsdn_wasm_end(fast);
        }
        assert_true(dsdn_wasm_step(&reference));
    }
    reference_free(&reference);
    dsdn_wasm_end(exact);
    dsdn_wasm_unload(program);
}

/* ---- long runs ---- */

/* Runs `writes` with stops at random steps; what differs between calls must not be seen. */
static struct dsdn_wasm_commitment long_run(const struct dsdn_wasm_program *program,
                                            struct dsdn_wasm_options options, uint64_t seed)
{
    static uint8_t input[7], store[9000] = {1, 2, 3};
    struct dsdn_wasm_commitment out;
    const uint8_t *roots;
    uint32_t cnt;
    options.input = input;
    options.input_len = sizeof input;
    options.store = store;
    options.store_len = sizeof store;
    options.trace = true;
    struct dsdn_wasm_run *run = begin(program, options);
    struct dsdn_wasm_image at = {0};
    for (uint64_t until = 0; !at.status;) {
        uint8_t root[32];
        until += seed ? test_random(&seed) >> (40 + test_random(&seed) % 16) : UINT64_MAX;
        at = at_step(run, until);
        if (until % 5 == 0) assert_int_equal(dsdn_wasm_state_now(run, root, NULL), 0);
    }
    assert_int_equal(dsdn_wasm_commit(run, &out, &roots, &cnt, NULL), 0);
    assert_int_equal(cnt, out.steps / DSDN_WASM_INTERVAL + 2);
    dsdn_wasm_end(run);
    return out;
}

static void traces(void **state)
{
    (void)state;
    struct dsdn_wasm_program *program = program_of("writes");
    struct dsdn_wasm_commitment one = long_run(program, (struct dsdn_wasm_options){0}, 0), other;
    assert_true(one.steps > DSDN_WASM_INTERVAL);
    assert_true(one.output_bytes > 0);
    assert_memory_not_equal(one.store_before, one.store_after, 32);
    other = long_run(program, (struct dsdn_wasm_options){.beside = true}, 0);
    assert_memory_equal(&one, &other, sizeof one);
    other = long_run(program, (struct dsdn_wasm_options){.exactly = true}, 0);
    assert_memory_equal(&one, &other, sizeof one);
    for (uint64_t seed = 1; seed < 4; seed++) {
        other = long_run(program, (struct dsdn_wasm_options){.beside = seed % 2}, seed);
        assert_memory_equal(&one, &other, sizeof one);
    }
    /* Stopped by steps_max, in the middle and at a state of the trace: output and store do not count. */
    const uint64_t limits[] = {12345678, DSDN_WASM_INTERVAL, 1};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        other = long_run(program, (struct dsdn_wasm_options){.steps_max = limits[i]}, 0);
        assert_int_equal(other.steps, limits[i] + 1);
        assert_int_equal(other.output_bytes, 0);
        assert_memory_equal(other.store_before, other.store_after, 32);
    }
    dsdn_wasm_unload(program);
}

/* ---- floats ---- */

static void floats(void **state)
{
    (void)state;
    static const uint64_t expected[] = {
        0x7FF8000000000000, 0x7FF8000000000000, 0x7FF8000000000000, 0x7FF8000000000000, 0x7FF8000000000000,
        0x7FF8000000000000, 0x7FF8000000000000, 0x000000007FC00000, 0xFFF0000000000005, 0xFFF0000000000005,
        0x0008000000000000, 0x0000000000200000, 0x3FD5555555555555, 0xBFD5555555555555, 0x4000000000000000,
        0x000000005EFFFFFF, 0x3E40000000000000, 0x8000000000000000, 0x0000000000000000};
    struct dsdn_wasm_program *program = program_of("floats");
    for (int i = 0; i < 4; i++) {
        const int rounding[] = {FE_TONEAREST, FE_UPWARD, FE_DOWNWARD, FE_TOWARDZERO};
        assert_int_equal(fesetround(rounding[i]), 0);
#if defined(__SSE2__)
        if (i % 2) _mm_setcsr(_mm_getcsr() | 0x8040); /* what -ffast-math does to a whole process */
        uint32_t before = _mm_getcsr();
#endif
        struct dsdn_wasm_run *run = begin(program, (struct dsdn_wasm_options){.exactly = i == 2});
        struct dsdn_wasm_image end = at_step(run, UINT64_MAX);
#if defined(__SSE2__)
        assert_int_equal(_mm_getcsr(), before);
#endif
        assert_int_equal(fegetround(), rounding[i]);
        (void)fesetenv(FE_DFL_ENV);
        assert_int_equal(end.len[DSDN_WASM_OUTPUT], sizeof expected);
        for (size_t k = 0; k < sizeof expected / 8; k++)
            if (dsdn_load64(end.bytes[DSDN_WASM_OUTPUT] + 8 * k) != expected[k])
                fail_msg("float %zu is %llx", k,
                         (unsigned long long)dsdn_load64(end.bytes[DSDN_WASM_OUTPUT] + 8 * k));
        dsdn_wasm_end(run);
    }
    dsdn_wasm_unload(program);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(known), cmocka_unit_test(every_step),
                                       cmocka_unit_test(traces), cmocka_unit_test(floats)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
