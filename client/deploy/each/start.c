/* start.c: takes up the workload that a job has already, or submits one.
 *
 * The log spreads the workloads that pay a fee.  Those in slots are spread here: a job goes to a node that
 * has had none, or else to an idle one, or else it queues behind one other job, so that no node waits for the
 * client. */
#include "client/deploy/each/series.h"

#include "client/deploy/each/attempts.h"
#include "client/deploy/each/budget.h"
#include "client/deploy/each/identity.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "views/tokens.h"

enum { START_AGAIN_MS = 5000 };

/* Which nodes may get the job, in the order in which they are tried.  A node with so many jobs does not. */
enum wanted { UNUSED_NODE, IDLE_NODE, BUSY_NODE };

enum refusal {
    NOT_ASKED,
    APPROVED,
    OTHER_NODE, /* the chosen one is down, or too dear */
    OVER_LIMIT,
};

struct starting {
    struct each_series *series;
    struct each_job *job;
    struct privacy privacy;
    struct work_series part;
    enum wanted wanted;
    bool has_avoided;
    enum refusal answer;
};

/* ---- the choice of a slot ---- */

static uint32_t jobs_in_slot(const struct each_series *e, const uint8_t node[32])
{
    const struct dsdn_state *s = follower_state(&e->client->follower);
    uint32_t cnt = 0;
    for (const struct each_job *job = e->jobs; job < e->jobs + EACH_JOBS_MAX; job++) {
        if (job->state != EACH_RUNNING || !dsdn_equal32(job->slot, node)) continue;
        const uint32_t row = dsdn_workload_find(s, job->workload);
        cnt += row != DSDN_NO_ROW && dsdn_workload_at(s, row)->state < DSDN_WORK_DONE;
    }
    return cnt;
}

static uint32_t slots_in_use(const struct each_nodes *nodes)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < nodes->cnt; i++) cnt += nodes->list[i].has_slot && !nodes->list[i].down_ms;
    return cnt;
}

static bool avoids(void *self, const uint8_t id[32])
{
    struct starting *u = self;
    struct each_series *e = u->series;
    const struct each_node *node = each_nodes_find(&e->nodes, id);
    const bool is_full =
        node && node->has_slot ? jobs_in_slot(e, id) >= u->wanted : slots_in_use(&e->nodes) >= EACH_SLOTS_MAX;
    const bool avoided = is_full || (node && (node->down_ms || node->is_too_dear));
    u->has_avoided |= avoided;
    return avoided;
}

/* ---- the price ---- */

static int state_limit(const struct starting *u, const struct job *j, const struct job_bill *bill,
                       uint64_t fee, struct dsdn_error *error)
{
    struct each_series *e = u->series;
    const struct each_forecast forecast = {.jobs = e->totals.jobs - e->totals.earlier,
                                           .bytes = e->missing_bytes,
                                           .image = e->request->program->run.image,
                                           .privacy = e->request->terms->privacy ? &u->privacy : NULL};
    char tokens[CLI_TOKENS_LEN];
    const int rc = e->totals.limit
                       ? DSDN_OK
                       : each_budget_limit(e->client, &forecast, j, bill, fee, &e->totals.limit, error);
    if (rc) return rc;
    agent_info(e->client, TR(e->client, "the cost limit is %s tokens for %s; --max-cost sets another"),
               cli_tokens_text(e->totals.limit, tokens), TR_COUNTED(e->client, forecast.jobs, "job", "jobs"));
    e->told_limit = true;
    return DSDN_OK;
}

static int refuse_cost(struct starting *u, struct each_node *node, uint64_t cost, uint64_t fee,
                       struct dsdn_error *error)
{
    struct each_series *e = u->series;
    const struct each_totals *t = &e->totals;
    char next[CLI_TOKENS_LEN], spent[CLI_TOKENS_LEN], limit[CLI_TOKENS_LEN];
    const bool fits_elsewhere = node && !node->has_slot && slots_in_use(&e->nodes) &&
                                dsdn_capped_add(t->spent, cost - fee) <= t->limit;
    if (fits_elsewhere) node->is_too_dear = true;
    u->answer = fits_elsewhere ? OTHER_NODE : OVER_LIMIT;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the next job may cost %s tokens, and up to %s of the limit of %s are spent; --max-cost sets the limit",
        cli_tokens_text(cost, next), cli_tokens_text(t->spent, spent), cli_tokens_text(t->limit, limit));
}

static int approve(void *self, const struct job *j, const struct job_bill *bill, uint64_t fee,
                   struct dsdn_error *error)
{
    struct starting *u = self;
    struct each_series *e = u->series;
    const uint64_t cost = each_budget_cost(bill, fee);
    struct each_node *node =
        u->privacy.needs_contract ? each_nodes_add(&e->nodes, e->client, u->privacy.readers.ids[0]) : NULL;
    if (node && node->down_ms) {
        u->answer = OTHER_NODE;
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes that may run the jobs do not answer");
    }
    const int rc = e->told_limit ? DSDN_OK : state_limit(u, j, bill, fee, error);
    if (rc) return rc;
    if (dsdn_capped_add(e->totals.spent, cost) > e->totals.limit)
        return refuse_cost(u, node, cost, fee, error);
    e->totals.spent += cost;
    if (node) node->has_slot = true;
    u->answer = APPROVED;
    return DSDN_OK;
}

