/* Who runs a workload fast can prove each of its steps: the judge, who shares no code for a cell with him,
 * comes from each of his states to the next one. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "roles/wasm/judge.h"
#include "sinks/wasm/wasm.h"

#include <stdio.h>
#include <stdlib.h>

static struct dsdn_wasm_run *begin(const char *path, struct dsdn_wasm_program **program, uint64_t steps_max)
{
    static uint8_t module[4096];
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_wasm_run *run;
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    size_t len = fread(module, 1, sizeof module, file);
    (void)fclose(file);
    if (dsdn_wasm_load(module, len, program, &error)) fail_msg("%s", error.message);
    static const uint8_t input[] = "What the workload is about",
                         store[] = "and what it kept from the last time";
    struct dsdn_wasm_options options = {.input = input,
                                        .input_len = sizeof input,
                                        .store = store,
                                        .store_len = sizeof store,
                                        .steps_max = steps_max};
    assert_int_equal(dsdn_wasm_begin(*program, &options, &run, &error), 0);
    return run;
}

/* Step by step to the end and one step behind it; returns how the run ended. */
static struct dsdn_wasm_image proven(const char *path, uint64_t steps_max)
{
    struct dsdn_wasm_program *program;
    struct dsdn_wasm_run *run = begin(path, &program, steps_max);
    struct dsdn_wasm_image image = {0};
    uint8_t before[32], after[32], judged[32], *witness = malloc(DSDN_WASM_WITNESS_MAX);
    assert_int_equal(dsdn_wasm_state_now(run, before, NULL), 0);
    for (bool ended = false; !ended;) {
        ended = image.status != DSDN_WASM_RUNNING;
        dsdn_wasm_look(run, &image);
        uint32_t len = dsdn_wasm_witness(&image, dsdn_wasm_run_node, run, witness);
        if (!len || !dsdn_wasm_judge(before, witness, len, judged))
            fail_msg("no proof of the step behind %llu, pc %u", (unsigned long long)image.step, image.pc);
        assert_int_equal(dsdn_wasm_go(run, image.step + 1, NULL), 0);
        assert_int_equal(dsdn_wasm_state_now(run, after, NULL), 0);
        if (memcmp(judged, after, 32) != 0)
            fail_msg("another state behind step %llu, pc %u", (unsigned long long)image.step, image.pc);
        memcpy(before, after, 32);
        dsdn_wasm_look(run, &image);
    }
    free(witness);
    dsdn_wasm_end(run);
    dsdn_wasm_unload(program);
    image = (struct dsdn_wasm_image){.step = image.step, .status = image.status, .code = image.code};
    return image;
}

static void every_step(void **state)
{
    (void)state;
    struct dsdn_wasm_image end = proven(DSDN_WASM_FILES "/judged.wasm", 100000);
    assert_int_equal(end.status, DSDN_WASM_RETURNED);
    assert_int_equal(end.code, 25); /* the sum of the roots of 0 to 11 */
    end = proven(DSDN_WASM_FILES "/judged.wasm", 100);
    assert_int_equal(end.status, DSDN_WASM_USED_UP);
    assert_int_equal(end.step, 101);
    end = proven(DSDN_WASM_FILES "/no_globals.wasm", 1000);
    assert_true(end.status == DSDN_WASM_RETURNED && end.code == 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_step)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
