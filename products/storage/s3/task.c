/* task.c: runs the steps of requests, and keeps those that wait. */
#include "products/storage/s3/task.h"

#include "net/clock.h"
#include "net/server/expendable.h"
#include "products/storage/buckets/tails.h"
#include "products/storage/buckets/versions.h"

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
    dsdn_text_free(&t->early);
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
    uint64_t ms = t->level == BUCKET_SPOOL || t->is_part ? o->wait_ms : o->wait_log_ms;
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

static enum bucket_level level_of(const struct task *t, enum task_write write)
{
    const enum s3_ack ack = t->tasks->options.ack;
    if (ack == S3_ACK_SPOOL) return BUCKET_SPOOL;
    if (ack == S3_ACK_NODES || (ack == S3_ACK_AUTO && write != TASK_CONDITIONAL)) return BUCKET_NODES;
    if (t->is_part) return BUCKET_SPOOL;
    return ack == S3_ACK_SEALED ? BUCKET_SEALED : BUCKET_LOG;
}

static enum confirm_scope scope_of(const struct task *t)
{
    if (t->is_part) return CONFIRM_PART;
    return t->write == TASK_UNCHANGED || t->rests_on_earlier ? CONFIRM_ALL : CONFIRM_ONE;
}

/* A large upload may take the nodes longer than any fixed time. */
static void watch_progress(struct task *t)
{
    struct space_status status;
    space_status(t->tasks->options.space, t->target, &status);
    const uint64_t work = status.packs.unstored_bytes > TAILS_WRITE_MAX ? status.upkeep_work + status.packs.stored_bytes : t->work;
    const bool has_progressed = t->work && work != t->work;
    t->work = work;
    if (has_progressed) task_progress(t);
    if (t->status)
        task_pad_early(t);
    else if (has_progressed && t->keeps_alive && clock_ticks() - t->settling_ms >= t->tasks->options.wait_ms / 2)
        t->keeps_alive(t);
}

static int settle(struct task *t)
{
    static const char *const names[] = {
        [BUCKET_SPOOL] = "spool", [BUCKET_NODES] = "nodes", [BUCKET_LOG] = "log", [BUCKET_SEALED] = "log"};
    enum bucket_level level = t->level;
    int rc = bucket_confirm(t->target, t->serial, scope_of(t), &level, &t->error);
    if (rc == DSDN_E_AGAIN && level >= BUCKET_LOG) watch_progress(t);
    if (rc && !(rc == DSDN_E_EXISTS && t->write == TASK_UNCHANGED)) return rc;
    if (!t->writes_more && !t->status) dsdn_answer_header(t->request, "x-dsdn-durability", names[level]);
    return task_then(t, t->then);
}

int task_settle(struct task *t, struct bucket *bucket, uint64_t serial, enum task_write write, task_step *then)
{
    t->written = write != TASK_UNCHANGED;
    t->target = bucket;
    t->settling_ms = clock_ticks();
    t->serial = serial;
    t->write = write;
    t->level = level_of(t, write);
    t->then = then;
    return task_then(t, settle);
}

/* A client that learns that its write has lost does not need it kept among the conflicts. */
static unsigned flags_of(const struct task *t, enum task_write write)
{
    if (t->is_part) return BUCKET_PART;
    return write == TASK_CONDITIONAL && level_of(t, write) >= BUCKET_LOG ? BUCKET_NO_RESCUE : 0;
}

int task_write(struct task *t, struct bucket *bucket, const struct bucket_change *changes, uint32_t cnt, task_step *then)
{
    uint64_t serial = space_serial(t->tasks->options.space);
    enum task_write write = cnt ? TASK_PLAIN : TASK_UNCHANGED;
    for (uint32_t i = 0; i < cnt; i++)
        if (changes[i].conditional) write = TASK_CONDITIONAL;
    int rc = cnt ? bucket_write(bucket, changes, cnt, flags_of(t, write), &serial, &t->error) : DSDN_OK;
    return rc ? rc : task_settle(t, bucket, serial, write, then);
}

int task_edit(struct task *t, struct bucket *bucket, struct version_edit *edits, uint32_t cnt, task_step *then)
{
    struct space *space = t->tasks->options.space;
    uint64_t before = space_serial(space);
    enum task_write write = TASK_PLAIN;
    for (uint32_t i = 0; i < cnt; i++)
        if (edits[i].change.conditional) write = TASK_CONDITIONAL;
    int rc = cnt ? versions_edit(bucket, edits, cnt, flags_of(t, write), NULL, &t->error) : DSDN_OK;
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
