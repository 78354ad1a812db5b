/* collect.c: follows the running jobs, and decides what becomes of each that has ended.
 *
 * A command pays for a job at most once.  It repeats a job only in a slot, which is paid by the hour, and
 * only if the node and not the program has failed.  What an earlier command has left as failed is tried
 * again. */
#include "products/compute/client/deploy/each/series.h"

#include "roles/book/queries.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"

#include <sys/param.h>

enum {
    FETCH_AGAIN_MS = 2000,
    FETCH_PATIENCE_MS = 120000,
    FAILURES_MAX = 5, /* before any job has succeeded */
};

void each_slot_of(const struct dsdn_state *s, const struct dsdn_row_workload *w, uint8_t node[32])
{
    const uint32_t row =
        w->pricing == DSDN_PRICING_CONTRACT ? dsdn_contract_find(s, w->contract) : DSDN_NO_ROW;
    memset(node, 0, 32);
    if (row != DSDN_NO_ROW) memcpy(node, dsdn_contract_at(s, row)->node, 32);
}

static bool is_in_service(const struct dsdn_state *s, const uint8_t node[32])
{
    const uint32_t row = dsdn_worker_find(s, node);
    return row != DSDN_NO_ROW && dsdn_worker_at(s, row)->on_ring;
}

/* Outside a slot the log itself finds another node for a job, and only a result can be lost. */
bool each_is_lost(void *series, const struct dsdn_row_workload *w)
{
    struct each_series *e = series;
    const struct dsdn_state *s = follower_state(&e->client->follower);
    const uint32_t done = dsdn_execution_find(s, w->workload);
    const uint8_t *nodes[DSDN_WORK_SEATS];
    uint8_t slot[32];
    each_slot_of(s, w, slot);
    if (!dsdn_zero32(slot)) return each_nodes_is_gone(&e->nodes, e->client, slot);
    if (w->state != DSDN_WORK_DONE || done == DSDN_NO_ROW) return false;
    for (uint32_t i = dsdn_work_finders(w, dsdn_execution_at(s, done), nodes); i--;)
        if (is_in_service(s, nodes[i]) || !each_nodes_is_gone(&e->nodes, e->client, nodes[i])) return false;
    return true;
}

static void wait_again(struct each_series *e, struct each_job *job, bool needs_new)
{
    job->needs_new = needs_new;
    each_set_state(e, job, EACH_WAITING);
}

static void give_up(struct each_series *e, struct each_job *job, const struct dsdn_result *result,
                    const char *why)
{
    e->request->failed(e->request->self,
                       &(struct each_failure){job->range.first, job->workload, result, why});
    e->totals.failed++;
    e->first_failures += job->is_first_try;
    if (e->first_failures >= FAILURES_MAX && !e->totals.finished && !e->cnts[EACH_HELD] && !e->stopped.code)
        dsdn_fail(&e->stopped, DSDN_E_INCOMPLETE, "the first %d jobs have failed, so no others were started",
                  FAILURES_MAX);
    each_set_state(e, job, EACH_FREE);
}

static bool may_repeat(const struct each_job *job)
{
    return !dsdn_zero32(job->slot) && job->tries < EACH_TRIES;
}

/* It takes the result. */
static void take_result(struct each_series *e, struct each_job *job, struct dsdn_result *result)
{
    struct dsdn_error why = result->failure;
    if (!why.code && !each_plan_check_result(e->request->output, &job->range, result, &why)) {
        if (!e->cnts[EACH_HELD]) e->held_ms = clock_ticks();
        e->held_bytes += result->output_len + result->store_len + result->log_len;
        job->result = result;
        each_set_state(e, job, EACH_HELD);
        return;
    }
    if (job->had_ended)
        wait_again(e, job, true);
    else
        give_up(e, job, result, why.message);
    dsdn_free_result(result);
}

/* The result is paid for, so its nodes get time to come back. */
static void await_nodes(struct each_series *e, struct each_job *job, const char *why)
{
    const struct dsdn_state *s = follower_state(&e->client->follower);
    const uint32_t row = dsdn_workload_find(s, job->workload), done = dsdn_execution_find(s, job->workload);
    const uint8_t *nodes[DSDN_WORK_SEATS];
    const uint64_t now = clock_ticks();
    const uint32_t cnt = row == DSDN_NO_ROW || done == DSDN_NO_ROW
                             ? 0
                             : dsdn_work_finders(dsdn_workload_at(s, row), dsdn_execution_at(s, done), nodes);
    for (uint32_t i = 0; i < cnt; i++) (void)each_nodes_add(&e->nodes, e->client, nodes[i]);
    if (!job->missing_ms) job->missing_ms = now;
    job->fetch_ms = now + FETCH_AGAIN_MS;
    if (now - job->missing_ms >= MIN(FETCH_PATIENCE_MS, e->client->timeout_ms)) give_up(e, job, NULL, why);
}

static int fetch(struct each_series *e, struct each_job *job, bool is_done, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_result *result;
    const int rc = dsdn_get_result(e->client, job->workload, true, &result, &why);
    if (rc == DSDN_E_INTERRUPTED || rc == DSDN_E_NO_MEMORY) return client_fail(error, &why);
    if (!rc)
        take_result(e, job, result);
    else if (is_done && rc != DSDN_E_NOT_FOUND && rc != DSDN_E_PROOF)
        await_nodes(e, job, why.message);
    else if (job->had_ended || may_repeat(job))
        wait_again(e, job, true);
    else
        give_up(e, job, NULL, why.message);
    return DSDN_OK;
}

static int follow(struct each_series *e, struct each_job *job, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&e->client->follower);
    const uint32_t row = dsdn_workload_find(s, job->workload);
    if (row == DSDN_NO_ROW) return fetch(e, job, false, error); /* it has expired, or was rolled back */
    const struct dsdn_row_workload *w = dsdn_workload_at(s, row);
    if (w->state == DSDN_WORK_ASSIGNED) e->moved_ms = clock_ticks(); /* the log limits that time */
    if (w->state <= DSDN_WORK_DONE && each_is_lost(e, w)) {
        if (!job->tries || may_repeat(job))
            wait_again(e, job, false);
        else
            give_up(e, job, NULL, "its node does not answer");
        return DSDN_OK;
    }
    if (w->state < DSDN_WORK_DONE || clock_ticks() < job->fetch_ms || e->held_bytes >= EACH_HELD_BYTES)
        return DSDN_OK;
    return fetch(e, job, w->state == DSDN_WORK_DONE, error);
}

int each_collect(struct each_series *e, struct dsdn_error *error)
{
    int rc = each_nodes_probe(&e->nodes, e->client, error);
    for (uint32_t i = 0; !rc && i < EACH_JOBS_MAX; i++)
        if (e->jobs[i].state == EACH_RUNNING) rc = follow(e, &e->jobs[i], error);
    return rc;
}
