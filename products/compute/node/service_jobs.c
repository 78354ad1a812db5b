/* service_jobs.c: runs the commands of a service other than its program, each on an EXEC stream of the guest.
 *
 * The release command runs first, and only in a trial; the program starts when it has succeeded.  Workers
 * start with the program, and are restarted with back-off.  Scheduled commands wait until the trial is over.
 * When the program is stopped, all of them get SIGTERM too. */
#include "products/compute/node/service_instance.h"

#include "products/compute/service/schedule.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    BACKOFF_MIN_MS = 250,
    BACKOFF_MAX_MS = 30000,
    STABLE_MS = 60000,     /* a run of this length resets the back-off */
    SCHEDULED_AT_ONCE = 4, /* a guest runs 16 commands, and `dsdn exec` needs some */
    MINUTE_MS = 60000,
    CATCH_UP_MINUTES = 60,
    SHOWN_LEN = 80, /* of a command in the log */
};

#define SHOWN(line) (int)MIN((line).len, SHOWN_LEN), (const char *)(line).bytes

/* ---- one command ---- */

static bool job_start(struct instance *i, struct job *job, struct dsdn_view line)
{
    static const char *const shell[] = {"/bin/sh", "-c"};
    assert(!job->records && line.len <= SERVICE_LINES_MAX);
    struct record_stream *r = job->records = calloc(1, sizeof *r);
    if (!r) return false;
    r->stream = mux_link_open(i->link, DSDN_GUEST_STREAM_EXEC, NULL, 0);
    for (size_t n = 0; n < sizeof shell / sizeof *shell; n++)
        record_stream_add(r, DSDN_GUEST_RECORD_ARGUMENT, shell[n], strlen(shell[n]));
    record_stream_add(r, DSDN_GUEST_RECORD_ARGUMENT, line.bytes, line.len);
    record_stream_add(r, DSDN_GUEST_RECORD_START, NULL, 0);
    record_stream_add(r, DSDN_GUEST_RECORD_INPUT, NULL, 0);
    (void)record_stream_flush(r);
    job->started_ms = clock_ticks();
    return true;
}

/* The guest kills a command whose stream is closed. */
static void job_close(struct job *job)
{
    if (job->records) record_stream_close(job->records);
    free(job->records);
    job->records = NULL;
}

/* Passes the output on.  AGAIN: it runs, or did not run.  Any other error says how it has failed. */
static int job_step(struct instance *i, struct job *job, struct dsdn_error *error)
{
    struct service_record r;
    struct dsdn_error why;
    uint64_t begun_ms = clock_ticks();
    int rc;
    if (!job->records) return DSDN_E_AGAIN;
    (void)record_stream_flush(job->records);
    while (!(rc = record_stream_peek(job->records, &r, &why)) && r.type != DSDN_GUEST_RECORD_EXITED) {
        service_output_add(&i->service->output, r.bytes);
        record_stream_skip(job->records);
        if (clock_ticks() != begun_ms) return DSDN_E_AGAIN;
    }
    if (rc == DSDN_E_AGAIN) return rc;
    struct dsdn_guest_exit how = {.status = UINT32_MAX};
    if (!rc && r.bytes.len == sizeof how) memcpy(&how, r.bytes.bytes, sizeof how);
    job_close(job);
    if (rc) return dsdn_fail(error, DSDN_E_IO, "broke off: %.200s", why.message);
    (void)dsdn_fail(error, DSDN_E_IO, "ended with status %u", how.status);
    return how.status ? DSDN_E_IO : DSDN_OK;
}

/* ---- the three kinds ---- */

static void start_program(struct instance *i)
{
    record_stream_add(&i->program, DSDN_GUEST_RECORD_START, NULL, 0);
    (void)record_stream_flush(&i->program);
    i->jobs.has_started = true;
}

