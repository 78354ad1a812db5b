/* service_health.c: asks a program over HTTP whether it works, and finds out when it has to be restarted.
 *
 * With `health`, a program takes visitors once that path has passed, and is checked from then on.  Without
 * it, any response counts.  Such a program may spend minutes on one request, and does not expect checks, so
 * it is asked only after it has had visitors, and gets much more time.
 *
 * A check that is not answered stays open, and counts as one failure for each interval.  Failures are
 * counted, not timed, so that a pause of the node itself is at most one. */
#include "products/compute/node/service_instance.h"

#include "products/compute/node/service_changes.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    FAILURES_MAX = 3,
    INTERVAL_MIN_MS = 5000,
    BLIND_INTERVALS = 10, /* make one for a program without `health` */
    RETRY_MIN_MS = 100,
    LINGER_MS = 1000, /* for the rest of a response; servers log a visitor who hangs up */
    DOUBLINGS_MAX = 8,
    STATUS_AT = sizeof "HTTP/1.1 " - 1,
    STATUS_END = STATUS_AT + 3,
    STATUS_BAD = 400,
};

static const struct service_body *body_of(const struct instance *i)
{
    return i->version->body;
}

static uint64_t interval_ms(const struct instance *i)
{
    uint64_t ms = MAX(INTERVAL_MIN_MS, UINT64_C(1000) * body_of(i)->probe_s / FAILURES_MAX);
    return body_of(i)->health.len ? ms : BLIND_INTERVALS * ms;
}

bool instance_is_checked(const struct instance *i)
{
    return body_of(i)->health.len || body_of(i)->speaks_http;
}

bool instance_is_healthy(const struct instance *i)
{
    return i->listening_ms && i->checks.listening_ms == i->listening_ms && i->checks.has_passed;
}

bool instance_admits(const struct instance *i)
{
    return i && !i->on_trial && instance_is_healthy(i);
}

/* ---- one check ---- */

/* Most frameworks answer OPTIONS without running the application's code, so it has no effects. */
static void ask(struct instance *i)
{
#define REQUEST                                                                                              \
    "%s %.*s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: dsdn-health\r\nAccept: */*\r\nConnection: close\r\n\r\n"
    struct checks *c = &i->checks;
    const struct dsdn_view path = body_of(i)->health.len ? body_of(i)->health : bucket_key_of("/");
    char request[sizeof REQUEST + sizeof "OPTIONS" + SERVICE_HEALTH_MAX];
    assert(path.len <= SERVICE_HEALTH_MAX);
    int len = snprintf(request, sizeof request, REQUEST,
                       body_of(i)->health.len || !c->has_passed ? "GET" : "OPTIONS", (int)path.len,
                       (const char *)path.bytes);
    c->due_ms = clock_ticks() + interval_ms(i);
    c->answered_ms = 0;
    c->was_visited = false;
    if ((c->stream = mux_link_open(i->link, DSDN_GUEST_STREAM_CONNECT, NULL, 0)))
        (void)mux_write(c->stream, request, (size_t)len);
}

/* 0: the stream does not begin with a status line. */
static unsigned status_of(const struct mux_stream *stream)
{
    const uint8_t *bytes;
    char line[STATUS_END + 1] = "";
    if (mux_peek(stream, &bytes) >= STATUS_END) memcpy(line, bytes, STATUS_END);
    return strncmp(line, "HTTP/1.", strlen("HTTP/1.")) == 0 && isdigit((unsigned char)line[STATUS_AT])
               ? (unsigned)strtoul(line + STATUS_AT, NULL, 10)
               : 0;
}

static void pass(struct instance *i)
{
    struct checks *c = &i->checks;
    if (c->failures) hosted_log(i->service, DSDN_INFO, "the program is healthy again");
    c->has_passed = true;
    c->failures = 0;
    c->failure[0] = 0;
}

static void fail(struct instance *i, unsigned status)
{
    struct checks *c = &i->checks;
    const struct dsdn_view path = body_of(i)->health;
    if (!path.len)
        (void)snprintf(c->failure, sizeof c->failure, "it does not answer HTTP requests");
    else if (!status)
        (void)snprintf(c->failure, sizeof c->failure, "%.*s does not answer", (int)path.len,
                       (const char *)path.bytes);
    else
        (void)snprintf(c->failure, sizeof c->failure, "%.*s gives status %u", (int)path.len,
                       (const char *)path.bytes, status);
    if (c->has_passed && !c->failures++)
        hosted_log(i->service, DSDN_WARN, "a health check has failed: %s", c->failure);
}

