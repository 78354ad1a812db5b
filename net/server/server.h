/* server.h: HTTP/1.1 for every program that listens: routes in, answers out, on a libuv loop.
 *
 *     static void on_node(void *self, struct dsdn_request *r)
 *     {
 *         const struct node *n = node_find(self, r->values[0].id);
 *         if (!n) dsdn_answer_error(r, 404, "NOT_FOUND", "no such node");
 *         else    dsdn_answer(r, 200, "text/plain", n->label, n->label_len);
 *     }
 *     static const struct dsdn_route routes[] = {
 *         {.method = "GET", .path = "/node/{id}", .answer = on_node, .params = {{"id", DSDN_PARAM_ID}}},
 *         {.method = NULL}};
 *
 * One thread.  A handler runs when the whole request is there.  It answers at once, or keeps r and answers
 * later from the same loop; r lives until its `gone` was called.  Meanwhile others are served: nobody waits
 * for anybody.
 *
 * The server does what HTTP asks for: chunked bodies, Expect: 100-continue, HEAD for every GET, connections
 * that stay open, requests sent ahead of answers, HTTP/1.0.  What a client gets wrong is answered as
 * {"code":..,"message":..}, and no handler sees it: 400 a parameter of another kind, 404 no such path, 405
 * another method, 413 a body above its bound, 503 no room for it.
 *
 * Limits: 32 KiB for a request's head, which has 10 seconds on a new connection and a minute on a used one; a
 * body has 30 seconds and one more for each KiB (for 64, when much is coming in); a client that takes nothing of its answer for a minute is
 * cut off.  When no more connections fit, the one that has been idle for longest makes room.
 *
 * Over libmicrohttpd: its epoll descriptor and its next deadline are watched by the loop. */
#ifndef DSDN_NET_SERVER_SERVER_H
#define DSDN_NET_SERVER_SERVER_H

#include "log/json.h"
#include "net/server/head.h"

#include <sys/types.h>
#include <uv.h>

#define DSDN_PARAMS_MAX         4u
#define DSDN_SERVER_CONNECTIONS 4096u
#define DSDN_SERVER_FILES       128u /* files of a process that connections leave free */

enum dsdn_param_kind {
    DSDN_PARAM_TEXT,
    DSDN_PARAM_U64, /* decimal */
    DSDN_PARAM_ID,  /* 64 hex digits */
    DSDN_PARAM_REST, /* text: the rest of the path, which may be empty or have slashes */
};

/* A parameter: {name} in the path, or else of the query; one of the query may be left out. */
struct dsdn_param {
    const char *name; /* NULL: none */
    enum dsdn_param_kind kind;
};

struct dsdn_value {
    bool given;
    const char *text; /* as the client wrote it, percent-decoded */
    uint64_t number;
    uint8_t id[32];
};

/* Which JSON responses of a route a client can have in three parts (net/envelope.h). */
enum dsdn_envelope_scope {
    DSDN_ENVELOPE_ALL,
    DSDN_ENVELOPE_ERRORS, /* those of dsdn_answer_error: the others are users' content */
    DSDN_ENVELOPE_NONE,   /* the route belongs to a user's application or to a foreign protocol */
};

struct dsdn_envelope;
struct dsdn_server;
struct dsdn_request;

struct dsdn_route {
    const char *method; /* "GET", which is HEAD too; "*": any.  NULL ends the table */
    const char *path;   /* "/node/{id}"; "*": any */
    void (*answer)(void *self, struct dsdn_request *r);
    struct dsdn_param params[DSDN_PARAMS_MAX];
    size_t body_max; /* 0: the request has none, whatever comes is dropped */
    bool any_origin; /* web pages of any origin may call it (CORS); the server answers their preflight requests */
    bool any_phase;  /* dsdn_server_options.admit is not asked */
    bool admin;      /* it acts on the caller's word alone: 403 NOT_LOCAL unless dsdn_request_is_admin */
    bool cut;        /* a longer body is no error: the handler gets its beginning */
    /* For bodies that are not to be held in memory: each piece is handed over as it comes, and `answer` is
     * called behind the last one.  Returns how many bytes were taken; what is left comes again after
     * dsdn_request_more.  It may answer early: the rest of the body is dropped then. */
    size_t (*take)(void *self, struct dsdn_request *r, const uint8_t *bytes, size_t len);
    /* Called when the head is there, before `100 Continue` and before `take`; `admit` is asked first.  It may answer, and neither `take`
     * nor `answer` is called then.  If it returns false without an answer, the request waits for dsdn_request_more or an answer.  An
     * answer goes out at once if the client waits for `100 Continue` or announces over 64 MiB, and otherwise after the body is dropped. */
    bool (*begin)(void *self, struct dsdn_request *r);
    /* If this returns false, the table is searched as if it lacked the row.  It may read the request's headers.  May be NULL. */
    bool (*applies)(void *self, const struct dsdn_request *r);
    enum dsdn_envelope_scope envelope;
    bool without_token; /* it also answers those whom dsdn_server_options.authorizes refuses */
};

