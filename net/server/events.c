#include "net/server/events.h"

#include "net/clock.h"
#include "net/server/event_history.h"
#include "net/rate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BEHIND_DEFAULT = 256 << 10, SILENT_MS = 15000, TRIM_MIN = 64 << 10, RESUMED_PIECE = 32 << 10 };

static const struct rate_limit resumed_rate = {32 << 20, 1000, 1 << 20};

struct listener {
    struct dsdn_feed *feed;
    struct listener *next, *previous;
    struct dsdn_request *request;
    bool replaying;    /* it reads the history, until it reaches the end */
    uint64_t position; /* of its next byte in the history, while it does */
    size_t at;         /* otherwise, of its next byte in feed->text */
    char own[128];     /* text for this listener alone, which is sent before anything else */
    uint64_t backlog;  /* bytes from before it joined that it has yet to read */
    struct rate pace;  /* of those */
    bool cut;
};

static ssize_t read_own(struct listener *l, char *out, size_t cap)
{
    size_t all = strlen(l->own), len = all < cap ? all : cap;
    memcpy(out, l->own, len);
    memmove(l->own, l->own + len, all - len + 1);
    return (ssize_t)len;
}

static void on_silence(struct dsdn_request *r);

static ssize_t read_history(struct listener *l, char *out, size_t cap)
{
    struct dsdn_feed *feed = l->feed;
    uint64_t now_ms = clock_ticks(), wait_ms = l->backlog ? rate_wait_ms(&l->pace, resumed_rate, 0, now_ms) : 0;
    if (wait_ms) {
        dsdn_request_after(l->request, wait_ms, on_silence);
        return DSDN_STREAM_WAIT;
    }
    size_t len = event_history_read(feed->history, l->position, out, l->backlog && cap > RESUMED_PIECE ? RESUMED_PIECE : cap);
    l->position += len;
    if (l->backlog) {
        rate_charge(&l->pace, resumed_rate, (uint64_t)len * feed->resuming, now_ms);
        l->backlog -= len < l->backlog ? len : l->backlog;
        feed->resuming -= !l->backlog;
    }
    return len ? (ssize_t)len : DSDN_STREAM_BREAK;
}

static ssize_t read_events(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct listener *l = r->state;
    const struct dsdn_text *text = &l->feed->text;
    (void)at;
    if (l->cut) return DSDN_STREAM_BREAK;
    if (*l->own) return read_own(l, out, cap);
    if (l->replaying && l->position < event_history_end(l->feed->history)) return read_history(l, out, cap);
    if (l->replaying) l->at = text->len;
    l->replaying = false;
    size_t len = text->len - l->at < cap ? text->len - l->at : cap;
    if (!len) return DSDN_STREAM_WAIT;
    memcpy(out, text->bytes + l->at, len);
    l->at += len;
    return (ssize_t)len;
}

static void on_silence(struct dsdn_request *r)
{
    struct listener *l = r->state;
    if (!l->replaying && l->at == l->feed->text.len && !*l->own) (void)snprintf(l->own, sizeof l->own, ":\n\n");
    dsdn_request_more(r);
    dsdn_request_after(r, SILENT_MS, on_silence);
}

static void on_gone(struct dsdn_request *r)
{
    struct listener *l = r->state;
    *(l->previous ? &l->previous->next : &l->feed->listeners) = l->next;
    if (l->next) l->next->previous = l->previous;
    l->feed->resuming -= l->backlog != 0;
    if (!l->feed->listeners) dsdn_text_free(&l->feed->text);
    free(l);
}

/* The header comes first: a browser that reconnects sends it along with the original URL. */
static void resume(struct listener *l, const struct event_history *history)
{
    const char *id = dsdn_request_header(l->request, "Last-Event-ID");
    if (!id || !*id) id = dsdn_request_query(l->request, "last_event_id");
    bool given = id && *id;
    l->replaying = given && event_history_find(history, id, &l->position);
    l->backlog = l->replaying ? event_history_end(history) - l->position : 0;
    l->feed->resuming += l->backlog != 0;
    if (l->replaying)
        (void)snprintf(l->own, sizeof l->own, ":\n");
    else
        (void)snprintf(l->own, sizeof l->own, "event: %s\ndata: %s\nid: %s\n\n", given ? "gap" : "position",
                       given ? "{\"reason\":\"UNKNOWN_ID\"}" : "{}", event_history_last_id(history));
}

void dsdn_feed_join(struct dsdn_feed *feed, struct dsdn_request *r)
{
    struct listener *l = calloc(1, sizeof *l);
    if (!l) {
        dsdn_request_cut(r);
        return;
    }
    if (!feed->listeners) dsdn_text_init(&feed->text, SIZE_MAX / 4, 0); /* dsdn_feed_tell bounds it */
    *l = (struct listener){.feed = feed, .next = feed->listeners, .request = r, .at = feed->text.len};
    if (l->next) l->next->previous = l;
    feed->listeners = l;
    if (feed->history) resume(l, feed->history);
    r->state = l;
    r->gone = on_gone;
    dsdn_answer_header(r, "Cache-Control", "no-store");
    dsdn_answer_header(r, "X-Accel-Buffering", "no"); /* nginx would collect them */
    dsdn_answer_stream(r, 200, "text/event-stream", DSDN_STREAM_OPEN, read_events);
    on_silence(r); /* the first bytes tell the client that it listens */
}

/* Drops what every listener has read, once that is half of the text, so that each byte is moved once on average. */
static void trim(struct dsdn_feed *feed)
{
    struct dsdn_text *text = &feed->text;
    size_t read = text->len;
    for (const struct listener *l = feed->listeners; l; l = l->next)
        if (!l->cut && !l->replaying && l->at < read) read = l->at;
    if (!text->failed && (read < TRIM_MIN || read < text->len / 2)) return;
    for (struct listener *l = feed->listeners; l; l = l->next) l->at = l->cut || l->replaying ? 0 : l->at - read;
    if (read == text->len) {
        dsdn_text_clear(text);
    } else {
        text->len -= read;
        memmove(text->bytes, text->bytes + read, text->len + 1);
    }
}

static void write_event(const struct dsdn_feed *feed, struct dsdn_text *to, const char *name, const char *text, size_t len)
{
    size_t from = to->len;
    dsdn_text_format(to, "event: %s\ndata: ", name);
    dsdn_text_put(to, text, len);
    dsdn_text_put(to, "\n", 1);
    if (feed->history)
        event_history_append(feed->history, to, from);
    else
        dsdn_text_put(to, "\n", 1);
}

void dsdn_feed_tell(struct dsdn_feed *feed, const char *name, const char *text, size_t len)
{
    size_t behind_max = feed->behind_max ? feed->behind_max : BEHIND_DEFAULT;
    if (!feed->listeners) {
        struct dsdn_text unheard;
        dsdn_text_init(&unheard, SIZE_MAX / 4, 0);
        if (feed->history) write_event(feed, &unheard, name, text, len);
        dsdn_text_free(&unheard);
        return;
    }
    write_event(feed, &feed->text, name, text, len);
    for (struct listener *l = feed->listeners, *next; l; l = next) {
        next = l->next;
        if (l->cut) continue;
        l->cut = feed->text.failed || (!l->replaying && feed->text.len - l->at > behind_max);
        if (l->cut)
            dsdn_request_cut(l->request);
        else
            dsdn_request_more(l->request);
    }
    if (feed->listeners) trim(feed);
}
