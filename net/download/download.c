#include "net/download/download.h"

#include "log/source.h"
#include "log/text/number.h"
#include "net/backoff.h"
#include "net/clock.h"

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

#define UNKNOWN UINT64_MAX

struct download {
    struct download_server *server;
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    char *url;
    struct dsdn_buffer ahead; /* the bytes from `taken` on are unread */
    size_t taken;
    uint64_t len; /* that the caller expects; the limit of a whole download */
    bool whole;
    struct dsdn_buffer longest; /* of a whole download: the longest response that had no marked end */
    uint64_t stated;            /* the file's length by the newest response, or UNKNOWN */
    char version[160];          /* ETag or Last-Modified of the first response */
    bool encoded;               /* the newest response is compressed */
    bool as_sent;               /* its label could not be obeyed, so the next request takes the bytes as they come */
    bool no_ranges;             /* the next request asks for the whole file */
    bool joined;
    const char *doubt;
    uint64_t before;   /* `received` when the call began */
    uint64_t received; /* bytes of the file */
    uint64_t from;     /* what the call asked for */
    uint64_t streamed; /* bytes of its response */
    uint32_t redirects, fruitless, failures;
    uint64_t round;      /* of the server's rate, when the call began */
    uint64_t resume_ms;  /* by clock_ticks: no request begins earlier */
    uint64_t waiting_ms; /* since when the reader has waited in vain; 0: it has not */
    char trouble[256];   /* the last failure */
    struct dsdn_error end;
};

int download_new(struct download_server *server, const char *url, uint64_t len, struct download **out, struct dsdn_error *error)
{
    struct download *d = calloc(1, sizeof *d);
    *out = NULL;
    if (d) *d = (struct download){.server = server, .url = strdup(url), .len = len, .stated = UNKNOWN, .end = DSDN_ERROR_INIT};
    int rc = d && d->url ? dsdn_http_new(1, &d->http, error) : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a download");
    if (rc) return download_free(d), rc;
    *out = d;
    return DSDN_OK;
}

int download_new_whole(struct download_server *server, const char *url, size_t most, struct download **out, struct dsdn_error *error)
{
    int rc = download_new(server, url, most, out, error);
    if (*out) (*out)->whole = true;
    return rc;
}

bool download_is_joined(const struct download *d)
{
    return d->joined;
}

const char *download_doubt(const struct download *d)
{
    return d->doubt;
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
    dsdn_buffer_free(&d->longest);
    free(d->url);
    free(d);
}

/* ---- one response ---- */

static const char *header(const struct download *d, const char *name)
{
    return dsdn_http_header(d->call, name);
}

/* Lengths and ranges of a compressed response count compressed bytes. */
static uint64_t stated_length(const struct download *d, bool of_range)
{
    uint64_t len;
    if (d->encoded || (!of_range && *header(d, "Transfer-Encoding"))) return UNKNOWN;
    const char *text = of_range ? strchr(header(d, "Content-Range"), '/') : header(d, "Content-Length");
    return text && text_number(text + of_range, &len) ? len : UNKNOWN;
}

/* An object store also keeps labels that are no compression, such as aws-chunked or UTF-8. */
static bool is_labelled_compressed(const struct download *d)
{
    static const char *const codings[] = {"gzip", "x-gzip", "deflate", "br", "zstd", "compress"};
    for (const char *at = header(d, "Content-Encoding"); *at; at += strspn(at, ", \t")) {
        const size_t len = strcspn(at, ", \t");
        for (size_t i = 0; i < sizeof codings / sizeof *codings; i++)
            if (strlen(codings[i]) == len && strncasecmp(at, codings[i], len) == 0) return true;
        at += len;
    }
    return false;
}

/* Servers behind one name may give the same file different versions, so a change only raises a doubt. */
static void read_headers(struct download *d, bool of_range)
{
    d->encoded = !d->as_sent && is_labelled_compressed(d);
    if (d->as_sent && is_labelled_compressed(d)) d->doubt = dsdn_http_end_text(DSDN_HTTP_BAD_PACKING);
    const uint64_t stated = stated_length(d, of_range);
    const bool resized = stated != UNKNOWN && (stated < d->received || (d->stated != UNKNOWN && stated != d->stated));
    const char *version = header(d, *header(d, "ETag") ? "ETag" : "Last-Modified");
    if (!d->received)
        (void)snprintf(d->version, sizeof d->version, "%s", version);
    else if (resized || (*version && strncmp(version, d->version, sizeof d->version - 1) != 0))
        d->doubt = "the file changed during the transfer";
    if (!d->whole && stated != UNKNOWN && stated > d->len) d->doubt = "the file is longer than listed, so the list may be stale";
    d->joined |= d->received != 0;
    d->stated = stated;
}

