#include "products/audit/heights/windows.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    /* A window is full at WINDOW_BYTES plus HEIGHT_BYTES for each height.  So large proofs stay in the processor's cache, and many
     * small ones share a commit. */
    WINDOW_BYTES = 512 << 10,
    HEIGHT_BYTES = 1536,
    KEPT_BYTES = 6 << 20, /* a larger buffer is not used again */
    AHEAD_BYTES = 32 << 20,
};

/* Windows are read by serial tasks, each of which adds the task that checks its window.  So those that are filled come first in the queue. */
struct windows {
    struct proof_stream *stream;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    struct dsdn_workers *workers;
    uint64_t blobs_from;
    struct window *queue, *unused;
    uint32_t depth;
    bool paused; /* no read task is waiting or running */
    atomic_size_t ahead_bytes;

    /* For the read tasks, and for the caller during a pause. */
    uint64_t next;  /* the height that should come */
    bool has_read;  /* height next - 1, since the last restart */
    bool moved;     /* the stream stands elsewhere */
    bool ended;     /* nothing more is wanted from the stream */
    bool throttled; /* a task has left its window empty */
    bool pending;   /* `proof` has been read, and belongs into the next window */
    struct stored_proof proof;
};

/* ---- the tasks ---- */

/* After a pause the last proof is read again, because a seek to the next height would skip a proof that is out of order. */
static int read_proof(struct windows *w, struct dsdn_error *error)
{
    const struct proof_stream_ops *ops = w->stream->ops;
    if (w->pending) return DSDN_OK;
    int rc = w->moved ? ops->seek(w->stream, w->next - w->has_read, error) : DSDN_OK;
    if (!rc) rc = ops->next(w->stream, &w->proof, error);
    if (!rc && w->moved && w->has_read && w->proof.height == w->next - 1) rc = ops->next(w->stream, &w->proof, error);
    w->moved = false;
    w->pending = !rc;
    return rc;
}

static bool fits(const struct window *window, const struct stored_proof *p)
{
    return p->height == window->first + window->cnt && (p->file ? strncmp(window->file, p->file, sizeof window->file - 1) == 0 : !*window->file);
}

/* Copies the bytes, whose address is not final yet. */
static int add_proof(struct windows *w, struct window *window, struct dsdn_error *error)
{
    const struct stored_proof *p = &w->proof;
    int rc = dsdn_buffer_add(&window->bytes, p->proof.bytes, p->proof.len, error);
    if (!rc && p->step.len) rc = dsdn_buffer_add(&window->bytes, p->step.bytes, p->step.len, error);
    if (rc) return rc;
    if (!window->cnt) {
        window->first = p->height;
        (void)snprintf(window->file, sizeof window->file, "%s", p->file ? p->file : "");
    }
    window->checks[window->cnt++] =
        (struct dsdn_proof_check){.proof.len = p->proof.len, .step.len = p->step.len, .wants_blobs = p->height >= window->blobs_from};
    /* The memory for the next proof arrives while that is decompressed. */
    for (size_t at = window->bytes.len; at < window->bytes.cap && at < window->bytes.len + HEIGHT_BYTES; at += 64)
        __builtin_prefetch(window->bytes.bytes + at, 1);
    for (size_t at = 0; window->cnt < WINDOW_HEIGHTS && at < sizeof *window->checks; at += 64)
        __builtin_prefetch((const uint8_t *)&window->checks[window->cnt] + at, 1);
    w->ended = w->has_read && p->height != w->next;
    w->next = p->height + 1;
    w->has_read = true;
    w->pending = false;
    return DSDN_OK;
}

static void fill(struct windows *w, struct window *window)
{
    int rc = w->ended ? dsdn_fail(&window->end, DSDN_E_NOT_FOUND, "no more proofs") : DSDN_OK;
    while (!rc && !w->ended && window->cnt < WINDOW_HEIGHTS && window->bytes.len < WINDOW_BYTES + (size_t)window->cnt * HEIGHT_BYTES) {
        rc = read_proof(w, &window->end);
        if (!rc && window->cnt && !fits(window, &w->proof)) break;
        if (!rc) rc = add_proof(w, window, &window->end);
        if (w->next % WINDOW_HEIGHTS == 0) break;
    }
    window->end.code = rc;
    w->ended = w->ended || rc;
    const uint8_t *at = window->bytes.bytes;
    for (struct dsdn_proof_check *c = window->checks; at && c < window->checks + window->cnt; c++) {
        c->proof.bytes = at;
        c->step.bytes = at + c->proof.len;
        at += c->proof.len + c->step.len;
    }
}