/* Commands get the variables of the RUN stream, so those have to be in the guest first. */
static void step_release(struct instance *i)
{
    const struct service_body *body = i->version->body;
    struct jobs *jobs = &i->jobs;
    struct dsdn_error how;
    if (jobs->failure.code || !record_stream_flush(&i->program)) return;
    if (!i->on_trial || !body->release.len) {
        start_program(i);
    } else if (!jobs->release.records) {
        if (job_start(i, &jobs->release, body->release))
            hosted_log(i->service, DSDN_INFO, "running the release command: %.*s", SHOWN(body->release));
    } else {
        int rc = job_step(i, &jobs->release, &how);
        if (!rc)
            start_program(i);
        else if (rc != DSDN_E_AGAIN)
            dsdn_fail(&jobs->failure, rc, "the release command %.250s", how.message);
        else if (clock_ticks() - jobs->release.started_ms > UINT64_C(1000) * body->start_s)
            dsdn_fail(&jobs->failure, DSDN_E_IO,
                      "the release command did not end within %u seconds; raise `start_seconds`",
                      body->start_s);
    }
}

static void step_worker(struct instance *i, struct job *job, struct dsdn_view line)
{
    struct dsdn_error how;
    if (!job->records && clock_ticks() >= job->due_ms) (void)job_start(i, job, line);
    if (job_step(i, job, &how) == DSDN_E_AGAIN) return;
    bool afresh = !job->backoff_ms || clock_ticks() - job->started_ms >= STABLE_MS;
    job->backoff_ms = afresh ? BACKOFF_MIN_MS : MIN(2 * job->backoff_ms, BACKOFF_MAX_MS);
    job->due_ms = clock_ticks() + job->backoff_ms;
    dsdn_fail(&i->jobs.failure, DSDN_E_IO, "the worker `%.*s` %.250s", SHOWN(line), how.message);
    hosted_log(i->service, DSDN_WARN, "%s", i->jobs.failure.message);
}

static uint64_t load_minute(const struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes;
    size_t len;
    hosted_path(h, "scheduled", path);
    if (dsdn_io_read_file(&dsdn_io_system, path, sizeof(uint64_t), &bytes, &len, NULL)) return 0;
    uint64_t minute = len == sizeof minute ? dsdn_load64(bytes) : 0;
    free(bytes);
    return minute;
}

static void store_minute(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    uint8_t bytes[sizeof h->scheduled_minute];
    struct dsdn_error error;
    dsdn_store64(bytes, h->scheduled_minute);
    hosted_path(h, "scheduled", path);
    if (dsdn_io_write_file(&dsdn_io_system, path, bytes, sizeof bytes, &error))
        hosted_log(h, DSDN_WARN, "%s", error.message);
}

/* A node that has handed over wrote its minute into the lease.  One that has failed may have gone on until it
 * fell silent, and one that has restarted finds it on its disk. */
static uint64_t inherited_minute(const struct hosted *h, uint64_t now)
{
    const struct service_lease *lease = &h->data.lease.spooled;
    uint64_t stored = load_minute(h), minute = MAX(lease->scheduled_minute, stored);
    bool has_restarted = stored && dsdn_equal32(lease->loss.node, h->node->key.public_key);
    if (!lease->loss.returned && !has_restarted) minute = MAX(minute, lease->loss.until_ms / MINUTE_MS);
    return minute ? minute : now;
}

/* The last minute is kept with the service, so that a deployment, a restart or a move only delays a command.
 */
static void mark_due(struct instance *i)
{
    struct hosted *h = i->service;
    uint64_t now = clock_time() / MINUTE_MS;
    if (h->scheduled_term != h->held_term) {
        h->scheduled_minute = MAX(h->scheduled_minute, inherited_minute(h, now));
        if (i->version->body->schedule.len) store_minute(h);
    }
    if (h->scheduled_minute > now + CATCH_UP_MINUTES) h->scheduled_minute = now;
    h->scheduled_term = h->held_term;
    if (now <= h->scheduled_minute) return;
    struct dsdn_view lines = i->version->body->schedule;
    for (struct job *job = i->jobs.scheduled; lines.len; job++) {
        struct service_schedule s;
        bool is_due = false;
        if (!service_schedule_parse(service_next_line(&lines), &s)) continue;
        for (uint64_t minute = MAX(h->scheduled_minute + 1, now - CATCH_UP_MINUTES); minute <= now; minute++)
            is_due |= service_schedule_is_due(&s, minute);
        if (is_due && job->records)
            hosted_log(h, DSDN_WARN, "skipping `%.*s`, because its last run has not ended", SHOWN(s.command));
        else if (is_due)
            job->due_ms = clock_ticks();
    }
    h->scheduled_minute = now;
    if (i->version->body->schedule.len) store_minute(h);
}

