/* http_policy.h: how DA nodes and mirrors are read: what is retried, when to slow down, and compression.
 *
 * http_judge sorts the end of a request into a verdict.  A client retries reads by that verdict, and gives it
 * to the server's `struct http_policy`, which spaces the following requests (http_rate.h).  How long to go on
 * trying is the client's choice.  A paid request is never retried by a verdict.
 *
 * A proxy's rate limit may look like any other failure.  So a cluster of BUSY verdicts counts as a limit, on
 * trial: if a few slowdowns bring no clean run of responses, the server is merely unreliable, and gets full
 * speed again.  Nothing here does I/O or reads a clock. */
#ifndef DSDN_NET_DOWNLOAD_HTTP_POLICY_H
#define DSDN_NET_DOWNLOAD_HTTP_POLICY_H

#include "net/http.h"
#include "net/download/http_rate.h"

enum { HTTP_PAUSE_MAX_MS = 60000 };

enum http_verdict {
    HTTP_FINAL,   /* a success, or a failure that a retry would repeat */
    HTTP_BROKEN,  /* no connection, a timeout, or a response that was cut off or damaged */
    HTTP_BUSY,    /* refused without a reason: a rate limit, an outage, or something about this request */
    HTTP_LIMITED, /* refused by a rate limit, which says nothing about the request */
};

enum http_verdict http_judge(const struct dsdn_http_answer *answer);

/* The same for a response with a JSON-RPC error, whose status often says nothing. */
enum http_verdict http_judge_rpc_error(const struct dsdn_http_answer *answer, int64_t code,
                                       const char *message);

/* The same for a body that should have been JSON-RPC, and is not. */
enum http_verdict http_judge_unreadable(const struct dsdn_http_answer *answer);

/* Whether compression may be why that body is not.  libcurl does not notice a stream that ends early, and a
 * proxy may drop the header that names the coding. */
bool http_is_badly_packed(const struct dsdn_http_answer *answer);

/* What Retry-After asks for, up to HTTP_PAUSE_MAX_MS; without that header, `otherwise_ms`. */
uint64_t http_pause_ms(const struct dsdn_http_answer *answer, uint64_t otherwise_ms);

/* What is known of one server.  Zero it before use, and ask `rate` before each request. */
struct http_policy {
    struct dsdn_rate rate;
    uint32_t strain;   /* rises with each BUSY, and falls with each served request */
    uint32_t clean;    /* requests served in a row */
    uint32_t trials;   /* slowdowns for BUSY since the last clean run */
    uint64_t trial_ms; /* no trial begins earlier */
    bool packs_badly;  /* it has sent damaged compressed data */
    bool mislabels;    /* and was not understood when asked for none */
};

enum dsdn_http_coding http_policy_coding(const struct http_policy *policy);

struct http_attempt {
    const struct dsdn_http_answer *answer;
    enum http_verdict verdict;
    uint64_t round;    /* of the rate, when the request was sent */
    uint64_t pause_ms; /* for a slowdown without Retry-After */
};

void http_policy_note(struct http_policy *policy, struct http_attempt attempt, uint64_t now_ms);

#endif