static void read_window(struct dsdn_task *task, struct dsdn_key_cache *keys)
{
    struct window *window = (void *)((char *)task - offsetof(struct window, read));
    struct windows *w = window->of;
    (void)keys;
    w->throttled = w->throttled || atomic_load(&w->ahead_bytes) > AHEAD_BYTES;
    if (w->throttled) return;
    fill(w, window);
    window->filled = true;
    atomic_fetch_add(&w->ahead_bytes, window->bytes.len);
    dsdn_workers_add(w->workers, &window->check);
}

static void check_window(struct dsdn_task *task, struct dsdn_key_cache *keys)
{
    struct window *window = (void *)((char *)task - offsetof(struct window, check));
    dsdn_celestia_proofs_check(window->checks, window->cnt, window->of->ns, keys);
}

/* ---- the caller's side ---- */

/* The newest first, so that none is read after an older one was skipped. */
static void stop_reading(struct windows *w)
{
    struct window *all[2 * DSDN_WORKERS_MAX];
    size_t cnt = 0;
    if (w->paused) return;
    for (struct window *window = w->queue; window; window = window->next) all[cnt++] = window;
    while (cnt) dsdn_workers_cancel(w->workers, &all[--cnt]->read);
    w->paused = true;
    w->throttled = false;
}

static struct window *new_window(struct windows *w)
{
    struct window *window = w->unused ? w->unused : calloc(1, sizeof *window);
    if (!window) return NULL;
    w->unused = window->next;
    window->next = NULL;
    window->cnt = 0;
    window->bytes.len = 0;
    window->of = w;
    window->read = (struct dsdn_task){.run = read_window, .serial = true};
    window->check = (struct dsdn_task){.run = check_window};
    window->filled = false;
    return window;
}

static void read_ahead(struct windows *w)
{
    struct window **at = &w->queue;
    for (uint32_t i = 0; i < w->depth; i++, at = &(*at)->next) {
        bool is_new = !*at;
        if (is_new && !(*at = new_window(w))) break;
        if (!is_new && (!w->paused || (*at)->filled)) continue;
        (*at)->blobs_from = w->blobs_from;
        dsdn_workers_add(w->workers, &(*at)->read);
    }
    w->paused = false;
}

static struct window *take_first(struct windows *w)
{
    struct window *window = w->queue;
    w->queue = window->next;
    window->next = NULL;
    atomic_fetch_sub(&w->ahead_bytes, window->bytes.len);
    return window;
}

struct window *windows_next(struct windows *w)
{
    for (read_ahead(w); w->queue; read_ahead(w)) {
        dsdn_workers_wait(w->workers, &w->queue->read);
        if (w->queue->filled) {
            dsdn_workers_wait(w->workers, &w->queue->check);
            return take_first(w);
        }
        stop_reading(w);
    }
    return NULL;
}

void windows_release(struct windows *w, struct window *window)
{
    for (uint32_t i = 0; i < window->cnt; i++) dsdn_proof_check_free(&window->checks[i]);
    if (window->bytes.cap > KEPT_BYTES) dsdn_buffer_free(&window->bytes);
    window->next = w->unused;
    w->unused = window;
}

void windows_want_blobs(struct windows *w, uint64_t height)
{
    w->blobs_from = height;
}

void windows_pause(struct windows *w)
{
    stop_reading(w);
    w->moved = true;
    w->pending = false;
}

void windows_restart(struct windows *w, uint64_t height)
{
    windows_pause(w);
    while (w->queue) {
        dsdn_workers_cancel(w->workers, &w->queue->check);
        windows_release(w, take_first(w));
    }
    w->next = height;
    w->has_read = w->ended = false;
}

int windows_new(struct proof_stream *stream, const uint8_t ns[DSDN_NAMESPACE_LEN], uint32_t jobs, struct windows **out,
                struct dsdn_error *error)
{
    struct windows *w = *out = calloc(1, sizeof *w);
    if (w) w->workers = dsdn_workers_new(jobs);
    if (!w || !w->workers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for reading proofs");
    w->stream = stream;
    memcpy(w->ns, ns, sizeof w->ns);
    jobs = dsdn_workers_jobs(w->workers);
    w->depth = jobs > 1 ? 2 * jobs : 1;
    return DSDN_OK;
}

void windows_free(struct windows *w)
{
    if (!w) return;
    windows_restart(w, 0);
    dsdn_workers_free(w->workers);
    for (struct window *window; (window = w->unused); free(window)) {
        w->unused = window->next;
        dsdn_buffer_free(&window->bytes);
    }
    free(w);
}
