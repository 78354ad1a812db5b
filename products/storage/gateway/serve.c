#include "products/storage/gateway/serve.h"

#include "net/clock.h"

#include <stdlib.h>

/* A request for a file, in r->state. */
struct visit {
    struct dsdn_get *get; /* NULL: it is for a site */
    struct site_get *page;
    bool answered;
};

static void on_gone(struct dsdn_request *r)
{
    struct visit *v = r->state;
    dsdn_get_free(v->get);
    site_get_free(v->page);
    free(v);
}

static ssize_t on_read(struct dsdn_request *r, uint64_t at, char *out, size_t cap)
{
    const struct visit *v = r->state;
    (void)at;
    _Static_assert(DSDN_GET_WAIT == DSDN_STREAM_WAIT && DSDN_GET_BREAK == DSDN_STREAM_BREAK,
                   "the same words");
    return v->get ? dsdn_get_read(v->get, (uint8_t *)out, cap, clock_ticks()) : site_get_read(v->page, (uint8_t *)out, cap, clock_ticks());
}

void serve_more(void *self, void *user)
{
    struct dsdn_request *r = user;
    (void)self;
    if (!r) return;
    struct visit *v = r->state;
    const struct dsdn_gateway_answer *a = v->get ? dsdn_get_answer(v->get) : site_get_answer(v->page);
    if (v->answered) {
        dsdn_request_more(r);
        return;
    }
    if (!a) return;
    v->answered = true;
    for (uint32_t i = 0; a->headers[i].name; i++)
        dsdn_answer_header(r, a->headers[i].name, a->headers[i].value);
    if (a->code)
        dsdn_answer_error(r, a->status, a->code, a->message);
    else if (a->status == 304)
        dsdn_answer_not_modified(r, a->size == DSDN_GET_SIZE_UNKNOWN ? DSDN_STREAM_OPEN : a->size);
    else if (!a->len)
        dsdn_answer(r, a->status, a->type, "", 0);
    else
        dsdn_answer_stream(r, a->status, a->type, a->len, on_read);
}

struct dsdn_gateway_ask serve_ask(struct dsdn_request *r, const uint8_t name[32])
{
    struct dsdn_gateway_ask ask = {.head = r->head,
                                   .if_match = dsdn_request_header(r, "If-Match"),
                                   .if_none_match = dsdn_request_header(r, "If-None-Match"),
                                   .if_range = dsdn_request_header(r, "If-Range"),
                                   .range = dsdn_request_header(r, "Range"),
                                   .user = r};
    memcpy(ask.name, name, 32);
    dsdn_request_address(r, ask.address);
    return ask;
}

/* Takes one of the two, or neither if there was no memory. */
static void begin_visit(struct dsdn_request *r, struct dsdn_get *get, struct site_get *page)
{
    struct visit *v = get || page ? malloc(sizeof *v) : NULL;
    if (!v) {
        dsdn_get_free(get);
        site_get_free(page);
        dsdn_answer_header(r, "Retry-After", "5");
        dsdn_answer_error(r, 503, "BUSY", "no memory for another request");
        return;
    }
    *v = (struct visit){.get = get, .page = page};
    r->state = v;
    r->gone = on_gone;
    serve_more(NULL, r);
}

void serve_file(struct dsdn_gateway *gateway, struct dsdn_request *r, const struct dsdn_gateway_ask *ask)
{
    begin_visit(r, dsdn_gateway_get(gateway, ask, clock_ticks()), NULL);
}

void serve_site(struct sites *sites, struct dsdn_request *r, const uint8_t key[32], const struct site_ask *what)
{
    const struct dsdn_http_head *head = dsdn_request_head(r);
    const char *query = head ? strchr(head->target, '?') : NULL;
    struct site_ask ask = *what;
    ask.http = serve_ask(r, key);
    ask.accept = dsdn_request_header(r, "Accept");
    ask.accept_encoding = dsdn_request_header(r, "Accept-Encoding");
    ask.destination = dsdn_request_header(r, "Sec-Fetch-Dest");
    ask.query = query ? query + 1 : NULL;
    begin_visit(r, NULL, sites_get(sites, &ask, clock_ticks()));
}

void serve_wrong_method(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer_header(r, "Allow", "GET, HEAD");
    dsdn_answer_error(r, 405, "METHOD", "a site takes GET, HEAD");
}
