/* start.c: takes up the workloads that jobs have already, and submits the others in rounds.
 *
 * The jobs of a round are a group (products/compute/client/work/series.h).  The first job goes alone, and
 * stores the program.
 *
 * The log spreads the workloads that pay a fee.  Those in slots are spread here: a job goes to a node that
 * has had none, or else to the least busy one.  A slot has a queue, so that its node does not wait for the
 * client.  That starts with one place, because the jobs in it cannot go to a faster node, and grows whenever
 * the slot has run dry during a round. */
#include "products/compute/client/deploy/each/series.h"

#include "products/compute/client/deploy/each/attempts.h"
#include "products/compute/client/deploy/each/budget.h"
#include "products/compute/client/deploy/each/identity.h"
#include "roles/amount.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "views/tokens.h"

#include <stdlib.h>
#include <sys/param.h>

enum { START_AGAIN_MS = 5000, DEPTH_FIRST = 2, DEPTH_MAX = 16 };

/* Which nodes may get the job, in the order in which they are tried. */
enum wanted { UNUSED_NODE, LEAST_BUSY_NODE, ANY_NODE };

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
    uint64_t fee; /* that was approved, unless it is for a slot */
};

struct round {
    struct work_group group;
    struct starting starts[WORK_GROUP_MAX]; /* of the PLANNED jobs */
    uint32_t cnt;
};

/* ---- the choice of a slot: within a call ---- */

static uint32_t running_in_slot(const struct each_series *e, const uint8_t node[32])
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

static uint32_t planned_in_slot(const struct each_series *e, const uint8_t node[32])
{
    uint32_t cnt = 0;
    for (const struct each_job *job = e->jobs; job < e->jobs + EACH_JOBS_MAX; job++)
        cnt += job->state == EACH_PLANNED && dsdn_equal32(job->slot, node);
    return cnt;
}

/* UINT32_MAX: it takes no further one. */
static uint32_t jobs_in_slot(const struct each_series *e, const struct each_node *node)
{
    const uint32_t cnt = running_in_slot(e, node->id) + planned_in_slot(e, node->id);
    return cnt < node->depth && !node->down_ms ? cnt : UINT32_MAX;
}

static uint32_t slots_in_use(const struct each_nodes *nodes)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < nodes->cnt; i++) cnt += nodes->list[i].depth && !nodes->list[i].down_ms;
    return cnt;
}

static bool is_too_busy(const struct starting *u, const struct each_node *node)
{
    const struct each_nodes *nodes = &u->series->nodes;
    const uint32_t cnt = jobs_in_slot(u->series, node);
    if (u->wanted == UNUSED_NODE || cnt == UINT32_MAX) return true;
    for (uint32_t i = 0; u->wanted == LEAST_BUSY_NODE && i < nodes->cnt; i++)
        if (jobs_in_slot(u->series, &nodes->list[i]) < cnt) return true;
    return false;
}

static bool avoids(void *self, const uint8_t id[32])
{
    struct starting *u = self;
    struct each_series *e = u->series;
    const struct each_node *node = each_nodes_find(&e->nodes, id);
    const bool is_full =
        node && node->depth ? is_too_busy(u, node) : slots_in_use(&e->nodes) >= EACH_SLOTS_MAX;
    const bool avoided = is_full || (node && (node->down_ms || node->is_too_dear));
    u->has_avoided |= avoided;
    return avoided;
}

/* At the end of a round, before its jobs are RUNNING. */
static void deepen_dry_slots(struct each_series *e)
{
    for (struct each_node *node = e->nodes.list; node < e->nodes.list + e->nodes.cnt; node++) {
        if (!planned_in_slot(e, node->id)) continue;
        if (node->has_had_job && !running_in_slot(e, node->id)) node->depth = MIN(2 * node->depth, DEPTH_MAX);
        node->has_had_job = true;
    }
}

/* ---- the price ---- */

