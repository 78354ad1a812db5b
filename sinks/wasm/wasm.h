/* wasm.h: runs WebAssembly that nobody trusts, fast, metered and the same everywhere (docs/formats/wasm.md).
 *
 * A module is loaded once into a program, which never changes and may serve many runs on many threads.  A run goes from
 * state to state of the machine of roles/wasm/machine.h, stops at any step, and hashes only what it changed.  The guest has
 * input, output, a store and a log, and nothing else: no clock, no chance, no environment, no float in what the host says. */
#ifndef DSDN_SINKS_WASM_WASM_H
#define DSDN_SINKS_WASM_WASM_H

#include "log/error.h"
#include "roles/wasm/witness.h"

#define DSDN_WASM_MODULE_MAX    (64u << 20) /* bytes */
#define DSDN_WASM_MODULE_SMALL  (16u << 20) /* a longer module is large */
#define DSDN_WASM_MODULE_MAX_V2 (4u << 20)  /* what the nodes of a network before protocol 3.0.0 may be limited to */
#define DSDN_WASM_LARGE_MB      1024u       /* that the workload of a large module must request */

struct dsdn_wasm_program;
struct dsdn_wasm_run;

/* dsdn_wasm_load decodes and validates a module (at most 64 MiB) and applies its segments.  Fails with MALFORMED (no module, or an
 * invalid one), TOO_LARGE (past a stated limit), FORMAT (an import, an export or a feature that this machine does not have),
 * NO_MEMORY; the message names place and cause.  Nothing of the module runs.  It is the caller's until dsdn_wasm_unload. */
int dsdn_wasm_load(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error);
/* dsdn_wasm_reload is for a module whose result must be defended.  It also accepts everything that earlier releases did, which had
 * no limit on unreachable code, and may need a GiB for that. */
int dsdn_wasm_reload(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error);
/* dsdn_wasm_load_small refuses a large module with TOO_LARGE, before it has taken more memory than a small one can. */
int dsdn_wasm_load_small(const uint8_t *module, size_t len, struct dsdn_wasm_program **out, struct dsdn_error *error);
/* A large module may have 256 MiB of memory, and needs protocol 6.0.0 (docs/formats/wasm.md, "Large modules"). */
bool dsdn_wasm_is_large(const struct dsdn_wasm_program *program);
void dsdn_wasm_unload(struct dsdn_wasm_program *program);
/* The hash that WorkloadSubmitted names. */
const uint8_t *dsdn_wasm_program_id(const struct dsdn_wasm_program *program);
/* Whether the module appears to be linked so that a stack overflow overwrites its static data instead of trapping. */
bool dsdn_wasm_stack_above_data(const struct dsdn_wasm_program *program);

struct dsdn_wasm_options {
    const uint8_t *input, *store; /* copied */
    size_t input_len, store_len;
    uint64_t steps_max; /* 1 to DSDN_WASM_STEPS_MAX */
    bool trace;         /* keep S_0, S_N, … for dsdn_wasm_commit */
    bool beside;        /* hash on a thread beside the run; the same roots */
    bool exactly;       /* one cell after the other, which takes ten times as long and comes to the same: for tests */
    /* What the guest logs, first KiB of each line, when not NULL. */
    void (*log)(void *user, uint32_t level, const uint8_t *text, size_t len);
    void *user;
};

/* dsdn_wasm_begin makes a run that stands at step 0.  Fails with TOO_LARGE (input or store) or NO_MEMORY. */
int dsdn_wasm_begin(const struct dsdn_wasm_program *program, const struct dsdn_wasm_options *options,
                    struct dsdn_wasm_run **out, struct dsdn_error *error);
/* dsdn_wasm_go runs until exactly `until` steps are done or the run ended (see dsdn_wasm_look).  It fails only when the host does
 * (NO_MEMORY, or FORMAT if the interpreter makes no progress): then there is no result, and no commitment. */
int dsdn_wasm_go(struct dsdn_wasm_run *run, uint64_t until, struct dsdn_error *error);
/* dsdn_wasm_look is the machine as it stands now.  The areas belong to the run, are not to be changed, and hold until it goes on.
 * When it trapped, STACK is empty: nobody needs it any more. */
void dsdn_wasm_look(struct dsdn_wasm_run *run, struct dsdn_wasm_image *out);
/* dsdn_wasm_function_now is the index, in the module, of the function in which the run stands or has trapped; UINT32_MAX if it is
 * outside of all functions. */
uint32_t dsdn_wasm_function_now(const struct dsdn_wasm_run *run);
/* Bytes that the run has read from INPUT and STORE, and written to OUTPUT and STORE.  They are no part of the state. */
struct dsdn_wasm_traffic {
    uint64_t read, written;
    bool memory_refused; /* memory.grow has failed */
};
struct dsdn_wasm_traffic dsdn_wasm_traffic(const struct dsdn_wasm_run *run);
/* dsdn_wasm_state_now hashes what changed since the last time, and gives the root S_step. */
int dsdn_wasm_state_now(struct dsdn_wasm_run *run, uint8_t out[32], struct dsdn_error *error);
/* dsdn_wasm_run_node gives a node of the trees over the areas as dsdn_wasm_state_now left them; `run` is a struct dsdn_wasm_run.  So a
 * witness of the next step is dsdn_wasm_witness(&image, dsdn_wasm_run_node, run, out). */
dsdn_wasm_node_fn dsdn_wasm_run_node;
void dsdn_wasm_end(struct dsdn_wasm_run *run); /* NULL is fine */

/* What a node commits to, when the run ended (fields of ExecutionCommitted). */
struct dsdn_wasm_commitment {
    uint8_t input_hash[32], output_hash[32], store_before[32], store_after[32], trace_root[32];
    uint64_t output_bytes, steps;
};
/* dsdn_wasm_commit fills it in; the run was begun with `trace`.  roots points at S_0, S_N, … S_T, cnt of 32 bytes, which belong to
 * the run. */
int dsdn_wasm_commit(struct dsdn_wasm_run *run, struct dsdn_wasm_commitment *out, const uint8_t **roots, uint32_t *cnt,
                     struct dsdn_error *error);

#endif
