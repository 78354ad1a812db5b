/* Workloads.  Input: a module.  What loads runs for some thousand steps, on the fast loop with a stop in
 * between and cell by cell, and comes to the same state. */
#include "tests/fuzz/fuzz.h"

#include "sinks/wasm/wasm.h"

enum { STEPS = 20000 };

static void run(const struct dsdn_wasm_program *program, bool exactly, uint8_t half[32], uint8_t end[32])
{
    static const uint8_t input[] = "some input";
    struct dsdn_wasm_run *run;
    struct dsdn_wasm_options options = {
        .input = input, .input_len = sizeof input, .steps_max = STEPS, .exactly = exactly};
    CHECK(dsdn_wasm_begin(program, &options, &run, NULL) == 0);
    CHECK(dsdn_wasm_go(run, STEPS / 2 + 77, NULL) == 0);
    CHECK(dsdn_wasm_state_now(run, half, NULL) == 0);
    CHECK(dsdn_wasm_go(run, UINT64_MAX, NULL) == 0);
    CHECK(dsdn_wasm_state_now(run, end, NULL) == 0);
    dsdn_wasm_end(run);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_wasm_program *program;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *module = fuzz_copy(data, size), roots[4][32]; /* so that a read beyond it is seen */
    int rc = dsdn_wasm_load(module, size, &program, &error);
    free(module);
    CHECK(rc == 0 || error.message[0]);
    if (rc) return 0;
    run(program, false, roots[0], roots[1]);
    run(program, true, roots[2], roots[3]);
    CHECK(memcmp(roots[0], roots[2], 32) == 0 && memcmp(roots[1], roots[3], 32) == 0);
    dsdn_wasm_unload(program);
    return 0;
}
