/* HTTP: a request, its answer, and what faults do to it. */
#include "adapters/devnet/session.h"

#include <string.h>

enum { DRIP_MS = 50, IN_CHUNKS = 65536 };

static uint64_t body_len(const struct session *c)
{
    return c->answer->body.len + c->answer->blanks;
}

/* Copies len bytes of body and blanks from `at`. */
static void body_copy(const struct session *c, uint64_t at, char *out, size_t len)
{
    size_t real = at < c->answer->body.len ? c->answer->body.len - (size_t)at : 0;
    if (real > len) real = len;
    if (real) memcpy(out, c->answer->body.bytes + at, real);
    memset(out + real, ' ', len - real);
}

static ssize_t read_body(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    struct session *c = r->state;
    uint64_t end = body_len(c), drop = (c->answer->drip * DRIP_MS + 999) / 1000;
    if (at >= c->answer->truncate_at) return DSDN_STREAM_BREAK;
    if (at == end) return DSDN_STREAM_END;
    if (end > c->answer->truncate_at) end = c->answer->truncate_at;
    if (drop && !c->paused && at) {
        c->paused = true;
        dsdn_request_after(r, DRIP_MS, dsdn_request_more);
        return DSDN_STREAM_WAIT;
    }
    c->paused = false;
    size_t len = end - at < cap ? (size_t)(end - at) : cap;
    if (drop && len > drop) len = (size_t)drop;
    body_copy(c, at, out, len);
    return (ssize_t)len;
}

static void deliver(struct dsdn_request *r)
{
    const struct session *c = r->state;
    const char *type = c->answer->plain ? "text/plain; charset=utf-8" : "application/json";
    uint64_t len = body_len(c);
    if (c->answer->retry_later) dsdn_answer_header(r, "Retry-After", "1");
    if (c->answer->drop)
        dsdn_request_cut(r);
    else if (!len)
        dsdn_answer(r, (unsigned)c->answer->status, NULL, NULL, 0);
    else
        dsdn_answer_stream(r, (unsigned)c->answer->status, type, len > IN_CHUNKS ? DSDN_STREAM_OPEN : len,
                           read_body);
}

void http_answer(struct session *c)
{
    if (c->answer->delay_ms)
        dsdn_request_after(c->request, c->answer->delay_ms, deliver);
    else
        deliver(c->request);
}

static void on_gone(struct dsdn_request *r)
{
    struct session *c = r->state;
    c->server->busy--;
    session_free(c);
}

void http_begin(struct dsdn_devnet_server *s, struct dsdn_request *r, uint32_t permissions)
{
    struct session *c = s->busy < SESSION_BUSY_MAX ? session_new(s, r) : NULL;
    if (!c) {
        dsdn_answer(r, 503, NULL, NULL, 0);
        return;
    }
    s->busy++;
    c->request = r;
    r->state = c;
    r->gone = on_gone;
    c->call = dsdn_devnet_call_new(s->node, permissions, false, r->body, r->body_len);
    if (c->call) dsdn_devnet_call_path(c->call, c->path);
    if (!c->call)
        dsdn_request_cut(r);
    else if (dsdn_devnet_call_step(c->call, &c->answer))
        http_answer(c);
    session_pump(s);
}
