/* task.c: `shard run DIR TASK`.  A result that ends before its task does is the saved progress, so it has the same
 * checksum and signature as a finished one. */
#include "products/audit/shard/shard.h"

#include "products/audit/plan/ignored.h"
#include "products/audit/parallel/schedule.h"
#include "products/audit/check/scan.h"
#include "log/key_file.h"
#include "log/reading_key.h"
#include "log/text/number.h"
#include "net/clock.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#define FLUSH_BYTES (1u << 20)
/* A short task would touch fresh memory for every header in the reader's default window, and never reuse it. */
enum { SHORT_TASK = 2048, SHORT_AHEAD = 128 };

struct worker {
    struct plan *plan;
    struct audit_options options;
    uint32_t number;
    const struct task *task;
    struct dsdn_sign_key *key; /* NULL: results are not signed */
    struct result result;
    uint64_t saved_ms;
    struct progress progress;
};

static bool save_due(struct worker *w)
{
    if (clock_ticks() - w->saved_ms < SHARD_SAVE_MS) return false;
    w->saved_ms = clock_ticks();
    return true;
}

static void start_over(struct worker *w)
{
    range_free(&w->result.range);
    w->result = (struct result){.task = w->number, .end = w->task->end, .range.done = {.first = w->task->first, .next = w->task->first}};
}

/* ---- by heights ---- */

struct heights_out {
    char path[SHARD_PATH];
    int fd;
    struct dsdn_buffer pending; /* the end of the range's bytes */
};

static int flush(struct worker *w, struct heights_out *out, bool durable, struct dsdn_error *error)
{
    int rc = dsdn_io_write_at(&dsdn_io_system, out->fd, out->pending.bytes, out->pending.len,
                              w->result.range.done.bytes - out->pending.len, out->path, error);
    if (!rc) out->pending.len = 0;
    return rc || !durable ? rc : dsdn_io_sync(&dsdn_io_system, out->fd, out->path, error);
}

/* Each header must name the one before it, so that the last hash commits to the whole range. */
static int add_height(struct range *range, const struct dsdn_da_height *h, const uint8_t parent[32],
                      struct dsdn_buffer *pending, struct dsdn_error *error)
{
    size_t start = pending->len;
    if (range->done.next == range->done.first)
        memcpy(range->first_root, parent, 32);
    else if (!dsdn_equal32(parent, range->last_root))
        return dsdn_fail(error, DSDN_E_CHAIN, "height %llu: the header does not link to the one before it",
                         (unsigned long long)h->height);
    int rc = height_encode(h, pending, error);
    if (rc) return rc;
    range_digest(range->digest, &(struct dsdn_record){.batch = pending->bytes + start, .len = pending->len - start});
    memcpy(range->last_root, h->hash, 32);
    range->done.bytes += pending->len - start;
    range->done.next++;
    return DSDN_OK;
}

static int read_heights(struct worker *w, struct celestia *node, struct heights_out *out, struct dsdn_error *error)
{
    struct range *range = &w->result.range;
    struct feed_reader source = {.options = &w->options, .timeout_ms = node->timeout_ms};
    /* The node's word is only where reading starts; trust comes from above, in the merge. */
    node->pin_height = range->done.next;
    node->any_age = true;
    if (w->task->end - range->done.next < SHORT_TASK) node->ahead = SHORT_AHEAD;
    int rc = celestia_header(node, node->pin_height, node->pin_hash, error);
    if (!rc) rc = celestia_reader(node, range->done.next, w->task->end - 1, false, NULL, &source.reader, error);
    while (!rc && range->done.next < w->task->end) {
        struct dsdn_da_height height;
        rc = options_stopped(&w->options) ? dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted")
                                          : feed_from_reader(&source, range->done.next, &height, error);
        if (!rc) rc = add_height(range, &height, dsdn_reader_parent(source.reader), &out->pending, error);
        if (!rc && out->pending.len >= FLUSH_BYTES) rc = flush(w, out, false, error);
        if (!rc && save_due(w) && !(rc = flush(w, out, true, error))) rc = result_write(w->plan, &w->result, w->key, error);
        progress_at(&w->progress, range->done.next - range->done.first, 0);
    }
    dsdn_reader_free(source.reader);
    return rc;
}

static int run_heights(struct worker *w, struct dsdn_error *error)
{
    struct heights_out out = {.fd = -1};
    struct celestia node;
    int rc = celestia_bind(&node, w->options.arguments.items[0], &w->options, error);
    if (!rc) rc = plan_check_genesis(w->plan, &node.genesis, error);
    if (!rc && w->options.reading_key) rc = dsdn_reading_key_check(&node.genesis, error); /* blobs are stored as they come */
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, task_path(w->plan, w->number, "heights", out.path), O_RDWR | O_CREAT, 0666, &out.fd, error);
    if (!rc) rc = dsdn_io_truncate(&dsdn_io_system, out.fd, w->result.range.done.bytes, out.path, error);
    if (!rc) {
        progress_start(&w->progress, &w->options, "reading", w->task->end - w->task->first);
        rc = read_heights(w, &node, &out, error);
        w->result.faulty = is_false_or_damaged(rc);
        int unwritten = flush(w, &out, true, rc ? NULL : error);
        if (unwritten) start_over(w);
        if (!rc) rc = unwritten;
    }
    if (out.fd >= 0) close(out.fd);
    dsdn_buffer_free(&out.pending);
    celestia_release(&node);
    return rc;
}

