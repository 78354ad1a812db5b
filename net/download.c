#include "net/download.h"

#include "log/source.h"
#include "net/clock.h"
#include "net/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    REDIRECTS_MAX = 5,
    WAIT_MS = 10,
    PAUSE_MS = 250, /* after the first failure; it doubles */
    PAUSE_MAX_MS = 16000,
    STALL_MIN_MS = 5000, /* a silent connection is replaced after a third of the timeout, but no sooner */
    REPEATS_MAX = 3,     /* attempts in a row in which bytes that were here already count as movement */
    PAGE_MAX = 64 << 10, /* of an error page */
};

struct download {
    struct download_server *server;
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    char *url;
    struct dsdn_buffer ahead; /* the bytes from `taken` on are unread */
    size_t taken;
    uint64_t received; /* bytes of the file */
    uint64_t from;     /* what the call asked for */
    uint64_t streamed; /* bytes of its response */
    uint32_t redirects, fruitless, failures;
    uint64_t waiting_ms; /* since when the reader has waited in vain; 0: it has not */
    char trouble[256];   /* the last failure */
    struct dsdn_error end;
};

int download_new(struct download_server *server, const char *url, struct download **out, struct dsdn_error *error)
{
    struct download *d = calloc(1, sizeof *d);
    *out = NULL;
    if (d) *d = (struct download){.server = server, .url = strdup(url), .end = DSDN_ERROR_INIT};
    int rc = d && d->url ? dsdn_http_new(1, &d->http, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a download");
    if (rc) return download_free(d), rc;
    *out = d;
    return DSDN_OK;
}

static void end_call(struct download *d)
{
    dsdn_http_end_call(d->http, d->call);
    d->call = NULL;
}

void download_free(struct download *d)
{
    if (!d) return;
    end_call(d);
    dsdn_http_free(d->http);
    dsdn_buffer_free(&d->ahead);
    free(d->url);
    free(d);
}

static bool receive(void *self, const uint8_t *bytes, size_t len)
{
    struct download *d = self;
    const uint64_t at = (dsdn_http_is_partial(d->call) ? d->from : 0) + d->streamed;
    const size_t known = d->received - at < len ? (size_t)(d->received - at) : len;
    d->streamed += len;
    if (known < len) d->fruitless = d->failures = d->redirects = 0;
    if (d->fruitless <= REPEATS_MAX) d->waiting_ms = 0;
    d->received += len - known;
    return known == len || !dsdn_buffer_add(&d->ahead, bytes + known, len - known, &d->end);
}

static void start_call(struct download *d, const char *url)
{
    const struct dsdn_http_request request = {.url = url, .get = true, .from = d->received, .answer_max = PAGE_MAX, .stream = receive, .self = d};
    d->from = d->received;
    d->streamed = 0;
    (void)dsdn_http_start(d->http, &request, &d->call, &d->end);
}

static void try_later(struct download *d, bool slow_down, uint64_t after_ms)
{
    const uint64_t pause_ms = d->fruitless < 6 ? (uint64_t)PAUSE_MS << d->fruitless : PAUSE_MAX_MS;
    const uint64_t resume_ms = clock_ticks() + (after_ms > pause_ms ? after_ms : pause_ms);
    if (resume_ms > d->server->resume_ms) d->server->resume_ms = resume_ms;
    d->fruitless++;
    d->redirects = 0;
    if (after_ms > d->server->timeout_ms)
        dsdn_fail(&d->end, DSDN_E_AGAIN, "%s, and the server asks to wait %llu s, longer than the timeout", d->trouble,
                  (unsigned long long)after_ms / 1000);
    else if (!slow_down && ++d->failures == d->server->attempts)
        dsdn_fail(&d->end, DSDN_E_AGAIN, "%s", d->trouble);
}

static void redirect(struct download *d, const char *location)
{
    struct dsdn_http_call *redirected = d->call; /* owns the location */
    d->call = NULL;
    if (strncasecmp(location, "http://", 7) != 0 && strncasecmp(location, "https://", 8) != 0)
        dsdn_fail(&d->end, DSDN_E_IO, "the server redirects to something other than http or https");
    else if (++d->redirects > REDIRECTS_MAX)
        dsdn_fail(&d->end, DSDN_E_IO, "the server redirects more than %d times", REDIRECTS_MAX);
    else
        start_call(d, location);
    dsdn_http_end_call(d->http, redirected);
}

static void conclude(struct download *d, const struct dsdn_http_answer *a)
{
    const bool has_file = a->status == 200 || (a->status == 206 && d->from);
    if (a->status >= 300 && !has_file)
        (void)snprintf(d->trouble, sizeof d->trouble, "HTTP status %ld", a->status);
    else
        (void)snprintf(d->trouble, sizeof d->trouble, "%s%s%.100s%s", dsdn_http_end_text(a->end), *a->detail ? ": " : "", a->detail,
                       dsdn_http_tls_advice(a));
    if ((has_file && a->end == DSDN_HTTP_ANSWERED) || a->status == 416)
        dsdn_fail(&d->end, DSDN_E_TRUNCATED, "the file ends after %llu bytes", (unsigned long long)d->received);
    else if (a->status == 404 || a->status == 410)
        dsdn_fail(&d->end, DSDN_E_NOT_FOUND, "the file is missing (%s)", d->trouble);
    else if (has_file || !a->status || a->status == 408 || a->status == 429 || a->status >= 500)
        try_later(d, a->status == 429 || a->retry_after_s, (uint64_t)a->retry_after_s * 1000);
    else
        dsdn_fail(&d->end, DSDN_E_IO, "the server answers with HTTP status %ld", a->status);
    if (a->end == DSDN_HTTP_TLS) dsdn_fail(&d->end, DSDN_E_IO, "%s", d->trouble);
    end_call(d);
}

static void turn(struct download *d, uint32_t wait_ms)
{
    struct dsdn_http_answer answer;
    if (d->end.code || d->ahead.len - d->taken >= DOWNLOAD_AHEAD) return;
    if (d->taken >= DOWNLOAD_AHEAD / 4) {
        memmove(d->ahead.bytes, d->ahead.bytes + d->taken, d->ahead.len -= d->taken);
        d->taken = 0;
    }
    if (!d->call && clock_ticks() >= d->server->resume_ms) start_call(d, d->url);
    if (!d->call) {
        if (wait_ms) clock_sleep(wait_ms);
    } else if (dsdn_http_run(d->http, wait_ms, &d->end) || d->end.code) {
        end_call(d);
    } else if (dsdn_http_done(d->call, &answer)) {
        if (answer.location) redirect(d, answer.location);
        else conclude(d, &answer);
    } else if (dsdn_http_silent_ms(d->call) > STALL_MIN_MS && dsdn_http_silent_ms(d->call) > d->server->timeout_ms / 3) {
        conclude(d, &(struct dsdn_http_answer){.end = DSDN_HTTP_TIMEOUT, .detail = ""});
    }
}

void download_turn(struct download *d)
{
    turn(d, 0);
}

int download_read(struct download *d, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error)
{
    if (d->taken == d->ahead.len) {
        d->taken = d->ahead.len = 0;
        if (!d->waiting_ms) d->waiting_ms = clock_ticks();
        turn(d, WAIT_MS);
    }
    *len = d->ahead.len - d->taken < cap ? d->ahead.len - d->taken : cap;
    if (*len) {
        memcpy(bytes, d->ahead.bytes + d->taken, *len);
        d->taken += *len;
        return DSDN_OK;
    }
    if (!d->end.code && d->waiting_ms && clock_ticks() - d->waiting_ms > d->server->timeout_ms)
        dsdn_fail(&d->end, DSDN_E_AGAIN, "nothing was received for %u s%s%s", d->server->timeout_ms / 1000, *d->trouble ? ": " : "", d->trouble);
    if (d->end.code && error) *error = d->end;
    return d->end.code;
}