static bool begins_compressed(const uint8_t *bytes, size_t len)
{
    return len >= 3 && (memcmp(bytes, "\x1f\x8b\x08", 3) == 0 || memcmp(bytes, "\x28\xb5\x2f", 3) == 0); /* gzip, zstd */
}

static bool receive(void *self, const uint8_t *bytes, size_t len)
{
    struct download *d = self;
    const bool partial = dsdn_http_is_partial(d->call);
    const uint64_t at = (partial ? d->from : 0) + d->streamed;
    const size_t known = d->received - at < len ? (size_t)(d->received - at) : len;
    if (!at && d->as_sent && is_labelled_compressed(d) && begins_compressed(bytes, len)) {
        d->as_sent = false; /* the label is true, so the last response was only damaged */
        return false;
    }
    if (!d->streamed) read_headers(d, partial);
    if (!at && strchr("<\r\n ", *bytes) && memchr(bytes, '<', len) && strncasecmp(header(d, "Content-Type"), "text/html", 9) == 0)
        return !dsdn_fail(&d->end, DSDN_E_NOT_FOUND, "the server sends a web page in place of the file");
    if (d->whole && at + len > d->len)
        return !dsdn_fail(&d->end, DSDN_E_TOO_LARGE, "%s more than %llu bytes", d->encoded ? "the compressed response unpacks to" : "the file has",
                          (unsigned long long)d->len);
    if (d->encoded && at + len > d->len) d->doubt = "the compressed response unpacks to more than the listed size";
    /* What one turn reads may unpack to any size. */
    if (d->encoded && (partial || at > d->len || d->ahead.len > 2 * (size_t)DOWNLOAD_AHEAD)) return false;
    d->streamed += len;
    if (known < len && !d->whole) d->fruitless = d->failures = d->redirects = 0;
    if (d->fruitless <= REPEATS_MAX) d->waiting_ms = 0;
    d->received += len - known;
    return known == len || !dsdn_buffer_add(&d->ahead, bytes + known, len - known, &d->end);
}

static void start_call(struct download *d, const char *url)
{
    if (d->whole) d->received = d->ahead.len = 0;
    d->before = d->received;
    d->from = d->no_ranges ? 0 : d->received;
    d->streamed = 0;
    d->round = d->server->policy.rate.round;
    const struct dsdn_http_request request = {
        .url = url, .get = true, .from = d->from, .coding = d->as_sent ? DSDN_HTTP_AS_SENT : DSDN_HTTP_PLAIN, .fresh = d->whole,
        .answer_max = PAGE_MAX, .stream = receive, .self = d};
    (void)dsdn_http_start(d->http, &request, &d->call, &d->end);
}

/* ---- after a response ---- */

static uint64_t pause_ms(const struct download *d)
{
    return backoff_after(d->fruitless + 1, PAUSE_MS, PAUSE_MAX_MS);
}

