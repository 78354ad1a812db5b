/* call.h: a stream as one request and one response, each of which ends with a half close. */
#ifndef DSDN_NET_MUX_CALL_H
#define DSDN_NET_MUX_CALL_H

#include "log/base.h"
#include "net/mux/link.h"

struct mux_request {
    uint8_t kind;
    struct dsdn_view head, body; /* copied */
    size_t response_max;         /* a longer response is MUX_FAILED */
    uint32_t timeout_ms;         /* for all of it, connecting included; then MUX_LOST */
};

struct mux_response {
    enum mux_code code;
    char reason[MUX_REASON_MAX + 1];
    uint8_t *bytes; /* with MUX_OK: the receiver frees them.  A zero byte follows them. */
    size_t len;
};

struct mux_call;

/* mux_call_start calls `done` once, from the loop; the call is gone after that.  NULL: no memory. */
struct mux_call *mux_call_start(struct mux_link *l, const struct mux_request *request,
                                void (*done)(void *self, const struct mux_response *response), void *self);
/* `done` is not called.  The loop must run once more.  NULL is fine. */
void mux_call_cancel(struct mux_call *c);

/* mux_call runs the link's loop until the call has ended, and returns response->code.  Not for use in a callback of that loop. */
enum mux_code mux_call(struct mux_link *l, const struct mux_request *request, struct mux_response *response);

#endif
