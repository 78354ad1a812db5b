/* task.c: runs the steps of requests, and keeps those that wait. */
#include "services/s3/task.h"

#include "net/clock.h"
#include "net/expendable.h"
#include "sinks/buckets/mirror.h"
#include "sinks/buckets/tier.h"
#include "sinks/buckets/versions.h"

#include <sodium.h>
#include <stdlib.h>

static void stop_waiting(struct task *t)
{
    if (!t->waiting) return;
    t->waiting = false;
    t->tasks->stats.waiting--;
    TAILQ_REMOVE(&t->tasks->waiting, t, link);
}

static void free_if_over(struct task *t)
{
    if (t->request || t->busy || t->running) return;
    stop_waiting(t);
    if (t->upload) bucket_upload_free(t->upload);
    if (t->download) bucket_download_free(t->download);
    free(t->body.bytes);
    free(t->working.bytes);
    if (t->share) --*t->share;
    t->tasks->stats.active--;
    t->protocol->free(t);
}

static void on_gone(struct dsdn_request *r)
{
    struct task *t = r->state;
    t->tasks->stats.answers[t->status / 100]++;
    t->request = NULL;
    free_if_over(t);
}

static void on_deadline(struct dsdn_request *r)
{
    struct task *t = r->gone == on_gone ? r->state : NULL;
    if (!t || !t->waiting) return;
    t->deadline_ms = 1; /* the loop's clock may be a little ahead */
    task_run(t);
}

/* False: the deadline has passed. */
static bool start_waiting(struct task *t)
{
    const struct s3_api_options *o = &t->tasks->options;
    uint64_t now = clock_ticks();
    if (t->deadline_ms && now >= t->deadline_ms) return false;
    t->waiting = true;
    t->tasks->stats.waiting++;
    TAILQ_INSERT_TAIL(&t->tasks->waiting, t, link);
    if (t->deadline_ms) return true;
    uint64_t ms = t->level == BUCKET_SPOOL ? o->wait_ms : o->wait_log_ms;
    t->deadline_ms = now + ms;
    dsdn_request_after(t->request, ms, on_deadline);
    if (o->wrote) o->wrote(o->self);
    return true;
}

static void fail(struct task *t, int code)
{
    const struct s3_api_options *o = &t->tasks->options;
    if (!t->status) {
        t->protocol->fail(t, code);
        return;
    }
    if (o->failed) o->failed(o->self, t->name, t->error.message);
    dsdn_request_cut(t->request);
}

void task_run(struct task *t)
{
    if (t->running) return;
    stop_waiting(t);
    t->running = true;
    int rc = TASK_NEXT;
    while (rc == TASK_NEXT && t->request && t->step) rc = t->step(t);
    bool goes_on = !t->request || rc == TASK_PAUSED || rc == TASK_NEXT || (rc == DSDN_E_AGAIN && start_waiting(t));
    if (!goes_on) {
        t->step = NULL;
        t->wants_body = false;
        if (rc) fail(t, rc);
    }
    t->running = false;
    free_if_over(t);
}

bool task_begin(struct task *t, struct tasks *tasks, const struct task_protocol *protocol, struct dsdn_request *r, task_step *first)
{
    t->tasks = tasks;
    t->protocol = protocol;
    t->request = r;
    t->step = first;
    r->state = t;
    r->gone = on_gone;
    dsdn_request_expendable(r, true);
    tasks->stats.active++;
    task_run(t);
    if (r->gone != on_gone) return true;
    t->held = !t->wants_body && !t->status;
    return !t->held;
}

void tasks_wake(struct tasks *tasks)
{
    for (uint32_t cnt = tasks->stats.waiting; cnt && !TAILQ_EMPTY(&tasks->waiting); cnt--) {
        struct task *t = TAILQ_FIRST(&tasks->waiting);
        stop_waiting(t);
        task_run(t);
    }
}

/* Temporary credentials have their subject's name, so new ones bring no new share. */
bool task_admit(struct task *t, const struct s3_key *key, const char *presigned)
{
    uint8_t hash[crypto_shorthash_BYTES];
    bool limited = !key->scope.write || *key->scope.prefix || strcmp(key->scope.buckets, "*") != 0;
    const char *name = limited ? key->name : presigned;
    if (name) {
        crypto_shorthash(hash, (const uint8_t *)name, strlen(name), t->tasks->hash_key);
        uint16_t *share = &t->tasks->shares[dsdn_load64(hash) % TASK_SHARES];
        if (*share == TASK_SHARE) return false;
        ++*share;
        t->share = share;
    }
    dsdn_request_expendable(t->request, false);
    return true;
}

void task_progress(struct task *t)
{
    t->deadline_ms = 0;
}