static void try_later(struct download *d, bool slow_down, uint64_t after_ms)
{
    d->resume_ms = clock_ticks() + (after_ms > pause_ms(d) ? after_ms : pause_ms(d));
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

static void end_file(struct download *d)
{
    dsdn_fail(&d->end, DSDN_E_TRUNCATED, "the file ends after %llu bytes", (unsigned long long)d->received);
}

static void conclude_whole(struct download *d)
{
    const struct dsdn_buffer earlier = d->longest;
    if (d->received == d->stated || (!dsdn_http_is_partial(d->call) && (*header(d, "Content-Length") || *header(d, "Transfer-Encoding")))) {
        end_file(d);
    } else if (d->stated == UNKNOWN && earlier.len && earlier.len == d->ahead.len && memcmp(earlier.bytes, d->ahead.bytes, earlier.len) == 0) {
        if (!d->doubt) d->doubt = "the server states no length, so the transfer may have broken";
        end_file(d);
    } else {
        if (d->ahead.len >= earlier.len) d->longest = d->ahead, d->ahead = earlier;
        if (earlier.len || !d->received) try_later(d, false, 0);
    }
}

/* After status 200, 206 or 416. */
static void conclude_file(struct download *d, const struct dsdn_http_answer *a)
{
    const bool answered = a->end == DSDN_HTTP_ANSWERED, grew = d->received > d->before;
    if (a->end == DSDN_HTTP_BAD_PACKING && !d->streamed && !(d->received && is_labelled_compressed(d))) {
        d->as_sent = true;
        if (is_labelled_compressed(d)) try_later(d, false, 0); /* another label is no failure */
        return;
    }
    if (a->coding == DSDN_HTTP_AS_SENT && !d->as_sent)
        (void)snprintf(d->trouble, sizeof d->trouble, "%s", dsdn_http_end_text(DSDN_HTTP_BAD_PACKING));
    if (!d->streamed) read_headers(d, a->status != 200);
    d->no_ranges = d->encoded || (a->status != 200 && !grew && d->from);
    if (answered) (void)snprintf(d->trouble, sizeof d->trouble, "the transfer stops after %llu bytes", (unsigned long long)d->received);
    if (a->end == DSDN_HTTP_BAD_PACKING && grew && !d->whole) {
        d->doubt = dsdn_http_end_text(a->end);
        d->joined = true;
    }
    if (d->whole && answered)
        conclude_whole(d);
    else if (!d->whole && (d->received >= d->len || d->received >= d->stated))
        end_file(d);
    else if (!answered || !grew || a->status != 206) /* a short range is no failure */
        try_later(d, false, 0);
}

static void conclude(struct download *d, const struct dsdn_http_answer *a)
{
    const bool has_file = a->status == 200 || a->status == 206 || (a->status == 416 && d->from);
    const enum http_verdict verdict = http_judge(a);
    http_policy_note(&d->server->policy, (struct http_attempt){a, verdict, d->round, pause_ms(d)}, clock_ticks());
    if (a->status >= 300 && !has_file)
        (void)snprintf(d->trouble, sizeof d->trouble, "HTTP status %ld", a->status);
    else
        (void)snprintf(d->trouble, sizeof d->trouble, "%s%s%.100s%s", dsdn_http_end_text(a->end), *a->detail ? ": " : "", a->detail,
                       dsdn_http_tls_advice(a));
    if (has_file)
        conclude_file(d, a);
    else if (a->status == 404 || a->status == 410)
        dsdn_fail(&d->end, DSDN_E_NOT_FOUND, "the file is missing (%s)", d->trouble);
    else if (verdict != HTTP_FINAL)
        try_later(d, verdict == HTTP_LIMITED || (verdict == HTTP_BUSY && d->server->alone), (uint64_t)a->retry_after_s * 1000);
    else if (a->status)
        dsdn_fail(&d->end, DSDN_E_IO, "the server answers with HTTP status %ld", a->status);
    else
        dsdn_fail(&d->end, DSDN_E_IO, "%s", d->trouble);
    end_call(d);
}

/* ---- reading ---- */

static void turn(struct download *d, uint32_t wait_ms)
{
    struct dsdn_http_answer answer;
    if (d->end.code || d->ahead.len - d->taken >= DOWNLOAD_AHEAD) return;
    if (d->taken >= DOWNLOAD_AHEAD / 4) {
        memmove(d->ahead.bytes, d->ahead.bytes + d->taken, d->ahead.len -= d->taken);
        d->taken = 0;
    }
    if (!d->call && clock_ticks() >= d->resume_ms && !dsdn_rate_take(&d->server->policy.rate, clock_ticks())) start_call(d, d->url);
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

const char *download_trouble(const struct download *d)
{
    return d->fruitless > REPEATS_MAX && *d->trouble ? d->trouble : NULL;
}

void download_turn(struct download *d)
{
    turn(d, 0);
}

static size_t readable(const struct download *d)
{
    return d->whole && d->end.code != DSDN_E_TRUNCATED ? 0 : d->ahead.len - d->taken;
}

int download_read(struct download *d, uint8_t *bytes, size_t cap, size_t *len, struct dsdn_error *error)
{
    if (!readable(d)) {
        if (!d->whole) d->taken = d->ahead.len = 0;
        if (!d->waiting_ms) d->waiting_ms = clock_ticks();
        turn(d, WAIT_MS);
    }
    *len = readable(d) < cap ? readable(d) : cap;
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
