/* link: --wrap=wasm_read_module dsdn_compute */
/* The browser verifier's type checker gives wabt's answers and heights on random function bodies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "log/random_event.h"
#include "sinks/wasm/module.h"
#include "tests/support/scale.h"

static __typeof__(wasm_check) own_check;
static __typeof__(wasm_checker_height) own_height;
static __typeof__(wasm_checker_floor) own_floor;
static __typeof__(wasm_decode) own_decode;
__typeof__(wasm_mnemonic) own_mnemonic;
#define wasm_check(...)     own_check(__VA_ARGS__)
#define wasm_checker_height own_height
#define wasm_checker_floor  own_floor
#define wasm_mnemonic       own_mnemonic
#define wasm_decode         own_decode
#include "products/audit/browser/checker.c" /* NOLINT(bugprone-suspicious-include) */
#undef wasm_check
#undef wasm_checker_height
#undef wasm_checker_floor
#undef wasm_decode

enum { KINDS = WASM_CHECK_IS_NULL + 1, BODIES = 200000 };

static struct wasm_checker *wabt, *own;
static struct dsdn_random dice;
static unsigned accepted[KINDS], refused[KINDS];

static uint32_t below(uint32_t n)
{
    return (uint32_t)dsdn_random_below(&dice, n);
}

static bool both_accept(enum wasm_check what, uint32_t open_blocks)
{
    static const uint8_t types[] = {WASM_I32, WASM_I64, WASM_F32, WASM_FUNCREF, WASM_EXTERNREF};
    uint8_t values[6];
    for (size_t i = 0; i < sizeof values; i++) values[i] = types[below(2) ? 0 : below(sizeof types)];
    struct wasm_signature signature = {.params = values, .results = values + 3};
    signature.param_cnt = below(3) ? 0 : below(4);
    signature.result_cnt = below(what == WASM_CHECK_APPLY ? 4 : 3);
    uint32_t depth = below(open_blocks + 1);

    bool valid = !wasm_check(wabt, what, signature, depth);
    if (valid != !own_check(own, what, signature, depth))
        fail_msg("only wabt %s check %d", valid ? "accepts" : "refuses", what);
    (valid ? accepted : refused)[what]++;
    if (!valid) return false;
    assert_int_equal(own_height(own), wasm_checker_height(wabt));
    if (what != WASM_CHECK_END_FUNCTION) assert_int_equal(own_floor(own), wasm_checker_floor(wabt));
    return true;
}

static bool both_accept_targets(uint32_t open_blocks)
{
    for (uint32_t left = 1 + below(3); left; left--)
        if (!both_accept(WASM_CHECK_TARGET, open_blocks)) return false;
    return both_accept(WASM_CHECK_END_BR_TABLE, open_blocks);
}

/* Makes calls in an order that body.c could, up to the first refusal. */
static void compare_body(void)
{
    uint32_t open_blocks = 0;
    assert_true(both_accept(WASM_CHECK_FUNCTION, 0));
    for (;;) {
        enum wasm_check what = below(KINDS);
        if (what == WASM_CHECK_FUNCTION) what = WASM_CHECK_UNREACHABLE;
        if (what == WASM_CHECK_TARGET || what == WASM_CHECK_END_BR_TABLE) what = WASM_CHECK_APPLY;
        if (what == WASM_CHECK_END || what == WASM_CHECK_END_FUNCTION)
            what = open_blocks ? WASM_CHECK_END : WASM_CHECK_END_FUNCTION;
        if (!both_accept(what, open_blocks) || what == WASM_CHECK_END_FUNCTION) return;
        if (what == WASM_CHECK_BR_TABLE && !both_accept_targets(open_blocks)) return;
        open_blocks += what == WASM_CHECK_BLOCK || what == WASM_CHECK_LOOP || what == WASM_CHECK_IF;
        open_blocks -= what == WASM_CHECK_END;
    }
}

/* A checker exists only during its wasm_decode, which calls this.  So one runs inside the other. */
__typeof__(wasm_read_module) __wrap_wasm_read_module;
bool __wrap_wasm_read_module(const uint8_t *bytes, size_t len, struct wasm_module *m,
                             struct wasm_checker *checker)
{
    if (!wabt) {
        wabt = checker;
        return own_decode(bytes, len, m);
    }
    own = checker;
    for (unsigned long i = 0; i < BODIES * test_scale(); i += test_stride()) compare_body();
    return true;
}

static void test_random_bodies(void **state)
{
    (void)state;
    print_message("seed %lu\n", test_environment("DSDN_SEED"));
    dsdn_random_seed(&dice, test_environment("DSDN_SEED"));
    assert_true(wasm_decode(NULL, 0, NULL));
    for (int what = 0; what < KINDS; what++) {
        assert_true(accepted[what]);
        assert_true(refused[what] || what == WASM_CHECK_FUNCTION || what == WASM_CHECK_END_BR_TABLE ||
                    what == WASM_CHECK_UNREACHABLE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_bodies)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
