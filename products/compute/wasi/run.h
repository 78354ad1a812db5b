/* run.h: runs a linked WASI program on this machine, from memory to memory. */
#ifndef DSDN_COMPUTE_WASI_RUN_H
#define DSDN_COMPUTE_WASI_RUN_H

#include "products/compute/wasi/envelope.h"
#include "sinks/wasm/wasm.h"

struct dsdn_wasi_result {
    /* Code 0: the program exited, with whatever status.  INCOMPLETE: it trapped, was aborted or reached the step limit; the message
     * says which, and there is no output. */
    struct dsdn_error failure;
    uint32_t exit_code;
    uint64_t steps;
    struct dsdn_view output;
    struct dsdn_view log;   /* the first 64 KiB of standard error, as lines without control characters */
    uint8_t input_hash[32]; /* of the envelope, as a workload would name it */

    struct dsdn_wasm_run *run; /* private */
    char *lines;
};

/* dsdn_wasi_run runs a program that dsdn_wasm_load made from a linked module.  Many threads may run the same program at once.  The
 * function fails only if the call is invalid or this machine is out of memory.  Free the result after a failure too, and before the
 * program is unloaded. */
int dsdn_wasi_run(const struct dsdn_wasm_program *program, const struct dsdn_wasi_call *call, uint64_t steps_max,
                  struct dsdn_wasi_result *result, struct dsdn_error *error);
/* dsdn_wasi_run_checked also calls `check` after every DSDN_WASI_SLICE steps and at the end.  If that fails, the function fails alike;
 * the result then has only the steps, the log and the input's hash. */
#define DSDN_WASI_SLICE (1u << 16)
typedef int dsdn_wasi_check(void *self, uint64_t output_len, struct dsdn_error *error);
int dsdn_wasi_run_checked(const struct dsdn_wasm_program *program, const struct dsdn_wasi_call *call, uint64_t steps_max,
                          dsdn_wasi_check *check, void *self, struct dsdn_wasi_result *result, struct dsdn_error *error);
void dsdn_wasi_result_free(struct dsdn_wasi_result *result);

/* dsdn_wasi_strip_log removes the log level from the lines of standard error in a workload's log, and returns the new length. */
size_t dsdn_wasi_strip_log(char *lines, size_t len);

#endif
