/* http.h: POST requests to a few nodes over kept-open connections: libcurl's multi interface, bounded.
 *
 * Requests run side by side on one thread; dsdn_http_run moves them all on.  Each has a deadline of its own
 * and a bound on its answer; the answer grows as it comes, so a node that promises much and sends little
 * costs little.  An HTTP status is never a failure here: a node answers 500 with an error object in the body.
 * Redirects are not followed, https is verified (dsdn_http_configure), no other scheme is spoken.
 */
#ifndef DSDN_NET_HTTP_H
#define DSDN_NET_HTTP_H

#include "log/base.h"
#include "log/error.h"

#define DSDN_HTTP_BODY_MAX        (64u << 20) /* of an answer, unless the request says less */
#define DSDN_HTTP_CONNECTIONS_MAX 64u         /* to one host */
#define DSDN_HTTP_CONNECTIONS     32u         /* if nothing else is said; figures: docs/reference/benchmarks.md */

/* How a transfer ended.  number, name, text */
#define DSDN_HTTP_END_LIST(X)                                                                                \
    X(0, ANSWERED, "answered")                                                                               \
    X(1, RESOLVE, "the host name cannot be resolved")                                                            \
    X(2, CONNECT, "no connection")                                                                           \
    X(3, TLS, "the certificate or the encryption is not acceptable")                                         \
    X(4, TIMEOUT, "the request timed out")                                                                       \
    X(5, DROPPED, "the connection closed before the response was complete")                           \
    X(6, TOO_LARGE, "the response exceeds the size limit")                                                   \
    X(7, PROTOCOL, "the response is not HTTP")                                                                 \
    X(8, NO_MEMORY, "an allocation failed")                                                                  \
    X(9, BAD_PACKING, "the compressed response is damaged or cannot be unpacked")                            \
    X(10, UNPACKS_TOO_LARGE, "the compressed response exceeds the size limit when unpacked")

enum dsdn_http_end {
#define X(number, name, text) DSDN_HTTP_##name = (number),
    DSDN_HTTP_END_LIST(X)
#undef X
        DSDN_HTTP_END_CNT = 11
};
const char *dsdn_http_end_name(enum dsdn_http_end end); /* "DROPPED" */
const char *dsdn_http_end_text(enum dsdn_http_end end);

struct dsdn_http;
struct dsdn_http_call;

/* dsdn_http_new: at most `connections` (1 to DSDN_HTTP_CONNECTIONS_MAX; 0: DSDN_HTTP_CONNECTIONS) to one
 * host.  NO_MEMORY. */
int dsdn_http_new(uint32_t connections, struct dsdn_http **http, struct dsdn_error *error);

/* dsdn_http_free closes all connections; no call may be left. */
void dsdn_http_free(struct dsdn_http *http);

/* dsdn_http_check says whether a URL is one to talk to: http or https, a host, no user and no password in it.
 * USAGE. */
int dsdn_http_check(const char *url, struct dsdn_error *error);

/* dsdn_http_shown writes a checked URL as it may be shown: scheme, host and port, and "/..." for a path,
 * which is where hosted nodes have their key. */
void dsdn_http_shown(const char *url, char *out, size_t cap);

/* dsdn_http_exposed: requests to this URL leave the machine without encryption. */
bool dsdn_http_exposed(const char *url);

/* dsdn_http_configure sets what every outgoing connection shares on a libcurl handle, and the URL.
 *   - Certificates are verified against the system's authorities, or those of SSL_CERT_FILE and SSL_CERT_DIR.
 *   - https to another host uses the proxy of https_proxy and no_proxy.  Plain http never uses one, because
 *     the proxy would see the token.
 * False: no memory. */
bool dsdn_http_configure(void *curl, const char *url);

enum dsdn_http_coding {
    DSDN_HTTP_AS_SENT, /* says nothing about compression, and leaves the body as it comes */
    DSDN_HTTP_PLAIN,   /* asks for no compression, and undoes it if the server compresses anyway */
    DSDN_HTTP_PACKED,  /* offers every compression that libcurl can undo */
};

struct dsdn_http_request {
    const char *url;
    const char *authorization; /* a whole header line, or NULL; copied */
    struct dsdn_view body;     /* must live until the call ends */
    bool binary;               /* it is no JSON */
    size_t answer_max;         /* bytes, once unpacked; 0: DSDN_HTTP_BODY_MAX */
    uint32_t timeout_ms;       /* for all of it */
    bool once; /* not to be sent twice: goes over a connection of its own, because libcurl repeats a request
                  by itself when a kept one dies before the first byte of an answer */
    bool get;  /* GET instead of POST; no body is sent */
    /* Receives the body of a 200 response piece by piece, without a bound, instead of the answer; false ends the call as
     * DROPPED.  May be NULL. */
    bool (*stream)(void *self, const uint8_t *bytes, size_t len);
    void *self;
    uint64_t from; /* with `get` and `stream`: asks for the bytes from this offset on; see dsdn_http_is_partial */
    bool fresh;    /* asks caches to check their copy with the server */
    enum dsdn_http_coding coding;
    const char *header; /* another whole header line, or NULL; copied */
};

/* dsdn_http_start begins a request.  NO_MEMORY. */
int dsdn_http_start(struct dsdn_http *http, const struct dsdn_http_request *request,
                    struct dsdn_http_call **call, struct dsdn_error *error);

/* dsdn_http_run moves all calls on, waiting at most timeout_ms for something to happen. */
int dsdn_http_run(struct dsdn_http *http, uint32_t timeout_ms, struct dsdn_error *error);

struct dsdn_http_answer {
    enum dsdn_http_end end;
    long status;           /* ANSWERED: of HTTP */
    struct dsdn_view body; /* ANSWERED: the call's, until dsdn_http_end_call */
    uint64_t microseconds; /* from start to end */
    uint64_t received;     /* bytes of body, also of an answer that broke off */
    const char *location;  /* target of a redirect, or NULL; lives as long as the body */
    uint32_t retry_after_s; /* what Retry-After asks for; 0: nothing */
    enum dsdn_http_coding coding; /* of the request */
    bool packed;           /* the body came compressed, and the request had it unpacked */
    const char *detail;    /* TLS: libcurl's reason; else "".  The call's, until dsdn_http_end_call */
};

/* dsdn_http_tls_advice is "; " and what to do about a failed TLS handshake, or "" if the cause is unknown. */
const char *dsdn_http_tls_advice(const struct dsdn_http_answer *answer);

/* dsdn_http_done says whether a call ended, and describes the end. */
bool dsdn_http_done(const struct dsdn_http_call *call, struct dsdn_http_answer *answer);

/* A header of the response, or "".  It lives until the next call on `call`. */
const char *dsdn_http_header(const struct dsdn_http_call *call, const char *name);

/* Whether what is streamed begins at the request's `from`; it may end before the file does.  A server may send the whole file instead. */
bool dsdn_http_is_partial(const struct dsdn_http_call *call);

/* dsdn_http_silent_ms is how long the server has taken for the next DSDN_HTTP_PROGRESS bytes of its response, so a
 * trickle counts as silence.  It is measured at the last dsdn_http_run: a caller that was busy since then does not
 * blame the server.  0 while the request waits for a connection. */
#define DSDN_HTTP_PROGRESS 16384u
uint64_t dsdn_http_silent_ms(const struct dsdn_http_call *call);

/* dsdn_http_end_call forgets a call, ended or not. */
void dsdn_http_end_call(struct dsdn_http *http, struct dsdn_http_call *call);

#endif
