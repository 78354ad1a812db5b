/* each.c: plans the jobs, keeps the nodes busy, and commits results. */
#include "products/compute/client/deploy/each/series.h"

#include "products/compute/client/deploy/each/identity.h"
#include "products/storage/client/folders/address.h"
#include "products/compute/client/work/series.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum {
    HELD_MAX = 32,
    HELD_MS = 15000, /* for which a result waits to share its commit, while jobs can be started */
    TURN_MS = 200,
    MANY_JOBS = 100,
};

void each_set_state(struct each_series *e, struct each_job *job, enum each_state state)
{
    assert(e->cnts[job->state] > 0);
    if (job->state == EACH_RUNNING) e->start_ms = 0; /* its slot has room */
    e->cnts[job->state]--;
    e->cnts[state]++;
    job->state = state;
    e->moved_ms = clock_ticks();
    e->totals.running = e->cnts[EACH_RUNNING] + e->cnts[EACH_HELD];
}

struct each_job *each_first_in_state(struct each_series *e, enum each_state state)
{
    struct each_job *first = NULL;
    for (struct each_job *job = e->jobs; job < e->jobs + EACH_JOBS_MAX; job++)
        if (job->state == state && (!first || job->number < first->number)) first = job;
    return first;
}

/* ---- the inputs ---- */

struct input_request each_input_request(const struct each_series *e, const char *address)
{
    return (struct input_request){.address = address,
                                  .space = e->request->output->space_number,
                                  .audience = e->request->terms->privacy ? INPUT_PRIVATE : INPUT_PUBLIC,
                                  .days = e->options.days};
}

/* All jobs get the same version of a folder in a bucket. */
static int open_folder(struct each_series *e, const char *option, struct dsdn_error *error)
{
    char address[INPUT_ADDRESS_CAP] = "";
    const struct input_request request = each_input_request(e, address);
    struct bucket_input *input;
    const char *target;
    int rc = client_input_split(option, address, &target, error);
    if (rc || (rc = client_input_open(e->client, &request, &input, error))) return rc;
    e->choices[e->choice_cnt++] =
        (struct input_choice){.input = input, .cnt = input->file_cnt, .target = target};
    return DSDN_OK;
}

static int open_folders(struct each_series *e, struct dsdn_error *error)
{
    const struct dsdn_run_options *given = &e->request->program->options;
    const struct image_run *run = &e->request->program->run;
    int rc = DSDN_OK;
    e->options = *given;
    e->options.store_wanted = true;
    e->local_folders = (const char **)calloc(given->folder_cnt + 1, sizeof *e->local_folders);
    e->choices = calloc(run->input_cnt + given->folder_cnt + 1, sizeof *e->choices);
    if (!e->local_folders || !e->choices)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the folders");
    for (; e->choice_cnt < run->input_cnt; e->choice_cnt++)
        e->choices[e->choice_cnt] = run->inputs[e->choice_cnt];
    e->options.folders = e->local_folders;
    e->options.folder_cnt = 0;
    for (size_t i = 0; !rc && i < given->folder_cnt; i++) {
        if (folder_is_address(given->folders[i]))
            rc = open_folder(e, given->folders[i], error);
        else
            e->local_folders[e->options.folder_cnt++] = given->folders[i];
    }
    return rc;
}

static int open_source(struct each_series *e, struct dsdn_error *error)
{
    struct input_request request = each_input_request(e, e->request->address);
    request.most = 1;
    const int rc = client_input_open(e->client, &request, &e->source, error);
    if (rc) return rc;
    if (e->source->is_file)
        return dsdn_fail(error, DSDN_E_USAGE, "--each needs a folder, and %.200s is a file", request.address);
    e->plan = (struct each_plan){
        .bucket = e->source->bucket, .prefix = e->source->prefix, .group = e->request->group};
    memcpy(e->plan.root, e->source->root, sizeof e->plan.root);
    return each_identity(e->client, &e->request->program->run, &e->options, e->choices, e->choice_cnt,
                         e->plan.identity, error);
}

