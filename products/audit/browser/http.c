/* http.c: the part of net/http.h that net/download/download.c uses, on the host's requests instead of
 * libcurl.  A client has one call at a time. */
#include "net/http.h"

#include "products/audit/browser/host.h"

#include <assert.h>
#include <stdlib.h>
#include <strings.h>

enum { PIECE = 256 << 10, PIECES_A_RUN = 16, HEADER_CAP = 4096 };

struct dsdn_http_call {
    struct dsdn_http_request request;
    int handle;
    enum host_news end; /* HOST_NOTHING while it runs */
    bool has_body;
    uint64_t unwanted; /* bytes before the range that was asked for */
    uint64_t received, silent_ms;
    char location[HEADER_CAP], failure[128];
};

struct dsdn_http {
    struct dsdn_http_call *call;
};

const char *dsdn_http_end_text(enum dsdn_http_end end)
{
#define X(number, name, text) [number] = text,
    static const char *const texts[] = {DSDN_HTTP_END_LIST(X)};
#undef X
    return texts[end];
}

const char *dsdn_http_tls_advice(const struct dsdn_http_answer *answer)
{
    return answer->end == DSDN_HTTP_TLS
               ? "; for a private certificate, name its authority in NODE_EXTRA_CA_CERTS"
               : "";
}

int dsdn_http_check(const char *url, struct dsdn_error *error)
{
    if (host_is_url(url)) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the URL must start with http:// or https://, and must not contain a user, password or query");
}

int dsdn_http_new(uint32_t connections, struct dsdn_http **http, struct dsdn_error *error)
{
    assert(connections == 1);
    *http = calloc(1, sizeof **http);
    return *http ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a download");
}

void dsdn_http_free(struct dsdn_http *http)
{
    free(http);
}

int dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request,
                    struct dsdn_http_call **call, struct dsdn_error *error)
{
    assert(request->get && request->stream && (!http->call || http->call->end));
    struct dsdn_http_call *c = *call = http->call = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a request");
    c->request = *request;
    c->handle = host_get(request->url, (double)request->from, request->fresh);
    return DSDN_OK;
}

void dsdn_http_end_call(struct dsdn_http *http, struct dsdn_http_call *call)
{
    if (!call) return;
    if (http->call == call) http->call = NULL;
    host_close(call->handle);
    free(call);
}

const char *dsdn_http_header(const struct dsdn_http_call *call, const char *name)
{
    static char value[HEADER_CAP];
    host_header(call->handle, name, value, sizeof value);
    return value;
}

static long status_of(const struct dsdn_http_call *call)
{
    return strtol(dsdn_http_header(call, ":status"), NULL, 10);
}

bool dsdn_http_is_partial(const struct dsdn_http_call *call)
{
    return status_of(call) == 206;
}

uint64_t dsdn_http_silent_ms(const struct dsdn_http_call *call)
{
    return call->silent_ms;
}

/* Nobody reads an error page.  A cache may begin a range earlier than was asked. */
static enum host_news begin_body(struct dsdn_http_call *c)
{
    c->has_body = true;
    if (!dsdn_http_is_partial(c)) return status_of(c) == 200 ? HOST_NOTHING : HOST_COMPLETE;
    const char *range = dsdn_http_header(c, "Content-Range");
    const uint64_t first =
        strncasecmp(range, "bytes ", 6) == 0 ? strtoull(range + 6, NULL, 10) : c->request.from;
    c->unwanted = c->request.from - first;
    return first > c->request.from ? HOST_BROKEN : HOST_NOTHING;
}

static enum host_news pass_on(struct dsdn_http_call *c, const uint8_t *bytes, size_t len)
{
    const enum host_news refused = c->has_body ? HOST_NOTHING : begin_body(c);
    if (refused) return refused;
    if (c->received % DSDN_HTTP_PROGRESS + len >= DSDN_HTTP_PROGRESS) c->silent_ms = 0;
    c->received += len;
    const size_t skipped = c->unwanted < len ? (size_t)c->unwanted : len;
    c->unwanted -= skipped;
    return skipped == len || c->request.stream(c->request.self, bytes + skipped, len - skipped) ? HOST_NOTHING
                                                                                                : HOST_BROKEN;
}

int dsdn_http_run(struct dsdn_http *http, uint32_t timeout_ms, struct dsdn_error *error)
{
    static uint8_t piece[PIECE];
    struct dsdn_http_call *c = http->call;
    for (unsigned i = 0; !c->end && i < PIECES_A_RUN; i++, timeout_ms = 0) {
        const int news = host_receive(c->handle, piece, sizeof piece, timeout_ms);
        if (news == HOST_NOTHING) return c->silent_ms += timeout_ms, DSDN_OK;
        c->end = news > 0 ? pass_on(c, piece, (size_t)news) : (enum host_news)news;
    }
    host_header(c->handle, "Location", c->location, sizeof c->location);
    host_header(c->handle, ":failure", c->failure, sizeof c->failure);
    if (c->end != HOST_HIDDEN) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "the file is missing, or the server sends it without Access-Control-Allow-Origin (CORS)");
}

static enum dsdn_http_end end_of(enum host_news end, long status)
{
    switch (end) {
    case HOST_COMPLETE: return DSDN_HTTP_ANSWERED;
    case HOST_TIMEOUT: return DSDN_HTTP_TIMEOUT;
    case HOST_TLS: return DSDN_HTTP_TLS;
    default: return status ? DSDN_HTTP_DROPPED : DSDN_HTTP_CONNECT;
    }
}

bool dsdn_http_done(const struct dsdn_http_call *call, struct dsdn_http_answer *answer)
{
    if (!call->end) return false;
    const long status = status_of(call);
    *answer = (struct dsdn_http_answer){
        .end = end_of(call->end, status),
        .status = status,
        .received = call->received,
        .location = status / 100 == 3 && *call->location ? call->location : NULL,
        .retry_after_s = (uint32_t)strtoul(dsdn_http_header(call, "Retry-After"), NULL, 10),
        .coding = call->request.coding,
        .detail = call->failure};
    return true;
}
