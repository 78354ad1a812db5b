/* answer.c: which of a server's responses get the envelope, and their headers. */
#include "net/clock.h"
#include "net/envelope.h"
#include "net/server/private.h"

#include <string.h>

static bool is_offered(const struct request *r)
{
    return r->open.server->options.audit && r->open.envelope == DSDN_ENVELOPE_ALL;
}

static struct dsdn_envelope_choice choice_of(const struct request *r)
{
    return dsdn_envelope_choose(r->connection->target, dsdn_request_header(&r->open, "Accept"));
}

void envelope_check(struct request *r)
{
    r->open.envelope = r->route ? r->route->envelope : DSDN_ENVELOPE_ALL;
    r->begun_ms = clock_ticks();
    const char *problem = is_offered(r) ? choice_of(r).problem : NULL;
    if (problem) request_refuse(r, 400, "PARAMETER", "%s", problem);
}

/* The audit part changes with each batch, so what the handler said about caching does not hold. */
static void forbid_caching(struct request *r)
{
    struct dsdn_text *t = &r->headers;
    size_t kept = 0;
    for (size_t at = 0, len; !t->failed && at < t->len; at += len) {
        const char *name = t->bytes + at, *value = name + strlen(name) + 1;
        len = strlen(name) + strlen(value) + 2;
        if (!strcasecmp(name, "Cache-Control") || !strcasecmp(name, "ETag") ||
            !strcasecmp(name, "Last-Modified"))
            continue;
        memmove(t->bytes + kept, name, len);
        kept += len;
    }
    t->len = kept;
    dsdn_answer_header(&r->open, "Cache-Control", "no-store");
}

/* False: the response stays plain. */
static bool negotiate(struct request *r, unsigned status, const char *type, struct dsdn_envelope *e)
{
    const struct dsdn_server_options *o = &r->open.server->options;
    if (!is_offered(r) || !type || strcmp(type, "application/json") != 0) return false;
    dsdn_answer_header(&r->open, "Vary", "Accept");
    const struct dsdn_envelope_choice choice = choice_of(r);
    if (!choice.wanted) return false;
    forbid_caching(r);
    r->open.envelope = DSDN_ENVELOPE_NONE; /* the envelope itself is sent like any other response */
    *e = (struct dsdn_envelope){.level = choice.level,
                                .status = status,
                                .elapsed_ms = clock_ticks() - r->begun_ms,
                                .position = r->open.has_position ? &r->open.position : NULL,
                                .audit = o->audit,
                                .self = o->self};
    return true;
}

bool envelope_answer(struct request *r, unsigned status, const char *type, const char *plain, size_t len)
{
    struct dsdn_envelope e;
    struct dsdn_text wrapped;
    if (!negotiate(r, status, type, &e)) return false;
    dsdn_envelope_write(&e, plain, len, &wrapped);
    dsdn_answer_text(&r->open, status, type, &wrapped);
    return true;
}

static ssize_t read_wrapped(struct dsdn_request *open, uint64_t at, char *out, size_t cap)
{
    const struct wrapped_stream *s = &((struct request *)open)->wrapped;
    if (at < s->opening.len) {
        size_t len = s->opening.len - at < cap ? s->opening.len - (size_t)at : cap;
        memcpy(out, s->opening.bytes + at, len);
        return (ssize_t)len;
    }
    at -= s->opening.len;
    if (at < s->len) return s->read(open, at, out, s->len - at < cap ? (size_t)(s->len - at) : cap);
    if (at > s->len) return DSDN_STREAM_END;
    *out = '}';
    return 1;
}

uint64_t envelope_stream(struct request *r, unsigned status, const char *type, uint64_t len)
{
    struct wrapped_stream *s = &r->wrapped;
    struct dsdn_envelope e;
    if (len == DSDN_STREAM_OPEN || !negotiate(r, status, type, &e)) return len;
    *s = (struct wrapped_stream){.read = r->read, .len = len};
    dsdn_envelope_open(&e, len, &s->opening);
    if (s->opening.failed) dsdn_request_cut(&r->open);
    r->read = read_wrapped;
    return s->opening.len + len + 1;
}