static void step_schedule(struct instance *i)
{
    struct dsdn_view lines = i->version->body->schedule;
    bool may_start = i->service->decision.role != SERVICE_CUT_OFF;
    size_t running = 0;
    if (may_start) mark_due(i);
    for (size_t n = 0; n < SERVICE_SCHEDULE_MAX; n++) running += i->jobs.scheduled[n].records != NULL;
    for (struct job *job = i->jobs.scheduled; lines.len; job++) {
        const struct dsdn_view line = service_next_line(&lines);
        struct service_schedule s;
        struct dsdn_error how;
        if ((!job->due_ms && !job->records) || !service_schedule_parse(line, &s)) continue;
        if (job->due_ms && may_start && running < SCHEDULED_AT_ONCE && job_start(i, job, s.command)) {
            hosted_log(i->service, DSDN_INFO, "running `%.*s`, as scheduled", SHOWN(s.command));
            job->due_ms = 0;
            running++;
        }
        int rc = job_step(i, job, &how);
        if (rc != DSDN_E_AGAIN)
            hosted_log(i->service, rc ? DSDN_WARN : DSDN_INFO, "`%.*s` %s", SHOWN(s.command), how.message);
    }
}

/* ---- all of them ---- */

static struct job *job_at(struct jobs *jobs, size_t n)
{
    if (n < SERVICE_WORKERS_MAX) return &jobs->workers[n];
    n -= SERVICE_WORKERS_MAX;
    return n < SERVICE_SCHEDULE_MAX ? &jobs->scheduled[n] : n == SERVICE_SCHEDULE_MAX ? &jobs->release : NULL;
}

static void step_stopping(struct instance *i)
{
    struct dsdn_error how;
    struct job *job;
    for (size_t n = 0; (job = job_at(&i->jobs, n)); n++) {
        if (job->records && !i->jobs.are_signalled)
            record_stream_add(job->records, DSDN_GUEST_RECORD_SIGNAL, &(uint32_t){SIGTERM}, sizeof(uint32_t));
        (void)job_step(i, job, &how); /* the status of a command that was stopped means nothing */
        if (clock_ticks() - i->phase_ms >= INSTANCE_TERMINATE_MS) job_close(job);
    }
    i->jobs.are_signalled = true;
}

void instance_jobs_step(struct instance *i)
{
    if (i->phase == INSTANCE_STOPPING) step_stopping(i);
    if (i->phase != INSTANCE_RUNNING) return;
    if (!i->jobs.has_started) step_release(i);
    if (!i->jobs.has_started) return;
    struct dsdn_view lines = i->version->body->workers;
    for (struct job *job = i->jobs.workers; lines.len; job++) step_worker(i, job, service_next_line(&lines));
    if (!i->on_trial) step_schedule(i);
}

bool instance_is_releasing(const struct instance *i)
{
    return i->jobs.release.records != NULL;
}

bool instance_has_jobs(struct instance *i)
{
    struct job *job;
    for (size_t n = 0; (job = job_at(&i->jobs, n)); n++)
        if (job->records) return true;
    return false;
}

const char *instance_worker_failure(const struct instance *i)
{
    for (const struct job *job = i->jobs.workers; job < i->jobs.workers + SERVICE_WORKERS_MAX; job++)
        if (job->backoff_ms && (!job->records || clock_ticks() - job->started_ms < INSTANCE_STEADY_MS))
            return i->jobs.failure.message;
    return "";
}

bool instance_has_working_workers(const struct instance *i)
{
    for (const struct job *job = i->jobs.workers; job < i->jobs.workers + SERVICE_WORKERS_MAX; job++)
        if (job->backoff_ms && (!job->records || clock_ticks() - job->started_ms < STABLE_MS)) return false;
    return i->version->body->workers.len > 0;
}

void instance_jobs_close(struct instance *i)
{
    struct job *job;
    for (size_t n = 0; (job = job_at(&i->jobs, n)); n++) job_close(job);
    i->jobs = (struct jobs){.has_started = false};
}