struct dsdn_request {
    struct dsdn_server *server;
    const struct dsdn_route *route;
    struct dsdn_value values[DSDN_PARAMS_MAX]; /* in the order of route->params */
    uint8_t *body;                             /* NULL when body_len is 0 */
    size_t body_len;
    bool head;   /* HEAD: the answer's body is not sent */
    void *state; /* the handler's */
    /* Called once, when the request is over: answered, or its client went away.  r is no more after it. */
    void (*gone)(struct dsdn_request *r);
    enum dsdn_envelope_scope envelope; /* the route's, unless the handler changes it */
    /* Set by a handler that answers from another state than the server's newest: the number of batches in that state. */
    bool has_position;
    uint64_t position;
    /* For whoever makes it wait for a newer state: since when, and for how many batches. */
    uint64_t held_ms, awaited;
    bool outdated; /* it is answered from a state that lacks batches, so the server sends 503 in place of 404 */
};

struct dsdn_server_options {
    uv_loop_t *loop;
    const char *host; /* a name or an address of this machine; [::1] and ::1 are the same */
    uint16_t port;    /* 0: a free one */
    const struct dsdn_route *routes;
    void *self;               /* handed to the handlers */
    uint32_t connections_max; /* 0: DSDN_SERVER_CONNECTIONS.  Never more than there may be files, less
                                 DSDN_SERVER_FILES */
    size_t bodies_max;        /* bytes of all bodies in memory; 0: 64 MiB.  An address has no more than is free,
                                 unless it is for a single one */
    bool proxy;               /* every request comes through a reverse proxy that appends to X-Forwarded-For */
    /* Called before the handler of a route without `any_phase`; false: it has answered instead.  May be NULL. */
    bool (*admit)(void *self, struct dsdn_request *r);
    /* Called for the same routes when the head is there, and again every few ms while it returns true.  It may answer.  May be NULL. */
    bool (*holds)(void *self, struct dsdn_request *r);
    /* Who may use `admin` routes besides this host: a list for net/networks.h, or "any".  NULL: nobody. */
    const char *admin_from;
    /* PEM files with a certificate chain and its key: the server speaks HTTPS only.  They are read again when they change. */
    const char *tls_cert, *tls_key;
    /* Called after that, with the reason if the previous certificate stays in use.  May be NULL. */
    void (*renewed)(void *self, const struct dsdn_error *why);
    /* Not NULL: somebody else listens at this IP address (16 bytes) and `port`, and calls dsdn_server_adopt. */
    const uint8_t *adopts_at;
    /* For large bodies: a connection has 256 KiB instead of 32 for heads and pieces of bodies, so that it needs fewer system calls.
     * The socket's own buffers are left to the kernel, which grows them further than SO_RCVBUF may. */
    bool bulk;
    /* Writes the members of `audit`.  NULL: the server has no three-part responses. */
    void (*audit)(void *self, const struct dsdn_envelope *e, struct dsdn_text *t);
    /* Asked as soon as a request's head is there, whatever its path.  False: it gets 401 UNAUTHORIZED, and its body is dropped, unless
     * its route is `without_token`; then it only gets no envelope.  May be NULL. */
    bool (*authorizes)(void *self, const struct dsdn_request *r);
};

/* dsdn_server_new listens, and raises the process' soft limit of open files to the hard one.  USAGE for a
 * host that is none, IO when the port cannot be had, MALFORMED for TLS files that cannot be used. */
int dsdn_server_new(const struct dsdn_server_options *options, struct dsdn_server **server,
                    struct dsdn_error *error);
/* dsdn_server_free ends every connection, calling `gone`, and runs the loop until its handles are closed. */
void dsdn_server_free(struct dsdn_server *server);
uint16_t dsdn_server_port(const struct dsdn_server *server);

