/* forward.h: passes one request of the server (net/server/server.h) to a stream that leads to an HTTP server, and
 * its response back.
 *
 * Both bodies are decoded and framed anew, and flow only as fast as their reader.  The server cannot send
 * before a request has ended, so a response that begins earlier is held in memory.  A request is sent again
 * only if none of it has reached the program, or once if it is idempotent.  One thread. */
#ifndef DSDN_NET_PROXY_FORWARD_H
#define DSDN_NET_PROXY_FORWARD_H

#include "net/mux/mux.h"
#include "net/mux/watch.h"
#include "net/proxy/rewrite.h"
#include "net/server/proxying.h"

enum {
    FORWARD_RESPONSE_MS = 10 * 60 * 1000, /* without progress, before a response begins */
    FORWARD_IDLE_MS = 60 * 60 * 1000,     /* without a byte after that, also in a WebSocket */
    FORWARD_HELD_MAX = 128 << 20,         /* of all early responses; each gets no more than stays free */
};

struct forward;

/* What all requests share.  Set the first group and zero the rest.  The callbacks must not free the request.
 */
struct forwarder {
    uv_loop_t *loop;
    /* The stream has carried a whole exchange, and is now the callee's. */
    void (*reuse)(struct forward *f, struct mux_stream *s);
    /* The stream was of no use.  The callee calls forward_attach or forward_refuse, now or later. */
    void (*retry)(struct forward *f, enum mux_code code, const char *reason);

    uint64_t now_ms; /* the owner keeps it current */
    size_t held_bytes;
    uint64_t failed, broken, repeated, bytes_in, bytes_out; /* since the start */
    uint32_t tunnel_cnt;
};

enum forward_phase { FORWARD_UNATTACHED, FORWARD_ASKING, FORWARD_ANSWERING, FORWARD_TUNNEL, FORWARD_OVER };

/* It is the request's `state`.  The owner reads the first group. */
struct forward {
    struct dsdn_request *request;
    enum forward_phase phase;
    bool repeated; /* it must now get a new stream */

    struct forwarder *all;
    struct visitor visitor;
    struct mux_stream *stream;
    uint64_t progress_ms;
    bool reused, idempotent, websocket;
    bool paused; /* the server waits for dsdn_request_more */

    struct message_body upload;
    struct dsdn_text out; /* all of the request so far, unless `is_partial` */
    size_t sent_len;
    bool is_partial, has_ended;
    bool discards; /* the service does not want the rest */

    size_t scanned;
    bool has_responded; /* with a byte at least */
    struct message *response;
    struct message_body download;
    struct dsdn_text held; /* the decoded start of the body, or the head that opens a WebSocket */
    size_t held_at, held_charge;

    struct dsdn_tunnel tunnel;
    bool may_read;
    struct fd_watch watch;
};

/* forward_begin takes a request that `begin` holds.  False: it is malformed, and has been answered.  Call
 * forward_free in any case. */
bool forward_begin(struct forward *f, struct forwarder *all, struct dsdn_request *r);
/* For the request's `gone`. */
void forward_free(struct forward *f);

/* These two end the phase UNATTACHED.  reused: the stream has carried another request. */
void forward_attach(struct forward *f, struct mux_stream *s, bool reused);
/* In a later phase forward_refuse ends the request as well, by closing its connection if the response has
 * begun. */
void forward_refuse(struct forward *f, unsigned status, const char *code, const char *message);

/* forward_abandon gives up the stream as if its link were lost. */
void forward_abandon(struct forward *f, const char *why);
/* forward_check_time applies the time limits. */
void forward_check_time(struct forward *f);

/* `take` and `answer` of the route. */
size_t forward_take(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len);
void forward_end_request(void *self, struct dsdn_request *r);

#endif
