/* http_rate.h: how fast requests may be sent to a server that limits them.
 *
 * There is no limit until the server refuses a request (http_policy.h).  Then nothing is sent for the pause
 * that it asks for, and after that requests are spaced at a little under the rate that it has been seen to
 * serve.  The rate climbs back, slowly at first, so a constant limit costs one refusal in dozens of requests,
 * and one that was lifted is forgotten within minutes.
 *
 * Times are monotonic milliseconds.  A zeroed struct is a server that has refused nothing. */
#ifndef DSDN_NET_DOWNLOAD_HTTP_RATE_H
#define DSDN_NET_DOWNLOAD_HTTP_RATE_H

#include "log/base.h"

struct dsdn_rate {
    double
        limit; /* requests a second that the server served up to its last refusal; 0: it has refused none */
    double next_ms;   /* when the next request is due */
    uint64_t open_ms; /* the end of the last pause */
    uint64_t round;   /* pauses so far */
    uint32_t strikes; /* pauses in a row without a served request before them */
    /* Requests that were served: since the last pause, and since recent_ms. */
    uint64_t served, recent, recent_ms;
};

/* dsdn_rate_take returns 0 and counts a request as sent if one may be sent now, and otherwise the
 * milliseconds to wait. */
uint64_t dsdn_rate_take(struct dsdn_rate *rate, uint64_t now_ms);

/* dsdn_rate_served notes a response that is not a refusal. */
void dsdn_rate_served(struct dsdn_rate *rate, uint64_t now_ms);

/* dsdn_rate_refused notes the refusal of a request that was sent in `round`.  Requests that were under way
 * together count once. */
void dsdn_rate_refused(struct dsdn_rate *rate, uint64_t round, uint64_t now_ms, uint64_t pause_ms);

#endif
