/* private.h: inside of the server: its connections and requests.  For this folder only. */
#ifndef DSDN_NET_SERVER_PRIVATE_H
#define DSDN_NET_SERVER_PRIVATE_H

#include "net/server/error_meaning.h"
#include "net/server/certificate.h"
#include "net/server/server.h"

#include <microhttpd.h>

struct dsdn_socket;

enum phase {
    PHASE_HEAD,   /* waits for a request, or for the rest of its head */
    PHASE_BODY,   /* receives a body */
    PHASE_ANSWER, /* a handler works, or its answer is sent */
    PHASE_SOCKET, /* is a WebSocket now */
};

struct connection {
    struct dsdn_server *server;
    struct MHD_Connection *mhd;
    struct connection *next, *previous;
    struct request *request;
    char *target;                    /* of its latest request, as sent; NULL: no memory */
    struct certificate *certificate; /* NULL: no TLS */
    uv_poll_t *waiting;              /* for the client's next step of the handshake; NULL: not suspended for that */
    bool in_handshake;
    enum { CALLER_UNKNOWN, CALLER_DIRECT, CALLER_OTHER } caller; /* net/server/caller.h is asked once */
    enum phase phase;
    uint64_t since_ms; /* of this phase, on the loop's clock */
    uint64_t left_ms;  /* its client had closed its side by then; 0: not seen */
    bool used;         /* had an answer already */
};

/* A streamed JSON object within its envelope. */
struct wrapped_stream {
    struct dsdn_text opening;
    dsdn_stream_read *read;
    uint64_t len;
};

struct request {
    struct dsdn_request open; /* first: what handlers see */
    struct connection *connection;
    const struct dsdn_route *route; /* NULL: `refused` says why no handler is asked */
    struct {
        unsigned status;
        const char *code;
        char message[160];
    } refused;
    bool preflight;        /* OPTIONS for a route with any_origin: the server answers it */
    uint8_t address[16];   /* of the client */
    uint64_t from;         /* its dsdn_address_network */
    struct joined *joined; /* values of headers that came in several lines */
    size_t body_cap;
    uint64_t received;    /* bytes of the body */
    uint64_t dropped_len; /* those of them that nobody wants */
    const char *method;
    struct dsdn_http_head *head;   /* made on demand */
    struct dsdn_text headers; /* of the answer: name and value in turn, each with its zero byte */
    struct MHD_Response *response;
    unsigned status;
    dsdn_stream_read *read;
    struct wrapped_stream wrapped;
    uint64_t begun_ms;
    struct dsdn_socket *socket; /* the answer makes it a WebSocket */
    uv_timer_t *timer;
    void (*then)(struct dsdn_request *r);
    bool beginning; /* route->begin was called, and the body is not read yet */
    bool held;      /* by route->begin */
    bool asked;     /* the handler was called */
    bool suspended; /* libmicrohttpd looks at it again after request_resume */
    bool dropped;
    bool expendable;
    bool malformed; /* nothing more may be read from its connection */
    char path[]; /* cut into the values of its parameters */
};

struct dsdn_server {
    struct dsdn_server_options options;
    struct MHD_Daemon *daemon;
    uv_poll_t *poll;
    uv_timer_t *deadline, *sweep;
    uint32_t handles; /* of the loop, not closed yet */
    uint16_t port;
    uint8_t address[16]; /* at which it listens */
    struct certificate_files tls;
    struct connection *connections;
    uint32_t connection_cnt, connection_max;
    uint64_t requests;
    size_t bodies;
    uint64_t away_until_ms;
    bool handshakes_moved; /* a connection is in its handshake and not suspended */
    bool again, ending;
    dsdn_error_meaning_fn *meaning; /* may be NULL */
};

/* How long a body may take of which so much has come: half a minute, and a second for each KiB.  Once the bodies
 * in memory take half of their room it has to come at 64 KiB a second: a few slow ones would keep the rest from
 * everybody, for hours. */
static inline uint64_t body_patience_ms(const struct dsdn_server *s, uint64_t received)
{
    return 30000 + received * 1000 / (s->bodies > s->options.bodies_max / 2 ? 65536 : 1024);
}

/* body_has_room: may a request have so much more memory for its body?  One address gets no more of it than stays for all
 * others; the only body that an address has here may take all that is free. */
bool body_has_room(const struct request *r, size_t more);

/* The four callbacks of libmicrohttpd. */
enum MHD_Result request_step(void *self, struct MHD_Connection *mhd, const char *path, const char *method,
                             const char *version, const char *upload, size_t *upload_len, void **context);
void request_over(void *self, struct MHD_Connection *mhd, void **context,
                  enum MHD_RequestTerminationCode why);

/* request_answer takes the response; NULL: there was no memory for it. */
void request_answer(struct request *r, unsigned status, const char *type, struct MHD_Response *response);
/* request_resume makes libmicrohttpd look at a suspended request again. */
void request_resume(struct request *r);
/* server_again has libmicrohttpd look at everything once more: what is resumed, or fits again, makes no
 * descriptor ready. */
void server_again(struct dsdn_server *s);
/* handle_close closes a handle of the loop that was allocated for itself, and frees it. */
void handle_close(struct dsdn_server *s, uv_handle_t *handle);
void connection_phase(struct connection *c, enum phase phase);
/* connection_end closes it soon, from anywhere. */
void connection_end(struct connection *c);

/* handshake.c.  handshakes_suspend follows each MHD_run; handshake_resume does nothing to a connection that it did not suspend. */
void handshake_begin(struct connection *c);
void handshakes_suspend(struct dsdn_server *s);
void handshake_resume(struct connection *c);

/* route_find finds the row for method and path and reads its parameters into r->open.values, cutting r->path;
 * or says in r->refused why there is none. */
void route_find(const struct dsdn_route *routes, struct request *r, const char *method);

/* envelope/answer.c.  envelope_check follows route_find.  envelope_answer returns false if the caller is to send the plain response.
 * envelope_stream may replace r->read, and returns the length of what that gives. */
void envelope_check(struct request *r);
bool envelope_answer(struct request *r, unsigned status, const char *type, const char *plain, size_t len);
uint64_t envelope_stream(struct request *r, unsigned status, const char *type, uint64_t len);

void request_refuse(struct request *r, unsigned status, const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
