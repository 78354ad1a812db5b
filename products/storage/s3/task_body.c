/* task_body.c: moves bytes from a request into a bucket, from a bucket into an answer, and between buckets.
 *
 * An upload has two buffers: `body` is filled on the loop while a worker filters, hashes and encrypts `working`. */
#include "products/storage/s3/task.h"

#include "log/array.h"

#include <stdlib.h>

enum { PIECE_MAX = 512 << 10, INLINE_MAX = 64 << 10 };

static int fail_memory(struct task *t)
{
    return dsdn_fail(&t->error, DSDN_E_NO_MEMORY, "out of memory for the body of a request");
}

static bool append(struct task_buffer *b, const uint8_t *bytes, size_t len, size_t max)
{
    enum { TAIL = 1 + TASK_FILTER_SLACK };
    if (!ARRAY_RESERVE_UP_TO(b->bytes, b->cap, b->len + len + TAIL, max + TAIL)) return false;
    if (len) memcpy(b->bytes + b->len, bytes, len);
    b->len += len;
    b->bytes[b->len] = 0;
    return true;
}

static int await_body(struct task *t)
{
    t->wants_body = true;
    if (t->held) dsdn_request_more(t->request);
    t->held = false;
    return TASK_PAUSED;
}

/* ---- into memory ---- */

static int collect(struct task *t)
{
    if (t->error.code) return t->error.code;
    if (!t->ended && !(t->peeking && t->body.len == t->body_max)) return await_body(t);
    if (t->body_max && !append(&t->body, NULL, 0, t->body_max)) return fail_memory(t);
    return task_then(t, t->then);
}

int task_collect(struct task *t, size_t max, task_step *then)
{
    t->error.code = DSDN_OK;
    t->body_max = max;
    t->then = then;
    return task_then(t, collect);
}

int task_peek(struct task *t, size_t len, task_step *then)
{
    t->peeking = true;
    return task_collect(t, len, then);
}

static size_t take_peeked(struct task *t, const uint8_t *bytes, size_t len)
{
    if (t->step != collect) return 0;
    if (len > t->body_max - t->body.len) len = t->body_max - t->body.len;
    if (!append(&t->body, bytes, len, t->body_max)) fail_memory(t);
    task_run(t);
    return len;
}

/* ---- out of a bucket ---- */

/* Leaves t->piece empty only at the end. */
static int next_piece(struct task *t)
{
    if (t->piece.len || !t->unread) return DSDN_OK;
    struct dsdn_view piece;
    int rc = bucket_download_read(t->download, &piece, &t->error);
    if (rc == DSDN_E_INCOMPLETE) rc = t->error.code = DSDN_E_IO; /* a pack is gone; for a write, the code would mean a low balance */
    if (rc) return rc;
    t->piece = piece;
    task_progress(t);
    return piece.len ? DSDN_OK : dsdn_fail(&t->error, DSDN_E_TRUNCATED, "the object is shorter than its entry says");
}

static void consume(struct task *t, size_t len)
{
    t->piece.bytes += len;
    t->piece.len -= len;
    t->unread -= len;
}

static int first_piece(struct task *t)
{
    int rc = next_piece(t);
    return rc ? rc : task_then(t, t->then);
}

int task_download(struct task *t, struct bucket *bucket, const struct bucket_entry *entry, uint64_t offset, uint64_t len, task_step *then)
{
    int rc = len ? bucket_download_new(bucket, entry, offset, len, &t->download, &t->error) : DSDN_OK;
    if (rc) return rc;
    t->unread = len;
    t->then = then;
    return task_then(t, first_piece);
}

static int resume_sending(struct task *t)
{
    int rc = next_piece(t);
    if (!rc) dsdn_request_more(t->request);
    return rc;
}

static int break_off(struct task *t)
{
    return t->error.code;
}

static ssize_t on_read(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct task *t = r->state;
    size_t len = 0;
    int rc = t->refused ? t->error.code : DSDN_OK;
    (void)at;
    while (!rc && len < cap && t->unread && !(rc = next_piece(t))) {
        size_t some = t->piece.len < cap - len ? t->piece.len : cap - len;
        memcpy(out + len, t->piece.bytes, some);
        consume(t, some);
        len += some;
    }
    t->tasks->stats.sent_bytes += len;
    t->refused = rc && rc != DSDN_E_AGAIN;
    if (len || !rc) return len ? (ssize_t)len : DSDN_STREAM_END;
    t->step = t->refused ? break_off : resume_sending;
    task_run(t);
    if (t->waiting) return DSDN_STREAM_WAIT;
    return t->piece.len ? on_read(r, at, out, cap) : DSDN_STREAM_BREAK;
}