static int state_limit(const struct starting *u, const struct job *j, const struct work_price *price,
                       struct dsdn_error *error)
{
    struct each_series *e = u->series;
    const struct each_forecast forecast = {.jobs = e->totals.jobs - e->totals.earlier,
                                           .bytes = e->missing_bytes,
                                           .image = e->request->program->run.image,
                                           .privacy = e->request->terms->privacy ? &u->privacy : NULL};
    char tokens[CLI_TOKENS_LEN];
    const int rc = e->totals.limit
                       ? DSDN_OK
                       : each_budget_limit(e->client, &forecast, j, price, &e->totals.limit, error);
    if (rc) return rc;
    agent_info(e->client, TR(e->client, "the cost limit is %s tokens for %s; --max-cost sets another"),
               cli_tokens_text(e->totals.limit, tokens), TR_COUNTED(e->client, forecast.jobs, "job", "jobs"));
    e->told_limit = true;
    return DSDN_OK;
}

static int refuse_cost(struct starting *u, struct each_node *node, const struct work_price *price,
                       struct dsdn_error *error)
{
    struct each_series *e = u->series;
    const struct each_totals *t = &e->totals;
    char next[CLI_TOKENS_LEN], spent[CLI_TOKENS_LEN], limit[CLI_TOKENS_LEN];
    const bool fits_elsewhere = node && !node->depth && slots_in_use(&e->nodes) &&
                                dsdn_capped_add(t->spent, price->most - price->fee) <= t->limit;
    if (fits_elsewhere) node->is_too_dear = true;
    u->answer = fits_elsewhere ? OTHER_NODE : OVER_LIMIT;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the next job may cost %s tokens, and up to %s of the limit of %s are spent; --max-cost sets the limit",
        cli_tokens_text(price->most, next), cli_tokens_text(t->spent, spent),
        cli_tokens_text(t->limit, limit));
}

static int approve(void *self, const struct job *j, const struct work_price *price, struct dsdn_error *error)
{
    struct starting *u = self;
    struct each_series *e = u->series;
    struct each_node *node =
        u->privacy.needs_contract ? each_nodes_add(&e->nodes, e->client, u->privacy.readers.ids[0]) : NULL;
    if (node && node->down_ms) {
        u->answer = OTHER_NODE;
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes that may run the jobs do not answer");
    }
    const int rc = e->told_limit ? DSDN_OK : state_limit(u, j, price, error);
    if (rc) return rc;
    if (dsdn_capped_add(e->totals.spent, price->most) > e->totals.limit)
        return refuse_cost(u, node, price, error);
    e->totals.spent += price->most;
    u->fee = u->privacy.needs_contract ? 0 : price->fee;
    memset(u->job->slot, 0, sizeof u->job->slot);
    if (node) memcpy(u->job->slot, node->id, sizeof u->job->slot);
    if (node && !node->depth) node->depth = DEPTH_FIRST;
    u->answer = APPROVED;
    return DSDN_OK;
}

/* ---- planning one job ---- */

