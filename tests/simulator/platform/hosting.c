/* hosting.c: the transport of requests about services. */
#include "tests/simulator/platform/hosting.h"

#include "net/mux/call.h"
#include "tests/simulator/platform/private.h"

#include <stdlib.h>

struct service_status (*hosting_answer)(enum service_request kind);

struct mux_call {
    uv_timer_t timer; /* first */
    enum service_request kind;
    void (*done)(void *self, const struct mux_response *response);
    void *self;
};

static void free_call(uv_handle_t *timer)
{
    free(timer);
}

WRAP(void, mux_call_cancel, (struct mux_call * call))
{
    if (call) uv_close((uv_handle_t *)&call->timer, free_call);
}

static void respond(uv_timer_t *timer)
{
    struct mux_call *call = (struct mux_call *)timer;
    struct mux_response response = {.code = MUX_LOST};
    if (hosting_answer && (response.bytes = calloc(1, SERVICE_STATUS_MAX + 1))) {
        const struct service_status status = hosting_answer(call->kind);
        response.code = MUX_OK;
        response.len = service_status_encode(&status, response.bytes);
    }
    call->done(call->self, &response);
    mux_call_cancel(call);
}

WRAP(struct mux_call *, mux_call_start,
     (struct mux_link * link, const struct mux_request *request,
      void (*done)(void *self, const struct mux_response *response), void *self))
{
    struct mux_call *call = malloc(sizeof *call);
    if (!call) return NULL;
    *call = (struct mux_call){.kind = request->kind, .done = done, .self = self};
    (void)uv_timer_init(mux_link_loop(link), &call->timer);
    (void)uv_timer_start(&call->timer, respond, 1, 0);
    return call;
}