static void take_answer(struct instance *i)
{
    struct checks *c = &i->checks;
    uint64_t now_ms = c->answered_ms = clock_ticks();
    unsigned status = status_of(c->stream);
    bool is_alive = status || (c->has_passed && mux_code(c->stream) < MUX_REFUSED); /* it may just hang up */
    if (body_of(i)->health.len ? status && status < STATUS_BAD : is_alive)
        pass(i);
    else
        fail(i, status);
    /* Each attempt adds to the program's log, so they become rarer. */
    c->due_ms =
        now_ms + (c->has_passed ? interval_ms(i)
                                : MIN(INTERVAL_MIN_MS, RETRY_MIN_MS + (now_ms - c->listening_ms) / 4));
}

void instance_checks_close(struct instance *i)
{
    mux_close(i->checks.stream);
    i->checks.stream = NULL;
}

static void follow_check(struct instance *i)
{
    struct checks *c = &i->checks;
    if (!c->answered_ms && (mux_peek(c->stream, NULL) >= STATUS_END || mux_is_finished(c->stream)))
        take_answer(i);
    if (c->answered_ms) {
        mux_consume(c->stream, mux_peek(c->stream, NULL));
        if (mux_is_finished(c->stream) || clock_ticks() - c->answered_ms > LINGER_MS)
            instance_checks_close(i);
    } else if (clock_ticks() >= c->due_ms) {
        fail(i, 0);
        c->due_ms = clock_ticks() + interval_ms(i);
    }
}

/* ---- all checks ---- */

/* A program that has come up before, and has no `health`, is trusted as soon as it listens. */
static void begin_checks(struct instance *i)
{
    struct checks *c = &i->checks;
    bool is_trusted = !instance_is_checked(i) || (!body_of(i)->health.len && !i->on_trial);
    instance_checks_close(i);
    *c = (struct checks){.listening_ms = i->listening_ms,
                         .has_passed = i->listening_ms && is_trusted,
                         .due_ms = is_trusted ? clock_ticks() + interval_ms(i) : 0,
                         .awaited_ms = i->listening_ms ? 0 : c->awaited_ms,
                         .late_starts = c->late_starts};
}

void instance_checks_step(struct instance *i)
{
    struct checks *c = &i->checks;
    if (c->listening_ms != i->listening_ms) begin_checks(i);
    /* The answer may be among the output that waits for the standby, and so may the news of a port. */
    if (!i->on_copy && hosted_is_holding(i->service)) {
        c->due_ms = MAX(c->due_ms, clock_ticks() + INTERVAL_MIN_MS);
        c->awaited_ms = 0;
    }
    if (c->stream) follow_check(i);
    bool is_wanted = body_of(i)->health.len || !c->has_passed || c->was_visited || c->failures;
    if (i->listening_ms && instance_is_checked(i) && !c->stream && is_wanted && clock_ticks() >= c->due_ms)
        ask(i);
    if (c->has_passed) c->late_starts = 0;
    if (c->has_passed || i->phase != INSTANCE_RUNNING || instance_is_releasing(i))
        c->awaited_ms = 0;
    else if (!c->awaited_ms)
        c->awaited_ms = clock_ticks();
}

/* A slower node may need longer than `start_seconds` for a proven version, so each restart doubles that. */
bool instance_is_hung(const struct instance *i, char why[SERVICE_TEXT_CAP])
{
    const struct checks *c = &i->checks;
    uint64_t limit_s = (uint64_t)body_of(i)->start_s << MIN(c->late_starts, DOUBLINGS_MAX);
    if (c->failures >= FAILURES_MAX)
        (void)snprintf(why, SERVICE_TEXT_CAP, "%s", c->failure);
    else if (!c->awaited_ms || clock_ticks() - c->awaited_ms <= 1000 * limit_s)
        return false;
    else if (i->listening_ms)
        (void)snprintf(why, SERVICE_TEXT_CAP, "%s",
                       *c->failure ? c->failure : "it does not answer HTTP requests");
    else
        (void)snprintf(why, SERVICE_TEXT_CAP, "the program did not listen on $PORT within %llu seconds",
                       (unsigned long long)limit_s);
    return true;
}
