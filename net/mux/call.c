#include "net/mux/call.h"

#include "log/array.h"

#include <stdio.h>
#include <stdlib.h>

struct mux_call {
    struct mux_stream *stream;
    uv_timer_t deadline;
    void (*done)(void *self, const struct mux_response *response);
    void *self;
    struct mux_response response; /* until the end, its code and reason are those for the deadline */
    size_t response_max, response_cap, body_len, sent_len;
    uint8_t body[];
};

static void on_closed(uv_handle_t *deadline)
{
    free(deadline->data);
}

static void set_result(struct mux_response *response, enum mux_code code, const char *reason)
{
    response->code = code;
    (void)snprintf(response->reason, sizeof response->reason, "%s", reason);
}

static void release(struct mux_call *c)
{
    mux_reset(c->stream, c->response.code ? MUX_FAILED : MUX_OK, NULL);
    uv_close((uv_handle_t *)&c->deadline, on_closed);
    if (!c->response.code) return;
    free(c->response.bytes);
    c->response.bytes = NULL;
    c->response.len = 0;
}

static void on_deadline(uv_timer_t *deadline)
{
    struct mux_call *c = deadline->data;
    release(c);
    c->done(c->self, &c->response);
}

static void send_body(struct mux_call *c)
{
    c->sent_len += mux_write(c->stream, c->body + c->sent_len, c->body_len - c->sent_len);
    if (c->sent_len == c->body_len) mux_finish(c->stream);
}

/* Returns NULL, or why it failed. */
static const char *collect(struct mux_call *c)
{
    struct mux_response *r = &c->response;
    size_t len = mux_peek(c->stream, NULL);
    if (len > c->response_max - r->len) return "the response is too long";
    if (!ARRAY_RESERVE(r->bytes, c->response_cap, r->len + len + 1)) return "out of memory";
    r->len += mux_read(c->stream, r->bytes + r->len, len);
    r->bytes[r->len] = 0;
    return NULL;
}

static void on_stream(void *self, struct mux_stream *s)
{
    struct mux_call *c = self;
    send_body(c);
    const char *why = collect(c);
    if (!why && !mux_at_end(s)) return;
    set_result(&c->response, why ? MUX_FAILED : mux_code(s), why ? why : mux_reason(s));
    release(c);
    c->done(c->self, &c->response);
}

struct mux_call *mux_call_start(struct mux_link *l, const struct mux_request *request,
                                void (*done)(void *self, const struct mux_response *response), void *self)
{
    struct mux_call *c = malloc(sizeof *c + request->body.len);
    if (!c) return NULL;
    *c = (struct mux_call){
        .done = done, .self = self, .response_max = request->response_max, .body_len = request->body.len};
    if (c->body_len) memcpy(c->body, request->body.bytes, c->body_len);
    c->stream = mux_link_open(l, request->kind, request->head.bytes, request->head.len);
    if (c->stream) {
        set_result(&c->response, MUX_LOST, "the request timed out");
        mux_watch(c->stream, on_stream, c);
        send_body(c);
    } else {
        set_result(&c->response, MUX_UNREACHED,
                   mux_link_failure(l) ? mux_link_failure(l) : "cannot open a stream");
    }
    uv_update_time(mux_link_loop(l));
    (void)uv_timer_init(mux_link_loop(l), &c->deadline);
    c->deadline.data = c;
    (void)uv_timer_start(&c->deadline, on_deadline, c->stream ? request->timeout_ms : 0, 0);
    return c;
}

void mux_call_cancel(struct mux_call *c)
{
    if (c) release(c);
}

static void keep_response(void *self, const struct mux_response *response)
{
    *(struct mux_response *)self = *response;
}

enum mux_code mux_call(struct mux_link *l, const struct mux_request *request, struct mux_response *response)
{
    uv_loop_t *loop = mux_link_loop(l);
    *response = (struct mux_response){.code = MUX_CODE_CNT};
    if (!mux_call_start(l, request, keep_response, response))
        set_result(response, MUX_UNREACHED, "out of memory");
    while (response->code == MUX_CODE_CNT) (void)uv_run(loop, UV_RUN_ONCE);
    return response->code;
}
