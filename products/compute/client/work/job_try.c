/* job_try.c: runs a module on this machine for a limited time. */
#include "products/compute/client/work/job.h"


enum { SLICE = 1u << 22 }; /* steps between two looks at the clock */

static int advance(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_wasm_image *now, struct dsdn_error *error)
{
    const struct dsdn_options *client = j->client;
    uint64_t begun = clock_ticks();
    *now = (struct dsdn_wasm_image){.status = DSDN_WASM_RUNNING};
    int rc = dsdn_workload_begin(&j->workload, false, error);
    while (!rc && now->status == DSDN_WASM_RUNNING && now->step < steps && clock_ticks() - begun < ms) {
        if (client->cancelled && client->cancelled(client->self)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped");
        rc = dsdn_wasm_go(j->workload.run, now->step + SLICE, error);
        dsdn_wasm_look(j->workload.run, now);
    }
    return rc;
}

int client_job_advance(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_wasm_image *now, struct dsdn_error *error)
{
    int rc = advance(j, steps, ms, now, error);
    bool failed = now->status != DSDN_WASM_RUNNING && (now->status != DSDN_WASM_RETURNED || now->code);
    if (rc || !failed || !dsdn_wasm_traffic(j->workload.run).memory_refused) return rc;
    if (dsdn_wasm_is_large(j->workload.program))
        client_notice(j->client, DSDN_NOTICE_WARNING, "%s", TR(j, "warning: the program ran out of memory; WebAssembly can have at most 256 MiB"));
    else
        client_notice(j->client, DSDN_NOTICE_WARNING, "%s", TR(j, "warning: the program ran out of memory; --memory 256 raises the limit from 64 MiB"));
    return DSDN_OK;
}

const char *client_job_trapped_in(const struct job *j, const struct dsdn_wasm_image *now)
{
    return now->status == DSDN_WASM_TRAPPED ? dsdn_wasi_function_name(&j->linked, dsdn_wasm_function_now(j->workload.run)) : NULL;
}

static int keep_ending(struct job *j, struct dsdn_error *error)
{
    struct dsdn_answer answer;
    struct dsdn_view store;
    int rc = dsdn_workload_run(&j->workload, &answer, &store, error);
    if (rc) return rc;
    memcpy(j->trial.hashes.input, j->ids.input_hash, 32);
    dsdn_answer_output_hash(&answer, j->trial.hashes.output);
    dsdn_workload_hash(store, j->trial.hashes.store);
    j->trial.finished = true;
    return DSDN_OK;
}

int client_job_try(struct job *j, uint64_t steps, uint64_t ms, struct dsdn_error *error)
{
    struct dsdn_wasm_image now;
    int rc = client_job_advance(j, steps, ms, &now, error);
    if (rc) return rc;
    if (now.status != DSDN_WASM_RUNNING && now.step < j->asks.steps_max) j->asks.steps_max = now.step;
    j->used_up = now.status == DSDN_WASM_USED_UP;
    j->trapped = now.status == DSDN_WASM_TRAPPED;
    const char *function = client_job_trapped_in(j, &now);
    if (function)
        client_notice(j->client, DSDN_NOTICE_WARNING, TR(j, "warning: in a local trial, the program trapped in the function %s"), function);
    return now.status == DSDN_WASM_RUNNING ? DSDN_OK : keep_ending(j, error);
}

bool client_job_need_second_node(struct job *j)
{
    if (j->options.nodes) return false;
    j->asks.replicas = 2;
    return true;
}

/* The adapter cannot count, because any change to it would change the hashes of all linked programs. */
int client_job_count_file_calls(const struct job *j, uint64_t *calls, struct dsdn_error *error)
{
    const struct dsdn_wasi_link_options options = {
        .reserve_bytes = (uint32_t)j->options.reserve_mb << 20, .large = dsdn_wasm_is_large(j->workload.program), .counts_file_calls = true};
    struct job counting = {.client = j->client,
                           .workload = {.input = j->workload.input, .store = j->workload.store, .steps_max = DSDN_WASM_STEPS_MAX}};
    struct dsdn_wasm_image end;
    if (!j->unlinked.bytes.len || dsdn_wasi_is_linked(j->unlinked.bytes))
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "file operations are counted only for a WASI program that is not linked yet");
    int rc = dsdn_wasi_link_as(j->unlinked.bytes, &options, &counting.linked, error);
    counting.workload.module = (struct dsdn_view){counting.linked.module, counting.linked.len};
    if (!rc) rc = dsdn_workload_load(&counting.workload, &counting.ids, error);
    if (!rc) rc = advance(&counting, UINT64_MAX, UINT64_MAX, &end, error);
    if (!rc) *calls = dsdn_load64(end.bytes[DSDN_WASM_VARS] + 8 * (size_t)counting.linked.counter);
    dsdn_workload_end(&counting.workload);
    dsdn_wasi_linked_free(&counting.linked);
    return rc;
}
