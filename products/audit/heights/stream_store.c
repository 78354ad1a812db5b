/* stream_store.c: the proofs that a daemon keeps in its data directory.  A proof that fails its checksum counts as missing. */
#include "products/audit/heights/proof_source.h"

#include "adapters/days/proof_files.h"

#include <stdlib.h>

enum { SPANS_MAX = 4096 };

struct store_stream {
    struct proof_stream base;
    struct proof_store *store;
    struct height_span spans[SPANS_MAX]; /* the newest first */
    uint32_t span_cnt;
    uint64_t first, next;
    uint64_t noted; /* the height of `note`, a step above all stored ones; 0: none */
    struct dsdn_buffer bytes, note;
};

/* The lowest span that ends at or above a height, or NULL. */
static const struct height_span *span_from(const struct store_stream *s, uint64_t height)
{
    for (uint32_t i = s->span_cnt; i--;)
        if (s->spans[i].last >= height) return &s->spans[i];
    return NULL;
}

static int store_next(struct proof_stream *stream, struct stored_proof *out, struct dsdn_error *error)
{
    struct store_stream *s = (struct store_stream *)stream;
    while (s->next <= stream->last) {
        uint64_t height = s->next++;
        s->bytes.len = 0;
        uint32_t len = s->store->ops->read(s->store, height, 0, UINT32_MAX, &s->bytes);
        if (len) {
            (void)s->store->ops->read_step(s->store, height, &s->bytes);
            *out = (struct stored_proof){height, {s->bytes.bytes, len}, {s->bytes.bytes + len, s->bytes.len - len}, NULL};
            if (height == s->noted) out->step = (struct dsdn_view){s->note.bytes, s->note.len};
            return DSDN_OK;
        }
        const struct height_span *span = span_from(s, s->next);
        if (span && span->first > s->next) s->next = span->first;
    }
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "no more proofs");
}

static int store_seek(struct proof_stream *stream, uint64_t height, struct dsdn_error *error)
{
    struct store_stream *s = (struct store_stream *)stream;
    (void)error;
    s->next = height > s->first ? height : s->first;
    return DSDN_OK;
}

static void store_close(struct proof_stream *stream)
{
    struct store_stream *s = (struct store_stream *)stream;
    proof_store_close(s->store);
    dsdn_buffer_free(&s->bytes);
    dsdn_buffer_free(&s->note);
    free(s);
}

static void choose_heights(struct store_stream *s, uint64_t start, uint64_t pin_height)
{
    const struct height_span *lowest = span_from(s, start), *newest = &s->spans[0];
    s->first = s->next = 1;
    if (!lowest) return;
    uint64_t step = start > lowest->first ? s->store->ops->find_step(s->store, start, lowest->first) : 0;
    s->first = s->next = step ? step : lowest->first;
    s->base.last = s->store->ops->find_step(s->store, newest->last, newest->first);
    if (s->noted <= s->base.last || s->noted < newest->first || s->noted > newest->last) s->noted = 0;
    if (s->noted) s->base.last = s->noted;
    if (!s->base.last) s->base.last = newest->last;
    if (pin_height > s->base.last && pin_height <= newest->last) s->base.last = pin_height;
}

int store_stream_open(const char *dir, uint64_t start, uint64_t pin_height, struct proof_stream **out, struct dsdn_error *error)
{
    static const struct proof_stream_ops ops = {.next = store_next, .seek = store_seek, .close = store_close};
    struct store_stream *s = calloc(1, sizeof *s);
    *out = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for reading proofs");
    s->base.ops = &ops;
    s->noted = proof_files_read_note(dir, &s->note);
    int rc = proof_files_open(&(struct proof_files_options){.dir = dir, .read_only = true}, &s->store, error);
    if (rc) {
        store_close(&s->base);
        return rc;
    }
    s->span_cnt = s->store->ops->spans(s->store, s->spans, SPANS_MAX);
    choose_heights(s, start, pin_height);
    *out = &s->base;
    return DSDN_OK;
}
