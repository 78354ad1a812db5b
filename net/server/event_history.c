#include "net/server/event_history.h"

#include "log/source.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_MASK ((UINT64_C(1) << 48) - 1)
#define TRAILER "\nid: %s\n\n" /* begins with the end of the line before it, which no data can imitate */
enum { TRAILER_ID = 5, TRAILER_LEN = TRAILER_ID + EVENT_ID_LEN + 2, TORN_MAX = 64 << 10, PATH_CAP = 4096 };

static const char started[] = ":start\n", stopped[] = "\n:stop\n", crashed[] = "event: gap\ndata: {\"reason\":\"CRASH\"}\n";

/* A file with the positions from `begin` up to `end`. */
struct segment {
    int fd; /* -1: none */
    uint64_t begin, end;
    char path[PATH_CAP];
};

struct event_history {
    const struct dsdn_io *io;
    uint64_t segment_bytes, run;
    struct segment old, current; /* old.end is current.begin */
    char last_id[EVENT_ID_LEN + 1];
    bool gathers;
    struct dsdn_buffer gathered; /* follows current.end */
};

static void segment_close(const struct event_history *h, struct segment *s)
{
    if (s->fd >= 0) (void)h->io->close(h->io->self, s->fd);
    s->fd = -1;
}

static void segment_remove(const struct event_history *h, struct segment *s, uint64_t position)
{
    segment_close(h, s);
    (void)h->io->unlink(h->io->self, s->path);
    s->begin = s->end = position;
}

static void forget_all(struct event_history *h)
{
    segment_remove(h, &h->old, h->current.end);
    segment_remove(h, &h->current, h->current.end);
}

/* ---- reading ---- */

static bool parse_id(const char *id, uint64_t *position)
{
    static const char hex[] = "0123456789abcdef";
    if (strspn(id, hex) != 12 || id[12] != '-' || strspn(id + 13, hex) != 12) return false;
    *position = strtoull(id + 13, NULL, 16);
    return true;
}

size_t event_history_read(const struct event_history *h, uint64_t position, char *out, size_t cap)
{
    const struct segment *s = position < h->current.begin ? &h->old : &h->current;
    if (position < s->begin || position >= s->end) return 0;
    size_t len = s->end - position < cap ? (size_t)(s->end - position) : cap;
    return dsdn_io_read_at(h->io, s->fd, out, len, position - s->begin, s->path, NULL) ? 0 : len;
}

/* `text` must lie within one event. */
static bool precedes(const struct event_history *h, const char *text, size_t len, uint64_t position)
{
    char found[TRAILER_LEN];
    return position >= len && event_history_read(h, position - len, found, len) == len && memcmp(found, text, len) == 0;
}

bool event_history_find(const struct event_history *h, const char *id, uint64_t *position)
{
    char trailer[TRAILER_LEN + 1];
    if (strlen(id) != EVENT_ID_LEN || !parse_id(id, position)) return false;
    (void)snprintf(trailer, sizeof trailer, TRAILER, id);
    return strcmp(id, h->last_id) == 0 || precedes(h, trailer, TRAILER_LEN, *position);
}

uint64_t event_history_end(const struct event_history *h)
{
    return h->current.end;
}

const char *event_history_last_id(const struct event_history *h)
{
    return h->last_id;
}

/* ---- writing ---- */

static bool rotate(struct event_history *h)
{
    if (h->io->rename(h->io->self, h->current.path, h->old.path)) return false;
    segment_close(h, &h->old);
    h->old.fd = h->current.fd;
    h->old.begin = h->current.begin;
    h->old.end = h->current.begin = h->current.end;
    h->current.fd = -1;
    return true;
}

static bool store(struct event_history *h, const char *bytes, size_t len)
{
    struct segment *s = &h->current;
    if (s->end - s->begin >= h->segment_bytes && !rotate(h)) return false;
    if (s->fd < 0 && dsdn_io_open(h->io, s->path, O_RDWR | O_CREAT | O_TRUNC, 0600, &s->fd, NULL)) return false;
    return !dsdn_io_write_at(h->io, s->fd, bytes, len, s->end - s->begin, s->path, NULL);
}

void event_history_gather(struct event_history *h)
{
    h->gathers = true;
}