/* ---- planning ---- */

static bool count_job(void *self, const struct each_range *range)
{
    struct each_series *e = self;
    e->totals.inputs += range->inputs;
    e->totals.jobs++;
    e->totals.earlier += range->is_finished;
    e->missing_bytes += range->is_finished ? 0 : range->bytes;
    return true;
}

static int count_jobs(struct each_series *e, struct dsdn_error *error)
{
    struct run_output *output = e->request->output;
    const struct each_totals *t = &e->totals;
    struct dsdn *a = e->client;
    int rc = run_output_open(output, error);
    if (!rc) rc = each_plan_check(&e->plan, output, error);
    if (!rc) rc = each_plan_walk(&e->plan, output, "", count_job, e, error);
    if ((rc = run_output_close(output, rc))) return rc;
    if (!t->inputs) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%.200s has no files", e->request->address);
    e->totals.finished = t->earlier;
    e->is_planned = t->earlier == t->jobs;
    agent_info(a, TR(a, "%s in %s; finished before: %llu"), TR_COUNTED(a, t->inputs, "input", "inputs"),
               TR_COUNTED(a, t->jobs, "job", "jobs"), (unsigned long long)t->earlier);
    if (e->plan.group == 1 && t->jobs - t->earlier > MANY_JOBS)
        agent_info(
            a, "%s",
            TR(a,
               "each job takes several batches to start; with --group N it gets N inputs, which is faster and cheaper"));
    return DSDN_OK;
}

static bool add_job(void *self, const struct each_range *range)
{
    struct each_series *e = self;
    memcpy(e->planned, range->last, sizeof e->planned);
    if (range->is_finished) return true;
    struct each_job *job = each_first_in_state(e, EACH_FREE);
    *job = (struct each_job){.range = *range, .number = ++e->job_cnt};
    each_set_state(e, job, EACH_WAITING);
    e->is_planned = e->cnts[EACH_FREE] != 0;
    return e->is_planned;
}

/* Another command may have finished some of the jobs since they were counted. */
static int plan_more(struct each_series *e, struct dsdn_error *error)
{
    struct run_output *output = e->request->output;
    struct each_totals *t = &e->totals;
    char after[EACH_NAME_CAP];
    memcpy(after, e->planned, sizeof after);
    e->is_planned = true;
    int rc = run_output_open(output, error);
    if (!rc) rc = each_plan_walk(&e->plan, output, after, add_job, e, error);
    if (!rc && e->is_planned && t->earlier + e->job_cnt < t->jobs)
        t->finished += t->jobs - t->earlier - e->job_cnt;
    if (!rc && t->earlier + e->job_cnt > t->jobs) t->jobs = t->earlier + e->job_cnt;
    return run_output_close(output, rc);
}

/* ---- committing ---- */

static int write_held(struct each_series *e, struct dsdn_error *error)
{
    struct run_output *output = e->request->output;
    int rc = run_output_open(output, error);
    for (const struct each_job *job = e->jobs; !rc && job < e->jobs + EACH_JOBS_MAX; job++)
        if (job->state == EACH_HELD) rc = each_plan_finish(&e->plan, output, &job->range, job->result, error);
    return run_output_close(output, rc ? rc : run_output_publish(output, error));
}

static int commit(struct each_series *e, struct dsdn_error *error)
{
    int rc = DSDN_E_EXISTS;
    for (int i = 0; rc == DSDN_E_EXISTS && i < RUN_OUTPUT_TRIES; i++) rc = write_held(e, error);
    for (struct each_job *job; !rc && (job = each_first_in_state(e, EACH_HELD));) {
        dsdn_free_result(job->result);
        job->result = NULL;
        e->totals.finished++;
        each_set_state(e, job, EACH_FREE);
    }
    e->held_bytes = 0;
    return rc;
}

/* ---- the loop ---- */

