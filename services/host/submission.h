/* submission.h: one bundle on its way to a coordinator, by POST /bundles or through the peers.
 *
 *     submission_start(&s, coordinators, bundle, &error);
 *     do coordinators_turn(coordinators, ...);
 *     while (submission_poll(&s) == SUBMISSION_PENDING);
 *     submission_end(&s);
 *
 * Each URL is tried once, and so are the peers, which advance with p2p_turn.  The route that worked last is the first.
 * Whether and when to try again is up to the caller. */
#ifndef DSDN_SERVICES_HOST_SUBMISSION_H
#define DSDN_SERVICES_HOST_SUBMISSION_H

#include "services/host/coordinators.h"

enum submission_result {
    SUBMISSION_PENDING,
    SUBMISSION_ACCEPTED,
    SUBMISSION_DUPLICATE,   /* its nonce is in use, by this bundle or another: the log will show which */
    SUBMISSION_REFUSED,     /* by a coordinator, with one of its codes */
    SUBMISSION_FOREIGN,     /* the response is not a coordinator's: a proxy's redirect or error page, or a wrong URL */
    SUBMISSION_BUSY,        /* a coordinator runs but has no room for it now */
    SUBMISSION_UNAVAILABLE, /* no connection, a timeout, or a server error, at every coordinator */
};

struct submission {
    struct coordinators *coordinators;
    struct dsdn_view bundle;
    struct dsdn_http_call *call;
    struct delivery *delivery; /* in place of `call`, while the peers have it */
    char *body;                /* their answer, as POST /bundles would give it */
    uint32_t at, tried;        /* of the URLs */
    bool tried_peers;
    struct {
        struct dsdn_http_call *call; /* NULL: none */
        struct dsdn_http_answer answer;
    } cut_off; /* an acceptance by a coordinator that cannot pass the bundle on; it counts only if no other route works */
    enum submission_result result;
    struct dsdn_error error;        /* why it was not accepted; safe to print */
    struct dsdn_http_answer answer; /* the last response, until submission_end */
};

/* From submission_start until submission_end. */
static inline bool submission_is_open(const struct submission *s)
{
    return s->call || s->delivery;
}

/* submission_start: the bundle's bytes must live until submission_end.  A bundle that was just accepted and is submitted
 * again did not reach the log, so it goes to the next coordinator.  NO_MEMORY. */
int submission_start(struct submission *s, struct coordinators *c, struct dsdn_view bundle, struct dsdn_error *error);
enum submission_result submission_poll(struct submission *s);
/* submission_end also cancels one that is pending.  It does nothing to a zeroed one. */
void submission_end(struct submission *s);

/* submission_classify interprets one response of `url`, and describes in *error anything but acceptance. */
enum submission_result submission_classify(const char *url, const struct dsdn_http_answer *answer, struct dsdn_error *error);

/* submission_status_of is the HTTP status for an answer of the pool (enum dsdn_pool_answer). */
unsigned submission_status_of(unsigned answer);

#endif
