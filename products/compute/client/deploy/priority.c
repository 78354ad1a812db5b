#include "products/compute/client/deploy/priority.h"

#include "products/compute/client/work/job.h"
#include "roles/work/queries.h"
#include "statemachine/partial.h"

/* What a workload of WebAssembly asks of a node. */
static const struct dsdn_row_workload ASKS = {.kind = DSDN_WORK_WASM, .cpu = 1, .memory_mb = 256};

/* True also if no node computes at all, which the submission then reports. */
static bool has_free_processor(const struct dsdn_state *state)
{
    const struct dsdn_table *table = dsdn_table_whole(state, dsdn_TABLE_worker);
    bool any = false;
    for (uint32_t row = 0; row < table->row_end; row++) {
        const struct dsdn_row_worker *w = dsdn_worker_at(state, row);
        if (!dsdn_table_live(table, row) || !w->on_ring || !dsdn_worker_fits(w, &ASKS)) continue;
        if (w->busy < w->slots) return true;
        any = true;
    }
    return !any;
}

static int await_free_processor(struct dsdn *a, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks();
    int rc = DSDN_OK;
    for (bool told = false; !rc && !has_free_processor(follower_state(&a->follower)); told = true) {
        if (clock_ticks() - begun > a->timeout_ms)
            return dsdn_fail(
                error, DSDN_E_INCOMPLETE,
                "no processor became free, and the priority is low; try again, or raise --timeout");
        if (!told) agent_info(a, "%s", TR(a, "the priority is low: waiting until a processor is free"));
        rc = agent_turn(a, 1000, error);
    }
    return rc;
}

int deploy_schedule(struct dsdn *client, struct intent_spec *spec, struct dsdn_error *error)
{
    struct job job = {.asks = ASKS};
    int rc = agent_begin(client, AGENT_PLANS, error);
    if (rc) return rc;
    job.asks.replicas = spec->nodes;
    if (spec->nodes > 1 && client_job_taken(&job, client, NULL)) {
        agent_warn(
            client, "%s",
            TR(client, "warning: the network has no second operator to check the result; one node runs it"));
        spec->nodes = 1;
    }
    return agent_end(client, spec->patient ? await_free_processor(client, error) : DSDN_OK);
}