static int turn(struct each_series *e, uint32_t wait_ms, struct dsdn_error *error)
{
    int rc = agent_begin(e->client, AGENT_READS, error);
    if (rc) return rc;
    rc = agent_turn(e->client, wait_ms, error);
    return agent_end(e->client, rc ? rc : each_collect(e, error));
}

static int check_patience(const struct each_series *e, struct dsdn_error *error)
{
    if (clock_ticks() - e->moved_ms <= e->client->timeout_ms) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "no job has moved for %" PRIu64 " seconds: %s",
                     e->client->timeout_ms / 1000,
                     e->blocked.code && !e->cnts[EACH_RUNNING] ? e->blocked.message
                                                               : "`dsdn status` shows what they wait for");
}

/* Sets *is_over when nothing is left to do. */
static int step(struct each_series *e, bool *is_over, struct dsdn_error *error)
{
    const uint64_t now = clock_ticks();
    const bool has_more = !e->stopped.code && (e->cnts[EACH_WAITING] || !e->is_planned);
    const bool may_start = has_more && e->cnts[EACH_RUNNING] < EACH_RUNNING_MAX && now >= e->start_ms;
    const uint32_t held = e->cnts[EACH_HELD];
    const bool is_due = held >= HELD_MAX || e->held_bytes >= EACH_HELD_BYTES || now - e->held_ms >= HELD_MS;
    uint32_t wait_ms = 1;
    int rc;
    if (held && (is_due || !may_start)) {
        rc = commit(e, error);
    } else if (may_start) {
        const bool has_full_round = e->is_planned || e->cnts[EACH_WAITING] >= WORK_GROUP_MAX;
        rc = has_full_round ? each_start(e, error) : plan_more(e, error);
    } else {
        *is_over = !has_more && !e->cnts[EACH_RUNNING];
        if (*is_over) return DSDN_OK;
        rc = check_patience(e, error);
        wait_ms = TURN_MS;
    }
    return rc ? rc : turn(e, wait_ms, error);
}

static int run_jobs(struct each_series *e, struct dsdn_error *error)
{
    const struct each_totals *t = &e->totals;
    int rc = DSDN_OK;
    e->moved_ms = clock_ticks();
    for (bool is_over = false; !rc && !is_over;) {
        rc = step(e, &is_over, error);
        e->request->progress(e->request->self, t);
    }
    if (rc || t->finished == t->jobs) return rc;
    if (e->stopped.code) return client_fail(error, &e->stopped);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "%" PRIu64 " of %" PRIu64 " jobs failed, as reported above",
                     t->failed, t->jobs);
}

static void free_series(struct each_series *e)
{
    for (uint32_t i = 0; i < EACH_JOBS_MAX; i++) dsdn_free_result(e->jobs[i].result);
    for (size_t i = e->request->program->run.input_cnt; i < e->choice_cnt; i++)
        client_input_close((struct bucket_input *)e->choices[i].input);
    client_input_close(e->source);
    free(e->choices);
    free((void *)e->local_folders);
    free(e);
}

int each_run(const struct each_request *request, struct each_totals *totals, struct dsdn_error *error)
{
    static_assert(WORK_GROUP_MAX - 1 + HELD_MAX + EACH_RUNNING_MAX + EACH_RUNNING_MAX < EACH_JOBS_MAX,
                  "a page has room for a job");
    assert(request->group >= 1 && request->group <= EACH_GROUP_MAX);
    *totals = (struct each_totals){.limit = request->limit};
    if (!request->program->run.image)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--each needs a script, a Python or Node.js project, or a container image, because only those read buckets");
    struct each_series *e = calloc(1, sizeof *e);
    if (!e) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of jobs");
    e->client = request->output->client;
    e->request = request;
    e->totals = *totals;
    e->cnts[EACH_FREE] = EACH_JOBS_MAX;
    int rc = open_folders(e, error);
    if (!rc) rc = open_source(e, error);
    if (!rc) rc = count_jobs(e, error);
    if (!rc) rc = run_jobs(e, error);
    *totals = e->totals;
    free_series(e);
    return rc;
}
