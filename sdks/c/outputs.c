/* outputs.c: the option `output`, which commits a run's files to a bucket
 * (products/compute/client/deploy/run_output.h).
 *
 * `run` checks the bucket before anything is paid, and `wait` commits.  In between the handle keeps the
 * address, until a `wait` has committed the result or has seen the run fail.  Another handle gives the
 * address to `wait` itself. */
#include "sdks/c/private.h"

#include "products/compute/client/deploy/run_output.h"

#include <stdlib.h>

struct sdk_output {
    struct sdk_output *next;
    uint8_t id[32];
    char address[];
};

static struct run_output output_to(const struct dsdn_sdk_call *call, struct dsdn *client, const char *address)
{
    return (struct run_output){
        .client = client, .address = address, .space_number = call->sdk->space, .variable = getenv};
}

int sdk_output_check(struct dsdn_sdk_call *call, struct dsdn *client, bool is_public,
                     struct dsdn_error *error)
{
    struct run_output out = output_to(call, client, call->options.output);
    out.is_public = is_public;
    return out.address ? run_output_close(&out, run_output_open(&out, error)) : DSDN_OK;
}

int sdk_output_keep(struct dsdn_sdk_call *call, const uint8_t id[32], struct dsdn_error *error)
{
    const char *address = call->options.output;
    if (!address) return DSDN_OK;
    const size_t size = strlen(address) + 1;
    struct sdk_output *kept = malloc(sizeof *kept + size);
    if (!kept) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the address of a run's output");
    kept->next = call->sdk->outputs;
    memcpy(kept->id, id, sizeof kept->id);
    memcpy(kept->address, address, size);
    call->sdk->outputs = kept;
    return DSDN_OK;
}

/* Returns the link to it, which holds NULL if there is none. */
static struct sdk_output **find(struct dsdn_sdk *sdk, const uint8_t id[32])
{
    struct sdk_output **place = &sdk->outputs;
    while (*place && !dsdn_equal32((*place)->id, id)) place = &(*place)->next;
    return place;
}

static void forget(struct sdk_output **place)
{
    struct sdk_output *kept = *place;
    if (kept) *place = kept->next;
    free(kept);
}

const char *sdk_output_of(const struct dsdn_sdk_call *call, const uint8_t id[32])
{
    const struct sdk_output *kept = *find(call->sdk, id);
    return call->options.output ? call->options.output : kept ? kept->address : nullptr;
}

int sdk_output_commit(struct dsdn_sdk_call *call, struct dsdn *client, const uint8_t id[32], bool is_local,
                      const struct dsdn_result *result, struct dsdn_error *error)
{
    struct run_output out = output_to(call, client, sdk_output_of(call, id));
    if (!out.address) return DSDN_OK;
    if (result->failure.code) {
        agent_warn(client, "nothing was written to %s, because the run did not succeed", out.address);
    } else {
        sdk_stage(call, "uploading", 99, 99);
        const int rc = run_output_save(&out, is_local ? nullptr : id, result, error);
        if (rc) return rc;
        run_output_describe(&call->json, &out);
    }
    forget(find(call->sdk, id));
    return DSDN_OK;
}

void sdk_output_forget_all(struct dsdn_sdk *sdk)
{
    while (sdk->outputs) forget(&sdk->outputs);
}