int task_then(struct task *t, task_step *then)
{
    task_progress(t);
    t->step = then;
    return TASK_NEXT;
}

struct dsdn_request *task_detach(struct task *t)
{
    struct dsdn_request *r = t->request;
    r->state = NULL;
    r->gone = NULL;
    t->request = NULL;
    return r;
}

/* ---- writes ---- */

static enum bucket_level level_of(const struct task *t, const struct bucket *bucket, enum task_write write)
{
    const struct s3_api_options *o = &t->tasks->options;
    enum bucket_level local = o->mirrored ? BUCKET_MIRROR : BUCKET_SPOOL;
    if (t->is_part) return local;
    if (o->ack == S3_ACK_SEALED) return BUCKET_SEALED;
    if (bucket && bucket_tier_needs_log(bucket)) return BUCKET_LOG;
    return o->ack == S3_ACK_LOG || (o->ack == S3_ACK_AUTO && write == TASK_CONDITIONAL) ? BUCKET_LOG : local;
}

/* A part waits for a working mirror, so that the upload does not outrun it, but never for the log. */
static enum bucket_level level_now(const struct task *t)
{
    if (t->level != BUCKET_MIRROR) return t->level;
    enum bucket_level level = mirror_level(t->tasks->options.space, t->serial);
    return level == BUCKET_LOG && t->is_part ? BUCKET_SPOOL : level;
}

static int settle(struct task *t)
{
    static const char *const names[] = {
        [BUCKET_SPOOL] = "spool", [BUCKET_MIRROR] = "mirror", [BUCKET_LOG] = "log", [BUCKET_SEALED] = "log"};
    enum bucket_level level = level_now(t);
    int rc = space_reached(t->tasks->options.space, t->target, t->serial, level, &t->error);
    if (rc && !(rc == DSDN_E_EXISTS && t->write == TASK_UNCHANGED)) return rc;
    if (!t->writes_more) dsdn_answer_header(t->request, "x-dsdn-durability", names[level]);
    return task_then(t, t->then);
}

int task_settle(struct task *t, struct bucket *bucket, uint64_t serial, enum task_write write, task_step *then)
{
    t->written = write != TASK_UNCHANGED;
    t->target = bucket;
    t->serial = serial;
    t->write = write;
    t->level = level_of(t, bucket, write);
    t->then = then;
    return task_then(t, settle);
}

/* A client that learns that its write has lost does not need it kept among the conflicts. */
static unsigned flags_of(const struct task *t, const struct bucket *bucket, enum task_write write)
{
    return write == TASK_CONDITIONAL && level_of(t, bucket, write) >= BUCKET_LOG ? BUCKET_NO_RESCUE : 0;
}

int task_write(struct task *t, struct bucket *bucket, const struct bucket_change *changes, uint32_t cnt, task_step *then)
{
    uint64_t serial = space_serial(t->tasks->options.space);
    enum task_write write = cnt ? TASK_PLAIN : TASK_UNCHANGED;
    for (uint32_t i = 0; i < cnt; i++)
        if (changes[i].conditional) write = TASK_CONDITIONAL;
    int rc = cnt ? bucket_write(bucket, changes, cnt, flags_of(t, bucket, write), &serial, &t->error) : DSDN_OK;
    return rc ? rc : task_settle(t, bucket, serial, write, then);
}

int task_edit(struct task *t, struct bucket *bucket, struct version_edit *edits, uint32_t cnt, task_step *then)
{
    struct space *space = t->tasks->options.space;
    uint64_t before = space_serial(space);
    enum task_write write = TASK_PLAIN;
    for (uint32_t i = 0; i < cnt; i++)
        if (edits[i].change.conditional) write = TASK_CONDITIONAL;
    int rc = cnt ? versions_edit(bucket, edits, cnt, flags_of(t, bucket, write), NULL, &t->error) : DSDN_OK;
    return rc ? rc : task_settle(t, bucket, space_serial(space), space_serial(space) == before ? TASK_UNCHANGED : write, then);
}

/* ---- answers ---- */

int task_answer(struct task *t, unsigned status, const char *type, const void *bytes, size_t len)
{
    t->status = status;
    dsdn_answer(t->request, status, type, len ? bytes : "", len);
    return DSDN_OK;
}

static ssize_t read_nothing(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    (void)r, (void)at, (void)out, (void)cap;
    return DSDN_STREAM_BREAK;
}

int task_answer_head(struct task *t, unsigned status, uint64_t len)
{
    if (!len && status != 304) return task_answer(t, status, NULL, NULL, 0);
    t->status = status;
    if (status == 304)
        dsdn_answer_not_modified(t->request, len);
    else
        dsdn_answer_stream(t->request, status, NULL, len, read_nothing);
    return DSDN_OK;
}
