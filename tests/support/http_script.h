/* http_script.h: the far side of net/http.h and the clock, played by the test.  No socket is opened, and waiting only moves the clock.
 * The program's first comment must ask for --wrap of clock_ticks, dsdn_http_start, dsdn_http_run, dsdn_http_done,
 * dsdn_http_silent_ms and dsdn_http_end_call. */
#ifndef DSDN_TESTS_SUPPORT_HTTP_SCRIPT_H
#define DSDN_TESTS_SUPPORT_HTTP_SCRIPT_H

#include "net/clock.h"
#include "net/http.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

#define assert_contains(text, part)                                                                          \
    do {                                                                                                     \
        if (!strstr(text, part)) fail_msg("\"%s\" lacks \"%s\"", text, part);                                \
    } while (0)

enum { HTTP_TOOK_US = 1500 };

/* It lives until the client ends it. */
struct dsdn_http_call {
    struct dsdn_http_call *next;
    char url[700];
    struct dsdn_http_request request;
    bool taken, done;
    struct dsdn_http_answer answer;
    uint8_t *response;
};

static struct dsdn_http_call *http_calls; /* oldest first */
static uint64_t now_ms = 1000000;

__typeof__(clock_ticks) __wrap_clock_ticks;
__typeof__(dsdn_http_start) __wrap_dsdn_http_start;
__typeof__(dsdn_http_run) __wrap_dsdn_http_run;
__typeof__(dsdn_http_done) __wrap_dsdn_http_done;
__typeof__(dsdn_http_silent_ms) __wrap_dsdn_http_silent_ms;
__typeof__(dsdn_http_end_call) __wrap_dsdn_http_end_call;

uint64_t __wrap_clock_ticks(void)
{
    return now_ms;
}

int __wrap_dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request, struct dsdn_http_call **call,
                           struct dsdn_error *error)
{
    struct dsdn_http_call **end = &http_calls;
    (void)http, (void)error;
    while (*end) end = &(*end)->next;
    *call = *end = calloc(1, sizeof **call);
    (*call)->request = *request;
    (void)snprintf((*call)->url, sizeof(*call)->url, "%s", request->url);
    return DSDN_OK;
}

int __wrap_dsdn_http_run(struct dsdn_http *http, uint32_t timeout_ms, struct dsdn_error *error)
{
    (void)http, (void)error;
    for (const struct dsdn_http_call *call = http_calls; call; call = call->next)
        if (call->done) return DSDN_OK;
    now_ms += timeout_ms;
    return DSDN_OK;
}

bool __wrap_dsdn_http_done(const struct dsdn_http_call *call, struct dsdn_http_answer *answer)
{
    if (call->done) *answer = call->answer;
    return call->done;
}

uint64_t __wrap_dsdn_http_silent_ms(const struct dsdn_http_call *call)
{
    (void)call;
    return 0;
}

void __wrap_dsdn_http_end_call(struct dsdn_http *http, struct dsdn_http_call *call)
{
    struct dsdn_http_call **at = &http_calls;
    (void)http;
    if (!call) return;
    while (*at != call) at = &(*at)->next;
    *at = call->next;
    free(call->response);
    free(call);
}

/* The oldest request that the test has not taken yet; NULL: none. */
static inline struct dsdn_http_call *http_next(void)
{
    struct dsdn_http_call *call = http_calls;
    while (call && call->taken) call = call->next;
    if (call) call->taken = true;
    return call;
}

static inline void http_fail(struct dsdn_http_call *call, enum dsdn_http_end end)
{
    assert_non_null(call);
    call->done = true;
    call->answer = (struct dsdn_http_answer){.end = end, .microseconds = HTTP_TOOK_US, .detail = ""};
}

static inline void http_reply_bytes(struct dsdn_http_call *call, long status, const void *bytes, size_t len)
{
    http_fail(call, DSDN_HTTP_ANSWERED);
    call->response = malloc(len + 1);
    memcpy(call->response, bytes, len);
    call->answer.status = status;
    call->answer.received = len;
    call->answer.body = (struct dsdn_view){call->response, len};
}

/* JSON with ' in place of ". */
static inline char *json_of(const char *text)
{
    static char json[2000];
    size_t len = strlen(text);
    assert_true(len < sizeof json);
    for (size_t i = 0; i <= len; i++) json[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    return json;
}

static inline void http_reply(struct dsdn_http_call *call, long status, const char *text)
{
    http_reply_bytes(call, status, json_of(text), strlen(text));
}

#endif
