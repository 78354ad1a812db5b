#include "products/compute/wasi/run.h"

#include "products/compute/workload/workload.h"

#include <stdio.h>
#include <stdlib.h>

size_t dsdn_wasi_strip_log(char *lines, size_t len)
{
    char level[16];
    size_t level_len = (size_t)snprintf(level, sizeof level, "%u ", DSDN_WASI_STDERR_LEVEL), kept = 0;
    for (size_t at = 0, end; at < len; at = end) {
        const char *newline = memchr(lines + at, '\n', len - at);
        end = newline ? (size_t)(newline - lines) + 1 : len;
        if (end - at >= level_len && memcmp(lines + at, level, level_len) == 0) at += level_len;
        memmove(lines + kept, lines + at, end - at);
        kept += end - at;
    }
    return kept;
}

static void describe(struct dsdn_workload *w, const struct dsdn_answer *answer, struct dsdn_wasi_result *result)
{
    struct dsdn_wasm_image end;
    char word[DSDN_ANSWER_WORD];
    dsdn_wasm_look(w->run, &end);
    result->steps = end.step;
    result->output = answer->output;
    result->log = (struct dsdn_view){answer->log.bytes, dsdn_wasi_strip_log(w->lines, w->lines_len)};
    if (answer->status == DSDN_WASM_RETURNED)
        result->exit_code = answer->code;
    else
        dsdn_fail(&result->failure, DSDN_E_INCOMPLETE, "the program %s", dsdn_answer_word(answer->status, answer->code, word));
}

static int run_in_slices(struct dsdn_workload *w, dsdn_wasi_check *check, void *self, struct dsdn_wasi_result *result, struct dsdn_error *error)
{
    struct dsdn_wasm_image now = {.status = DSDN_WASM_RUNNING};
    int rc = DSDN_OK;
    while (!rc && now.status == DSDN_WASM_RUNNING && !(rc = dsdn_wasm_go(w->run, now.step + DSDN_WASI_SLICE, error))) {
        dsdn_wasm_look(w->run, &now);
        rc = check(self, now.len[DSDN_WASM_OUTPUT], error);
    }
    result->steps = now.step;
    if (rc) result->log = (struct dsdn_view){(const uint8_t *)w->lines, dsdn_wasi_strip_log(w->lines, w->lines_len)};
    return rc;
}

int dsdn_wasi_run(const struct dsdn_wasm_program *program, const struct dsdn_wasi_call *call, uint64_t steps_max,
                  struct dsdn_wasi_result *result, struct dsdn_error *error)
{
    return dsdn_wasi_run_checked(program, call, steps_max, NULL, NULL, result, error);
}

int dsdn_wasi_run_checked(const struct dsdn_wasm_program *program, const struct dsdn_wasi_call *call, uint64_t steps_max,
                          dsdn_wasi_check *check, void *self, struct dsdn_wasi_result *result, struct dsdn_error *error)
{
    /* The workload only borrows the program, so it is never ended. */
    struct dsdn_workload w = {.program = (struct dsdn_wasm_program *)program, .steps_max = steps_max};
    struct dsdn_answer answer;
    struct dsdn_view store;
    uint8_t *envelope;
    *result = (struct dsdn_wasi_result){.failure = DSDN_ERROR_INIT};
    int rc = dsdn_wasi_envelope(call, &envelope, &w.input.len, error);
    if (rc) return rc;
    w.input.bytes = envelope;
    dsdn_workload_hash(w.input, result->input_hash);
    rc = dsdn_workload_begin(&w, false, error);
    free(envelope);
    if (!rc && check) rc = run_in_slices(&w, check, self, result, error);
    if (!rc) rc = dsdn_workload_run(&w, &answer, &store, error);
    if (!rc) describe(&w, &answer, result);
    result->run = w.run;
    result->lines = w.lines;
    return rc;
}

void dsdn_wasi_result_free(struct dsdn_wasi_result *result)
{
    dsdn_wasm_end(result->run);
    free(result->lines);
    *result = (struct dsdn_wasi_result){.failure = DSDN_ERROR_INIT};
}
