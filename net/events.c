#include "net/events.h"

#include <stdlib.h>
#include <string.h>

enum { BEHIND_DEFAULT = 256 << 10, SILENT_MS = 15000, TRIM_MIN = 64 << 10 };

static const char comment[] = ":\n\n";

struct listener {
    struct dsdn_feed *feed;
    struct listener *next, *previous;
    struct dsdn_request *request;
    size_t at;            /* in feed->text: what it gets next */
    uint8_t comment_left; /* bytes; they are sent before anything else */
    bool cut;
};

static ssize_t read_events(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct listener *l = r->state;
    const struct dsdn_text *text = &l->feed->text;
    (void)at;
    if (l->cut) return DSDN_STREAM_BREAK;
    size_t len = l->comment_left ? l->comment_left : text->len - l->at;
    if (!len) return DSDN_STREAM_WAIT;
    if (len > cap) len = cap;
    if (l->comment_left) {
        memcpy(out, comment + sizeof comment - 1 - l->comment_left, len);
        l->comment_left = (uint8_t)(l->comment_left - len);
    } else {
        memcpy(out, text->bytes + l->at, len);
        l->at += len;
    }
    return (ssize_t)len;
}

static void on_silence(struct dsdn_request *r)
{
    struct listener *l = r->state;
    if (l->at == l->feed->text.len && !l->comment_left) l->comment_left = sizeof comment - 1;
    dsdn_request_more(r);
    dsdn_request_after(r, SILENT_MS, on_silence);
}

static void on_gone(struct dsdn_request *r)
{
    struct listener *l = r->state;
    *(l->previous ? &l->previous->next : &l->feed->listeners) = l->next;
    if (l->next) l->next->previous = l->previous;
    if (!l->feed->listeners) dsdn_text_free(&l->feed->text);
    free(l);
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
        if (!l->cut && l->at < read) read = l->at;
    if (!text->failed && (read < TRIM_MIN || read < text->len / 2)) return;
    for (struct listener *l = feed->listeners; l; l = l->next) l->at = l->cut ? 0 : l->at - read;
    if (read == text->len) {
        dsdn_text_clear(text);
    } else {
        text->len -= read;
        memmove(text->bytes, text->bytes + read, text->len + 1);
    }
}

void dsdn_feed_tell(struct dsdn_feed *feed, const char *name, const char *text, size_t len)
{
    size_t behind_max = feed->behind_max ? feed->behind_max : BEHIND_DEFAULT;
    if (!feed->listeners) return;
    dsdn_text_format(&feed->text, "event: %s\ndata: ", name);
    dsdn_text_put(&feed->text, text, len);
    dsdn_text_put(&feed->text, "\n\n", 2);
    for (struct listener *l = feed->listeners, *next; l; l = next) {
        next = l->next;
        if (l->cut) continue;
        l->cut = feed->text.failed || feed->text.len - l->at > behind_max;
        if (l->cut)
            dsdn_request_cut(l->request);
        else
            dsdn_request_more(l->request);
    }
    if (feed->listeners) trim(feed);
}