/* dsdn_server_adopt takes over an accepted socket of which nothing has been read, and closes it if there is no room. */
void dsdn_server_adopt(struct dsdn_server *server, int fd, const struct sockaddr *from, socklen_t len);

/* dsdn_server_away closes every connection and lets nobody in for so long: what a restart looks like. */
void dsdn_server_away(struct dsdn_server *server, uint64_t ms);

/* dsdn_server_authorize_again cuts off the requests under way that `authorizes` would refuse now. */
void dsdn_server_authorize_again(struct dsdn_server *server);

struct dsdn_server_stats {
    uint32_t connections, connections_max;
    uint64_t requests; /* answered, or given up */
    size_t bodies;     /* bytes of request bodies in memory */
};
struct dsdn_server_stats dsdn_server_stats(const struct dsdn_server *server);

/* ---- the request ---- */

/* dsdn_request_header finds a header whatever its case; NULL: not there.  Several lines of one name are joined
 * with commas (RFC 9110, 5.3).  Lives as long as the request. */
const char *dsdn_request_header(const struct dsdn_request *r, const char *name);
/* dsdn_request_head gives method, target and header lines as they were sent.  Lives as long as the request.  NULL: no memory. */
const struct dsdn_http_head *dsdn_request_head(const struct dsdn_request *r);
/* dsdn_request_query finds a parameter of the query that the route does not list. */
const char *dsdn_request_query(const struct dsdn_request *r, const char *name);

/* dsdn_request_address writes who asks: an IPv6 address, or ::ffff:a.b.c.d for IPv4.  With
 * options.proxy it is the address that the proxy reports, or the proxy's own if it reports none. */
void dsdn_request_address(const struct dsdn_request *r, uint8_t out[16]);

/* dsdn_request_is_admin: the request comes from this host or from options.admin_from, and neither through a proxy nor from a
 * web page. */
bool dsdn_request_is_admin(const struct dsdn_request *r);

/* dsdn_request_after calls `then` once after so many ms, unless the request is gone by then.  One at a time:
 * another call replaces it. */
void dsdn_request_after(struct dsdn_request *r, uint64_t ms, void (*then)(struct dsdn_request *r));

/* dsdn_request_cut ends the connection without an answer, or in the middle of it. */
void dsdn_request_cut(struct dsdn_request *r);

/* ---- the answer: one a request ---- */

/* dsdn_answer_header adds a header to the answer that comes next, and copies both strings.  The value may be empty.  Control characters
 * in it become spaces; a header whose name is no token, or is Content-Length or Transfer-Encoding, is left out. */
void dsdn_answer_header(struct dsdn_request *r, const char *name, const char *value);

/* dsdn_answer copies the bytes.  type NULL: no Content-Type. */
void dsdn_answer(struct dsdn_request *r, unsigned status, const char *type, const void *bytes, size_t len);
/* dsdn_answer_text takes the text's memory; a text that failed becomes a 503. */
void dsdn_answer_text(struct dsdn_request *r, unsigned status, const char *type, struct dsdn_text *text);
/* dsdn_answer_error answers {"code":code,"message":message}. */
void dsdn_answer_error(struct dsdn_request *r, unsigned status, const char *code, const char *message);

#define DSDN_STREAM_WAIT 0    /* nothing yet: dsdn_request_more says when */
#define DSDN_STREAM_END  (-1) /* that was all */
#define DSDN_STREAM_BREAK                                                                                    \
    (-2) /* it cannot be completed: the connection is closed, so that the client sees it */
#define DSDN_STREAM_OPEN UINT64_MAX

/* dsdn_answer_stream answers with a body of len bytes (DSDN_STREAM_OPEN: nobody knows) that is made while it
 * is sent.  read puts at most cap bytes that begin at offset `at` into out and returns how many, or one of
 * the words above. */
typedef ssize_t dsdn_stream_read(struct dsdn_request *r, uint64_t at, char *out, size_t cap);
void dsdn_answer_stream(struct dsdn_request *r, unsigned status, const char *type, uint64_t len,
                        dsdn_stream_read *read);
/* dsdn_answer_not_modified answers 304.  len: of the body that a 200 would have, or DSDN_STREAM_OPEN. */
void dsdn_answer_not_modified(struct dsdn_request *r, uint64_t len);
/* dsdn_request_more goes on with a stream that had nothing, a body that was not taken, or a request that `begin` held. */
void dsdn_request_more(struct dsdn_request *r);

#endif
