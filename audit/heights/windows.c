#include "audit/heights/windows.h"

#include <stdio.h>
#include <stdlib.h>

enum { WINDOW_BYTES = 512 << 10, KEPT_BYTES = 4 * WINDOW_BYTES, KEYS = 512 };

struct windows {
    struct proof_stream *stream;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint64_t blobs_from;
    struct window *unused;
    struct dsdn_key_cache *keys;
    /* the position in the stream */
    uint64_t next; /* the height that should come; 0: any */
    bool moved;    /* the stream stands elsewhere */
    bool pending;  /* `proof` has been read, and belongs into the next window */
    struct stored_proof proof;
};

/* ---- reading ---- */

static int read_proof(struct windows *w, struct dsdn_error *error)
{
    if (w->pending) return DSDN_OK;
    int rc = w->moved ? w->stream->ops->seek(w->stream, w->next, error) : DSDN_OK;
    w->moved = false;
    if (!rc) rc = w->stream->ops->next(w->stream, &w->proof, error);
    w->pending = !rc;
    return rc;
}

static bool fits(const struct window *window, const struct stored_proof *p)
{
    return p->height == window->first + window->cnt && strncmp(window->file, p->file ? p->file : "", sizeof window->file - 1) == 0;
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
        (struct dsdn_proof_check){.proof.len = p->proof.len, .step.len = p->step.len, .wants_blobs = p->height >= w->blobs_from};
    w->next = p->height + 1;
    w->pending = false;
    return DSDN_OK;
}

static void fill(struct windows *w, struct window *window)
{
    int rc = DSDN_OK;
    window->cnt = 0;
    window->bytes.len = 0;
    while (!rc && window->cnt < WINDOW_HEIGHTS && window->bytes.len < WINDOW_BYTES) {
        rc = read_proof(w, &window->end);
        if (!rc && window->cnt && !fits(window, &w->proof)) break;
        if (!rc) rc = add_proof(w, window, &window->end);
    }
    window->end.code = rc;
    const uint8_t *at = window->bytes.bytes;
    for (struct dsdn_proof_check *c = window->checks; at && c < window->checks + window->cnt; c++) {
        c->proof.bytes = at;
        c->step.bytes = at + c->proof.len;
        at += c->proof.len + c->step.len;
    }
}

/* ---- the caller's side ---- */

int windows_new(struct proof_stream *stream, const uint8_t ns[DSDN_NAMESPACE_LEN], uint32_t jobs, struct windows **out,
                struct dsdn_error *error)
{
    struct windows *w = *out = calloc(1, sizeof *w);
    (void)jobs;
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for reading proofs");
    w->stream = stream;
    memcpy(w->ns, ns, sizeof w->ns);
    w->keys = dsdn_key_cache_new(KEYS);
    return DSDN_OK;
}

void windows_free(struct windows *w)
{
    if (!w) return;
    for (struct window *window; (window = w->unused); free(window)) {
        w->unused = window->next;
        dsdn_buffer_free(&window->bytes);
    }
    dsdn_key_cache_free(w->keys);
    free(w);
}

void windows_want_blobs(struct windows *w, uint64_t height)
{
    w->blobs_from = height;
}

struct window *windows_next(struct windows *w)
{
    struct window *window = w->unused ? w->unused : calloc(1, sizeof *window);
    if (!window) return NULL;
    w->unused = window->next;
    window->next = NULL;
    fill(w, window);
    dsdn_celestia_proofs_check(window->checks, window->cnt, w->ns, w->keys);
    return window;
}

void windows_release(struct windows *w, struct window *window)
{
    for (uint32_t i = 0; i < window->cnt; i++) dsdn_proof_check_free(&window->checks[i]);
    if (window->bytes.cap > KEPT_BYTES) dsdn_buffer_free(&window->bytes);
    window->next = w->unused;
    w->unused = window;
}

void windows_pause(struct windows *w)
{
    w->moved = true;
    w->pending = false;
}

void windows_restart(struct windows *w, uint64_t height)
{
    windows_pause(w);
    w->next = height;
}