/* ---- submitting ---- */

static int submit_once(struct starting *u, struct dsdn_error *error)
{
    const struct each_request *request = u->series->request;
    struct work_terms terms = *request->terms;
    u->answer = NOT_ASKED;
    u->has_avoided = false;
    terms.series = &u->part;
    if (terms.privacy) {
        u->privacy = *terms.privacy;
        u->privacy.avoids = avoids;
        u->privacy.self = u;
        terms.privacy = &u->privacy;
    }
    return program_submit(request->program, &u->series->options, &terms, u->job->workload, error);
}

/* AGAIN: every slot is full, or down. */
static int submit(struct starting *u, struct dsdn_error *error)
{
    const struct dsdn *a = u->series->client;
    uint32_t overtaken = 0;
    for (u->wanted = u->series->uses_all_nodes ? IDLE_NODE : UNUSED_NODE;;) {
        const int rc = submit_once(u, error);
        if (!rc || rc == DSDN_E_INTERRUPTED) return rc;
        /* A command that was killed may have left a transaction on its way. */
        if (u->answer == APPROVED && a->sent.end == TRACKER_OVERTAKEN && ++overtaken < EACH_TRIES) continue;
        if (u->answer == OTHER_NODE) u->series->blocked = *error;
        if (u->answer == OTHER_NODE) continue;
        if (u->answer != NOT_ASKED || !u->has_avoided || rc != DSDN_E_INCOMPLETE) return rc;
        u->series->uses_all_nodes = true;
        if (u->wanted == BUSY_NODE) return DSDN_E_AGAIN;
        u->wanted++;
    }
}

/* Each job reads the local files again, and all must have the identity under which they are recorded. */
static int check_unchanged(const struct each_series *e, struct dsdn_error *error)
{
    uint8_t identity[32];
    const int rc = each_identity(e->client, &e->request->program->run, &e->options, e->choices, e->choice_cnt,
                                 identity, error);
    if (rc || dsdn_equal32(identity, e->plan.identity)) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE,
                     "a file of --input or --dir has changed since the command began");
}

static int submit_with_inputs(struct starting *u, struct dsdn_error *error)
{
    struct each_series *e = u->series;
    struct image_run *run = &e->request->program->run;
    struct input_request request = each_input_request(e, e->request->address);
    struct bucket_input *input = NULL;
    request.root = e->plan.root;
    request.first = u->job->range.first;
    request.last = u->job->range.last;
    int rc = check_unchanged(e, error);
    if (rc || (rc = client_input_open(e->client, &request, &input, error))) return rc;
    e->choices[e->choice_cnt] = (struct input_choice){.input = input, .cnt = input->file_cnt};
    run->inputs = e->choices;
    run->input_cnt = e->choice_cnt + 1;
    rc = submit(u, error);
    run->inputs = NULL;
    run->input_cnt = 0;
    client_input_close(input);
    return rc;
}

/* ---- either ---- */

/* Within a call. */
static void set_running(struct each_series *e, struct each_job *job, bool is_adopted)
{
    const struct dsdn_state *s = follower_state(&e->client->follower);
    const uint32_t row = dsdn_workload_find(s, job->workload);
    memset(job->slot, 0, sizeof job->slot);
    if (row != DSDN_NO_ROW) each_slot_of(s, dsdn_workload_at(s, row), job->slot);
    job->had_ended = is_adopted && !job->tries && dsdn_workload_at(s, row)->state == DSDN_WORK_DONE;
    job->needs_new = false;
    job->fetch_ms = job->missing_ms = 0;
    struct each_node *node = dsdn_zero32(job->slot) ? NULL : each_nodes_add(&e->nodes, e->client, job->slot);
    if (node) node->has_slot = true;
    each_set_state(e, job, EACH_RUNNING);
}

static int adopt(struct starting *u, struct dsdn_error *error)
{
    struct each_series *e = u->series;
    struct each_job *job = u->job;
    const int rc = agent_begin(e->client, AGENT_READS, error);
    if (rc) return rc;
    const struct each_attempts attempts = each_attempts_of(e->client, job->range.print, each_is_lost, e);
    memcpy(u->part.name, attempts.next_name, sizeof u->part.name);
    if (!job->tries) job->is_first_try = !attempts.cnt;
    if (!job->needs_new && !dsdn_zero32(attempts.usable)) {
        memcpy(job->workload, attempts.usable, 32);
        set_running(e, job, true);
    }
    return agent_end(e->client, DSDN_OK);
}

int each_start(struct each_series *e, struct each_job *job, struct dsdn_error *error)
{
    struct starting u = {.series = e, .job = job, .part = {.approve = approve, .self = &u}};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = adopt(&u, error);
    if (rc || job->state == EACH_RUNNING) return rc;
    rc = submit_with_inputs(&u, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    if (rc == DSDN_E_AGAIN)
        e->start_ms = clock_ticks() + START_AGAIN_MS;
    else if (rc)
        e->stopped = why; /* the running jobs are still collected */
    if (rc) return DSDN_OK;
    if ((rc = agent_begin(e->client, AGENT_READS, error))) return rc;
    job->tries++;
    set_running(e, job, false);
    return agent_end(e->client, DSDN_OK);
}