int task_send(struct task *t, unsigned status)
{
    if (t->piece.len == t->unread) {
        t->tasks->stats.sent_bytes += t->unread;
        return task_answer(t, status, NULL, t->piece.bytes, t->piece.len);
    }
    t->status = status;
    dsdn_answer_stream(t->request, status, NULL, t->unread, on_read);
    return DSDN_OK;
}

/* ---- into a bucket ---- */

static struct task *task_of(struct work_item *job)
{
    return (struct task *)(void *)((char *)job - offsetof(struct task, job));
}

static void feed(struct work_item *job)
{
    struct task *t = task_of(job);
    size_t len = t->working.len;
    t->refused = t->filter && !t->filter(t, t->working.bytes, &len);
    if (!t->refused && len) bucket_upload_feed(t->upload, (struct dsdn_view){t->working.bytes, len});
}

static void on_fed(struct work_item *job)
{
    struct task *t = task_of(job);
    t->busy = false;
    task_run(t);
}

static void start_feed(struct task *t)
{
    struct task_buffer spare = t->working;
    t->working = t->body;
    t->body = spare;
    t->body.len = 0;
    t->fed = true;
    t->busy = t->tasks->options.jobs && t->working.len > INLINE_MAX;
    t->job = (struct work_item){.run = feed, .done = on_fed};
    if (t->busy)
        workers_add(t->tasks->options.jobs, WORK_USER, &t->job);
    else
        feed(&t->job);
}

static int fill_from_download(struct task *t)
{
    while (t->unread && t->body.len < PIECE_MAX) {
        int rc = next_piece(t);
        if (rc) return rc;
        size_t some = t->piece.len < PIECE_MAX - t->body.len ? t->piece.len : PIECE_MAX - t->body.len;
        if (!append(&t->body, t->piece.bytes, some, PIECE_MAX)) return fail_memory(t);
        consume(t, some);
    }
    t->ended = !t->unread;
    return DSDN_OK;
}

static int store(struct task *t)
{
    int rc;
    while (!t->busy) {
        if (t->refused) return TASK_REFUSED;
        if (t->fed && (rc = bucket_upload_drain(t->upload, &t->error))) return rc;
        if (t->fed) task_progress(t);
        t->fed = false;
        if (t->copying && (rc = fill_from_download(t))) return rc;
        if (t->body.len < PIECE_MAX && !t->ended) break;
        if (!t->body.len) {
            if ((rc = bucket_upload_finish(t->upload, &t->stored, &t->error))) return rc;
            free(t->body.bytes); /* the wait for the log may be long */
            free(t->working.bytes);
            t->body = t->working = (struct task_buffer){0};
            if (!t->copying) t->tasks->stats.received_bytes += t->stored.size;
            return task_then(t, t->then);
        }
        start_feed(t);
    }
    return t->copying || t->ended || t->body.len == PIECE_MAX ? TASK_PAUSED : await_body(t);
}

int task_receive(struct task *t, struct bucket *bucket, uint64_t expected, task_filter *filter, task_step *then)
{
    int rc = bucket_upload_new(bucket, expected, &t->upload, &t->error);
    if (rc) return rc;
    if (t->group) bucket_upload_group(t->upload, t->group);
    t->filter = filter;
    t->then = then;
    return task_then(t, store);
}

int task_copy(struct task *t, struct bucket *bucket, task_filter *filter, task_step *then)
{
    t->copying = true;
    return task_receive(t, bucket, t->unread, filter, then);
}

/* ---- the handlers of a route ---- */

size_t task_take(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len)
{
    struct task *t = r->state;
    size_t taken = 0;
    (void)self;
    if (!t->upload && t->peeking) {
        taken = take_peeked(t, bytes, len);
        t->held = t->step && !t->upload && taken < len;
        if (t->held) return taken;
    } else if (!t->upload && t->body_max) {
        if (len > t->body_max - t->body.len)
            dsdn_fail(&t->error, DSDN_E_TOO_LARGE, "the body of the request exceeds the limit of %zu bytes", (size_t)t->body_max);
        else if (!append(&t->body, bytes, len, t->body_max))
            fail_memory(t);
        if (t->error.code) task_run(t);
    }
    while (t->upload && t->wants_body && taken < len) {
        size_t some = len - taken < PIECE_MAX - t->body.len ? len - taken : PIECE_MAX - t->body.len;
        if (!some) {
            t->held = true;
            return taken;
        }
        if (!append(&t->body, bytes + taken, some, PIECE_MAX)) {
            t->wants_body = false;
            t->step = NULL;
            dsdn_request_cut(r);
        }
        taken += some;
        if (t->body.len == PIECE_MAX && !t->waiting) task_run(t);
    }
    return len;
}

void task_end_of_body(void *self, struct dsdn_request *r)
{
    struct task *t = r->state;
    (void)self;
    t->ended = true;
    if (!t->waiting) task_run(t);
}
