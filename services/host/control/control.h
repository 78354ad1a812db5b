/* control.h: a daemon's local interface (docs/reference/peers.md).
 *
 *     DATA/control.sock    replies to requests (reply.h)
 *     DATA/feed.sock       publishes the feed (feed.h), and so does --feed
 *
 * The host reaches it only through host_options.control, so that programs without it do not link nng. */
#ifndef DSDN_SERVICES_HOST_CONTROL_CONTROL_H
#define DSDN_SERVICES_HOST_CONTROL_CONTROL_H

#include "log/error.h"

#define CONTROL_SOCKET "control.sock"
#define FEED_SOCKET    "feed.sock"

struct host;

struct control_calls {
    /* Sets host->control and host->feed.  It fails if it cannot listen at --feed. */
    int (*open)(struct host *h, struct dsdn_error *error);
    /* At every tick, once the data directory is this process's.  Sockets that cannot be made are a warning, and are tried again. */
    void (*tick)(struct host *h);
    void (*close)(struct host *h); /* also if `open` failed or was not called */
};

extern const struct control_calls control_sockets;

#endif
