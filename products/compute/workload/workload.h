/* workload.h: a workload, from its bytes to what a node says about it.  The user's program, nodes and
 * watchers run it by this one function, so all come to the same. */
#ifndef DSDN_COMPUTE_WORKLOAD_WORKLOAD_H
#define DSDN_COMPUTE_WORKLOAD_WORKLOAD_H

#include "products/compute/workload/answer.h"
#include "sinks/wasm/wasm.h"

/* What the log names beside the objects (WorkloadSubmitted). */
struct dsdn_workload_ids {
    uint8_t program[32], input_hash[32], state_root[32];
};

/* dsdn_workload_hash: of an input or a store, as the log names it. */
void dsdn_workload_hash(struct dsdn_view bytes, uint8_t hash[32]);

struct dsdn_workload {
    struct dsdn_view module, input, store; /* the caller's, until dsdn_workload_end */
    uint64_t steps_max;
    bool only_small; /* use dsdn_wasm_load_small */
    bool disputed; /* this node has run it before: use dsdn_wasm_reload */
    /* Each line that the guest logs, as it comes: plain text; may be NULL. */
    void (*log)(void *self, const char *line, size_t len);
    void *self;

    struct dsdn_wasm_program *program; /* the rest is ours */
    struct dsdn_wasm_run *run;
    char *lines;
    size_t lines_len;
    bool lines_full; /* a line did not fit, so no later one is kept */
};

/* dsdn_workload_load reads the module and says what the log has to name.  Errors: dsdn_wasm_load. */
int dsdn_workload_load(struct dsdn_workload *w, struct dsdn_workload_ids *ids, struct dsdn_error *error);

/* dsdn_workload_begin makes w->run, at step 0; `trace` as in struct dsdn_wasm_options. */
int dsdn_workload_begin(struct dsdn_workload *w, bool trace, struct dsdn_error *error);

/* dsdn_workload_run runs it from begin to end.  The answer's views, and the store afterwards, live until
 * dsdn_workload_end.  It fails only when this machine does; whatever the guest does is a result. */
int dsdn_workload_run(struct dsdn_workload *w, struct dsdn_answer *answer, struct dsdn_view *store,
                      struct dsdn_error *error);

/* dsdn_workload_bytes: what its areas take now. */
uint64_t dsdn_workload_bytes(const struct dsdn_workload *w);

void dsdn_workload_end(struct dsdn_workload *w);

#endif
