/* local_runs.c: lets a run on this machine be awaited like one on nodes, so that a program can change its
 * audience by one word.
 *
 * Such a run has ended when `run` returns, and the log knows nothing of it.  The handle keeps its result in
 * memory, under a random ID.  A result that `wait` has returned is dropped by the next local run, so a
 * program that waits for each of its runs needs no more memory with time. */
#include "sdks/c/private.h"

#include "views/reports/report_workload.h"

#include <sodium.h>
#include <stdlib.h>

struct sdk_local_run {
    struct sdk_local_run *next;
    struct dsdn_result *result;
    uint8_t id[32];
    bool is_fetched;
};

static void forget(struct dsdn_sdk *sdk, bool also_unfetched)
{
    for (struct sdk_local_run **place = &sdk->local_runs, *run; (run = *place);) {
        if (!run->is_fetched && !also_unfetched) {
            place = &run->next;
            continue;
        }
        *place = run->next;
        dsdn_free_result(run->result);
        free(run);
    }
}

void sdk_local_forget_all(struct dsdn_sdk *sdk)
{
    forget(sdk, true);
}

int sdk_local_keep(struct dsdn_sdk_call *call, struct dsdn_result *result, uint8_t id[32],
                   struct dsdn_error *error)
{
    struct sdk_local_run *run = malloc(sizeof *run);
    if (!run) {
        dsdn_free_result(result);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the result of a local run");
    }
    forget(call->sdk, false);
    *run = (struct sdk_local_run){.next = call->sdk->local_runs, .result = result};
    randombytes_buf(run->id, sizeof run->id);
    memcpy(id, run->id, sizeof run->id);
    call->sdk->local_runs = run;
    sdk_local_describe(&call->json, run);
    return DSDN_OK;
}

struct sdk_local_run *sdk_local_find(const struct dsdn_sdk_call *call)
{
    const char *hex = call->options.workload;
    struct sdk_local_run *run = call->sdk->local_runs;
    uint8_t id[32];
    if (!hex || strlen(hex) != 2 * sizeof id || !dsdn_hex_decode(hex, sizeof id, id)) return nullptr;
    while (run && !dsdn_equal32(run->id, id)) run = run->next;
    return run;
}

void sdk_local_describe(struct dsdn_text *t, const struct sdk_local_run *run)
{
    const struct dsdn_error *failure = &run->result->failure;
    client_describe_id(t, "id", run->id);
    dsdn_text_member_string(t, "state",
                            report_ending_state(failure->code ? REPORT_FAILED : REPORT_SUCCEEDED));
    if (failure->code) dsdn_text_member_string(t, "reason", failure->message);
    client_describe_bool(t, "local", true);
}

/* A call may outlive its handle. */
static bool give_copy(struct dsdn_sdk_call *call, const char *name, const uint8_t *bytes, size_t len)
{
    uint8_t *copy = malloc(len + 1);
    if (copy) sdk_give(call, name, len ? memcpy(copy, bytes, len) : copy, len, copy);
    return copy;
}

int sdk_local_fetch(struct dsdn_sdk_call *call, struct sdk_local_run *run, const struct dsdn_result **result,
                    uint8_t id[32], struct dsdn_error *error)
{
    const struct dsdn_result *r = *result = run->result;
    memcpy(id, run->id, 32);
    if (!give_copy(call, "output", r->output, r->output_len) || !give_copy(call, "log", r->log, r->log_len))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the result of a local run");
    run->is_fetched = true;
    return DSDN_OK;
}