/* ---- by batches ---- */

static int run_signatures(struct worker *w, struct input *input, struct dsdn_error *error)
{
    struct range *range = &w->result.range;
    struct scan scan;
    int rc = scan_open(&scan, input, DSDN_CHECK_ALL, &w->options, error);
    if (!rc) rc = dsdn_source_seek(input->source, range->done.next, error);
    progress_start(&w->progress, &w->options, "verifying", w->task->end - w->task->first);
    while (!rc && range->done.next < w->task->end) {
        struct dsdn_record record;
        rc = scan_next(&scan, &record, error);
        if (rc) break;
        range_digest(range->digest, &record);
        audited_add_ids(&range->done, scan.prepared.event_id_sum);
        range->done.events += scan.prepared.op_cnt;
        range->done.bytes += record.len;
        range->done.next++;
        if (save_due(w)) rc = result_write(w->plan, &w->result, w->key, error);
        if (!rc && options_stopped(&w->options) && range->done.next < w->task->end) rc = dsdn_fail(error, DSDN_E_INTERRUPTED, "interrupted");
        progress_at(&w->progress, range->done.next - range->done.first, range->done.events);
    }
    scan_close(&scan);
    w->result.faulty = is_false_or_damaged(rc) || dsdn_error_exit(rc) == 6;
    return rc;
}

static int run_checkpoints(struct worker *w, struct input *input, struct dsdn_error *error)
{
    char state[SHARD_PATH];
    struct range *range = &w->result.range;
    bool last = w->number + 1 == w->plan->task_cnt, resumed = range->started;
    task_path(w->plan, w->number, "state", state);
    struct range_request request = {.checkpoint = resumed ? state : w->task->checkpoint, .first = range->done.next, .end = w->task->end,
                                    .save = last ? state : NULL, .save_interrupted = state};
    int rc = range_verify(input, &w->options, &request, range, error);
    if (rc == DSDN_E_NO_SPACE) return rc;
    if (rc && rc != DSDN_E_INTERRUPTED && resumed && range->done.next == request.first) { /* the saved state is unusable */
        start_over(w);
        return run_checkpoints(w, input, error);
    }
    if (rc == DSDN_E_INTERRUPTED && range->done.next == w->task->end) rc = DSDN_OK; /* the state was saved all the same */
    w->result.faulty = is_false_or_damaged(rc) || dsdn_error_exit(rc) == 6 || (rc == DSDN_E_NOT_FOUND && !range->started);
    if (!rc && last) rc = file_sha256(state, w->result.state, error);
    if (!rc && !last) unlink(state);
    if (rc && rc != DSDN_E_INTERRUPTED && !w->result.faulty) start_over(w);
    return rc;
}

static int run_batches(struct worker *w, struct dsdn_error *error)
{
    struct input input;
    int rc = input_open_copy(&input, w->options.arguments.items[0], &w->options, error);
    if (rc) return rc;
    rc = plan_check_genesis(w->plan, &input.genesis, error);
    if (!rc) rc = w->plan->mode == SHARD_CHECKPOINTS ? run_checkpoints(w, &input, error) : run_signatures(w, &input, error);
    input_close(&input);
    return rc;
}

/* ---- by days ---- */

static int run_schedule(struct worker *w, struct schedule *s, struct dsdn_error *error)
{
    struct range *range = &w->result.range;
    schedule_add_range(s, range);
    int rc = schedule_run(s, error);
    start_over(w);
    int unjoined = schedule_join(s, range, rc ? NULL : error);
    if (unjoined) start_over(w);
    if (!rc) rc = unjoined;
    if (!rc && range->done.next < w->task->end)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the range does not end at the checkpoint after batch %llu", (unsigned long long)w->task->end - 1);
    w->result.faulty = rc && rc != DSDN_E_INTERRUPTED; /* the merge verifies what is left */
    return rc;
}

static int run_days(struct worker *w, struct dsdn_error *error)
{
    struct division d;
    struct schedule s = {0};
    int rc = division_open(&d, w->options.arguments.items[0], &w->options, error);
    const size_t first = division_find(&d, w->task->first), last = division_find(&d, w->task->end);
    if (!rc) rc = plan_check_genesis(w->plan, &d.input.genesis, error);
    if (!rc && (first == d.points.cnt || last == d.points.cnt))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the folder does not list the checkpoints of this task; use another copy, or make a new plan");
    if (!rc) rc = schedule_begin(&s, &d, &w->options, first, last, error);
    if (!rc) rc = run_schedule(w, &s, error);
    division_tell(&d, w->options.err);
    schedule_end(&s);
    division_close(&d);
    return rc;
}