static int plan_once(struct starting *u, struct dsdn_error *error)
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
static int choose_node(struct starting *u, struct dsdn_error *error)
{
    for (u->wanted = u->series->uses_all_nodes ? LEAST_BUSY_NODE : UNUSED_NODE;;) {
        const int rc = plan_once(u, error);
        if (!rc || rc == DSDN_E_INTERRUPTED) return rc;
        if (u->answer == OTHER_NODE) u->series->blocked = *error;
        if (u->answer == OTHER_NODE) continue;
        if (u->answer != NOT_ASKED || !u->has_avoided || rc != DSDN_E_INCOMPLETE) return rc;
        u->series->uses_all_nodes = true;
        if (u->wanted == ANY_NODE) return DSDN_E_AGAIN;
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

static int plan_job(struct starting *u, struct dsdn_error *error)
{
    struct each_series *e = u->series;
    struct image_run *run = &e->request->program->run;
    const struct image_run given = *run;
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
    rc = choose_node(u, error);
    *run = given;
    client_input_close(input);
    return rc;
}

/* ---- a round ---- */

/* Within a call. */
static void set_running(struct each_series *e, struct each_job *job, const struct dsdn_row_workload *w,
                        bool is_adopted)
{
    memcpy(job->workload, w->workload, sizeof job->workload);
    each_slot_of(follower_state(&e->client->follower), w, job->slot);
    job->had_ended = is_adopted && !job->tries && w->state == DSDN_WORK_DONE;
    job->tries += !is_adopted;
    job->needs_new = false;
    job->fetch_ms = job->missing_ms = 0;
    struct each_node *node = dsdn_zero32(job->slot) ? NULL : each_nodes_add(&e->nodes, e->client, job->slot);
    if (node && !node->depth) node->depth = DEPTH_FIRST;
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
    if (!job->needs_new && attempts.usable) set_running(e, job, attempts.usable, true);
    return agent_end(e->client, DSDN_OK);
}

static bool has_room(const struct each_series *e, const struct round *r)
{
    return e->cnts[EACH_RUNNING] + r->cnt < EACH_RUNNING_MAX && client_group_has_room(&r->group) &&
           (e->has_stored_program || !r->cnt);
}

/* A job that is approved is PLANNED, even if it then fails. */
static int plan_round(struct each_series *e, struct round *r, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct each_job *job; !rc && has_room(e, r) && (job = each_first_in_state(e, EACH_WAITING));) {
        struct starting *u = &r->starts[r->cnt];
        *u = (struct starting){.series = e, .job = job, .part = {.approve = approve, .self = u}};
        if (e->has_stored_program) u->part.group = &r->group;
        rc = adopt(u, error);
        if (!rc && job->state == EACH_WAITING) rc = plan_job(u, error);
        if (u->answer != APPROVED) continue;
        each_set_state(e, job, EACH_PLANNED);
        r->cnt++;
    }
    return rc;
}

/* The log says which jobs were submitted, whatever has failed. */
static int settle_round(struct each_series *e, struct round *r, struct dsdn_error *error)
{
    const int rc = agent_begin(e->client, AGENT_READS, error);
    if (rc) return rc;
    deepen_dry_slots(e);
    for (const struct starting *u = r->starts; u < r->starts + r->cnt; u++) {
        const uint32_t row = client_series_find(e->client, u->part.name);
        if (row != DSDN_NO_ROW) {
            e->has_stored_program = true;
            e->overtaken = 0;
            set_running(e, u->job, dsdn_workload_at(follower_state(&e->client->follower), row), false);
            continue;
        }
        if (dsdn_zero32(u->job->workload)) e->totals.spent -= u->fee; /* it is not on its way either */
        each_set_state(e, u->job, EACH_WAITING);
    }
    return agent_end(e->client, DSDN_OK);
}

/* The running jobs are still collected.  A command that was killed may have left a transaction on its way. */
static void note_failure(struct each_series *e, int rc, const struct dsdn_error *why)
{
    if (rc == DSDN_E_AGAIN)
        e->start_ms = clock_ticks() + START_AGAIN_MS;
    else if (rc && (e->client->sent.end != TRACKER_OVERTAKEN || ++e->overtaken >= EACH_TRIES))
        e->stopped = *why;
}

static int run_round(struct each_series *e, struct round *r, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = plan_round(e, r, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    note_failure(e, rc, &why);
    why = (struct dsdn_error)DSDN_ERROR_INIT;
    rc = client_group_submit(e->client, &r->group, &why);
    if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
    note_failure(e, rc, &why);
    return settle_round(e, r, error);
}

int each_start(struct each_series *e, struct dsdn_error *error)
{
    struct round *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of jobs");
    const int rc = run_round(e, r, error);
    client_group_drop(&r->group);
    free(r);
    return rc;
}
