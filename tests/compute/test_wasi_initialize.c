/* The initializers that a module exports run once, before its program. */
#include "tests/support/wasm_run.h"

#include "products/compute/wasi/initialize.h"
#include "tests/support/wat.h"

/* Each function appends its digit to the result. */
#define COUNTER                                                                                              \
    "(global $g (mut i32) (i32.const 0)) (func $add (param i32) (global.set $g (i32.add (i32.mul "           \
    "(global.get $g) (i32.const 10)) (local.get 0))))"
#define DIGIT(n)   "(call $add (i32.const " #n "))"
#define START      "(func $start " DIGIT(1) ") (start $start)"
#define CTORS      "(func $ctors (export \"__wasm_call_ctors\") " DIGIT(2) ")"
#define INIT(body) "(func $init (export \"_initialize\") " body ")"
#define RUN(body)  "(func (export \"dsdn_run\") (result i32) " body DIGIT(4) "(global.get $g))"

static uint64_t result_of(struct dsdn_view module)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_wasm_program *program;
    if (dsdn_wasm_load(module.bytes, module.len, &program, &error)) fail_msg("%s", error.message);
    struct dsdn_wasm_run *run = begin(program, (struct dsdn_wasm_options){0});
    uint64_t code = at_step(run, 10000).code;
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
    return code;
}

/* `as_it_is` is what nodes compute from the same bytes, which logs depend on. */
static void each_runs_once_and_in_order(void **unused)
{
    static const struct {
        const char *fields;
        uint64_t as_it_is, initialized;
    } cases[] = {
        {RUN(""), 4, 4},
        {INIT("") RUN(""), 4, 4},
        {INIT(DIGIT(3)) RUN(""), 4, 34},
        {RUN("") CTORS, 4, 24},
        {START CTORS INIT(DIGIT(3)) RUN(""), 14, 1234},
        {CTORS INIT("(call $ctors)") RUN(""), 4, 24},
        {"(memory 1) (data $d \"a\") (table 1 funcref) (elem (i32.const 0) $init)" INIT(
             DIGIT(3) "(data.drop $d)") RUN(""),
         4, 34},
        {INIT(DIGIT(3)) "(start $init)" RUN(""), 34, 34},
        {INIT(DIGIT(3)) "(func $set_up (call $init))" RUN("(call $set_up)"), 34, 34},
        {CTORS INIT("(call $ctors)") RUN("(call $ctors)"), 24, 24},
        {INIT(DIGIT(3)) "(func $unused (call $init))" RUN(""), 4, 34},
    };
    (void)unused;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_view module = wat(COUNTER "%s", cases[i].fields);
        bool changes = cases[i].as_it_is != cases[i].initialized;
        uint8_t *bytes;
        size_t len;
        assert_int_equal(result_of(module), cases[i].as_it_is);
        assert_int_equal(dsdn_wasm_uncalled_initializer(module) != NULL, changes);
        assert_int_equal(dsdn_wasm_initialize(module, &bytes, &len, NULL), DSDN_OK);
        assert_int_equal(bytes != NULL, changes);
        if (bytes) module = (struct dsdn_view){bytes, len};
        assert_int_equal(result_of(module), cases[i].initialized);
        assert_null(dsdn_wasm_uncalled_initializer(module));
        free(bytes);
    }
}

static void one_that_cannot_be_called_is_refused(void **unused)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *bytes;
    size_t len;
    (void)unused;
    assert_int_equal(
        dsdn_wasm_initialize(wat(COUNTER INIT("(param i32)" DIGIT(3)) RUN("")), &bytes, &len, &error),
        DSDN_E_FORMAT);
    assert_non_null(strstr(error.message, "_initialize"));
    assert_null(bytes);
}

static void an_invalid_module_is_left_to_the_loader(void **unused)
{
    uint8_t *bytes;
    size_t len;
    (void)unused;
    assert_int_equal(dsdn_wasm_initialize(wat(COUNTER INIT("(call 99)") RUN("")), &bytes, &len, NULL),
                     DSDN_OK);
    assert_null(bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_runs_once_and_in_order),
        cmocka_unit_test(one_that_cannot_be_called_is_refused),
        cmocka_unit_test(an_invalid_module_is_left_to_the_loader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