/* ---- the command ---- */

/* Whether an earlier run left something to build on.  A worker with a key builds only on what it signed itself. */
static bool load_earlier(struct worker *w)
{
    struct result *r = &w->result;
    struct dsdn_checkpoint_info info;
    struct heights heights = {0};
    if (w->options.force || result_read(w->plan, w->number, r, NULL) || r->faulty || !r->range.started) return false;
    if (result_is_outdated(w->plan, r)) return false;
    if (w->key && !dsdn_equal32(w->key->public_key, r->worker)) return false;
    if (w->task->checkpoint && (dsdn_checkpoint_info(&dsdn_io_system, w->task->checkpoint, &info, NULL) ||
                                !dsdn_equal32(info.roots.state, r->range.first_root)))
        return false;
    int rc = w->plan->mode == SHARD_HEIGHTS ? heights_add(&heights, w->plan, r, NULL) : result_check_state(w->plan, r, NULL);
    heights_release(&heights);
    return !rc;
}

static void note(const struct worker *w, const char *what, uint64_t first)
{
    if (w->options.quiet) return;
    fprintf(w->options.err, "task %u: %s %s %llu to %llu\n", w->number, what,
            w->plan->mode == SHARD_HEIGHTS ? "heights" : "batches", (unsigned long long)first, (unsigned long long)w->task->end - 1);
}

static int work(struct worker *w, struct dsdn_error *error)
{
    struct dsdn_error late = DSDN_ERROR_INIT;
    struct range *range = &w->result.range;
    if (!load_earlier(w)) start_over(w);
    if (range->done.next == w->task->end) return note(w, "already has a result for", range->done.first), DSDN_OK;
    if (range->started) note(w, "resuming with", range->done.next);
    w->saved_ms = clock_ticks();
    int rc = w->plan->mode == SHARD_HEIGHTS ? run_heights(w, error) : w->plan->mode == SHARD_DAYS ? run_days(w, error) : run_batches(w, error);
    progress_hide(&w->progress);
    if (rc == DSDN_E_NO_SPACE && w->plan->mode == SHARD_CHECKPOINTS) return rc; /* what an earlier run saved stays valid */
    int unwritten = result_write(w->plan, &w->result, w->key, &late);
    if (unwritten) return *error = late, unwritten;
    if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "task %u was interrupted; run it again to continue", w->number);
    if (!rc) note(w, "wrote the result for", range->done.first);
    if (w->result.faulty && !w->options.quiet)
        fprintf(w->options.err, "task %u: stopped at a problem; `shard merge` decides whether the log is at fault\n", w->number);
    return rc;
}

/* A second worker for the same task waits, and then finds the first one's result. */
static int lock(struct worker *w, int *fd, struct dsdn_error *error)
{
    char path[SHARD_PATH];
    int rc = dsdn_io_open(&dsdn_io_system, task_path(w->plan, w->number, "lock", path), O_RDWR | O_CREAT, 0666, fd, error);
    for (bool told = false; !rc && (rc = dsdn_io_lock(&dsdn_io_system, *fd, path, error)) == DSDN_E_LOCKED; told = true) {
        if (!told) note(w, "waiting for another worker that has", w->task->first);
        poll(NULL, 0, 100);
        rc = options_check_stop(&w->options, error);
    }
    return rc;
}

int shard_run(const struct audit_options *o, struct dsdn_error *error)
{
    struct worker w = {0};
    struct dsdn_sign_key key;
    uint64_t number = 0;
    int fd = -1, rc = plan_open(o, &w.plan, &w.options, error);
    if (!rc && (!text_number(o->arguments.items[2], &number) || number >= w.plan->task_cnt))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the plan has tasks 0 to %u, not \"%.40s\"", w.plan->task_cnt - 1, o->arguments.items[2]);
    if (!rc) rc = refuse_other_pins(o, PIN_SET(PIN_GENESIS), error);
    if (!rc) rc = require_genesis(o, w.plan->genesis, w.plan->dir, error); /* a finished task opens no source */
    if (!rc) rc = dsdn_sign_self_test(error);
    if (!rc && o->worker_key) rc = dsdn_key_file_load(o->worker_key, w.key = &key, error);
    if (!rc) {
        w.number = (uint32_t)number;
        w.task = &w.plan->tasks[number];
        rc = lock(&w, &fd, error);
    }
    if (!rc) rc = work(&w, error);
    if (fd >= 0) close(fd);
    dsdn_sign_wipe(&key);
    range_free(&w.result.range);
    plan_close(w.plan);
    return rc;
}