void event_history_flush(struct event_history *h)
{
    bool kept = !h->gathered.len || store(h, (const char *)h->gathered.bytes, h->gathered.len);
    h->current.end += h->gathered.len;
    h->gathered.len = 0;
    h->gathers = false;
    if (!kept) forget_all(h);
}

void event_history_append(struct event_history *h, struct dsdn_text *text, size_t from)
{
    uint64_t end = h->current.end + h->gathered.len + (text->len - from) + TRAILER_LEN - 1;
    (void)snprintf(h->last_id, sizeof h->last_id, "%012" PRIx64 "-%012" PRIx64, h->run & ID_MASK, end & ID_MASK);
    dsdn_text_format(text, "id: %s\n\n", h->last_id);
    if (h->gathers && !text->failed && !dsdn_buffer_add(&h->gathered, (const uint8_t *)text->bytes + from, text->len - from, NULL))
        return;
    event_history_flush(h);
    bool kept = !text->failed && store(h, text->bytes + from, text->len - from);
    h->current.end = end;
    if (!kept) forget_all(h);
}

static void append_mark(struct event_history *h, const char *lines)
{
    struct dsdn_text text;
    dsdn_text_init(&text, 256, 0);
    dsdn_text_put(&text, lines, strlen(lines));
    event_history_append(h, &text, 0);
    dsdn_text_free(&text);
}

static void sync_segment(struct event_history *h, const struct segment *s)
{
    if (s->fd >= 0 && dsdn_io_sync(h->io, s->fd, s->path, NULL)) forget_all(h);
}

/* ---- opening and closing ---- */

/* Finds the last whole event, whose ID gives the positions of the file, and cuts off what follows it. */
static bool segment_recover(const struct event_history *h, struct segment *s)
{
    char tail[TORN_MAX + 1];
    uint64_t size;
    if (dsdn_io_open(h->io, s->path, O_RDWR, 0, &s->fd, NULL) || dsdn_io_size(h->io, s->fd, &size, s->path, NULL)) return false;
    size_t len = size < TORN_MAX ? (size_t)size : TORN_MAX;
    if (dsdn_io_read_at(h->io, s->fd, tail, len, size - len, s->path, NULL)) return false;
    tail[len] = 0;
    for (; len >= TRAILER_LEN; len--, size--) {
        const char *trailer = tail + len - TRAILER_LEN;
        if (memcmp(trailer, TRAILER, TRAILER_ID) != 0 || memcmp(tail + len - 2, "\n\n", 2) != 0) continue;
        if (!parse_id(trailer + TRAILER_ID, &s->end) || s->end < size) return false;
        s->begin = s->end - size;
        return !dsdn_io_truncate(h->io, s->fd, size, s->path, NULL);
    }
    return false;
}

struct event_history *event_history_open(const struct dsdn_io *io, const char *path, uint64_t segment_bytes, uint64_t run)
{
    struct event_history *h = calloc(1, sizeof *h);
    if (!h) return NULL;
    h->io = io;
    h->segment_bytes = segment_bytes;
    h->run = run;
    (void)snprintf(h->current.path, PATH_CAP, "%s", path);
    (void)snprintf(h->old.path, PATH_CAP, "%s.old", path);
    bool has_old = segment_recover(h, &h->old), has_current = segment_recover(h, &h->current);
    if (!has_current) segment_remove(h, &h->current, has_old ? h->old.end : 0);
    if (!has_old || h->old.end != h->current.begin) segment_remove(h, &h->old, h->current.begin);
    bool closed = has_current && precedes(h, stopped, sizeof stopped - 1, h->current.end - (TRAILER_LEN - 1));
    append_mark(h, closed || !h->current.end ? started : crashed);
    sync_segment(h, &h->current); /* or a power cut could leave the previous stop at the end */
    return h;
}

void event_history_close(struct event_history *h)
{
    if (!h) return;
    sync_segment(h, &h->old);
    sync_segment(h, &h->current);
    append_mark(h, stopped); /* if it is lost, the next start only reports a gap that is none */
    segment_close(h, &h->old);
    segment_close(h, &h->current);
    dsdn_buffer_free(&h->gathered);
    free(h);
}
