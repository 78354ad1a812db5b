/* channel.h: an nng socket with one listener or dialer: request and reply, or publish and subscribe.
 *
 * nng has threads of its own, but they call nothing of ours, so a channel is used from one thread and is polled.  A
 * channel that listens never waits to send or receive. */
#ifndef DSDN_NET_CHANNEL_CHANNEL_H
#define DSDN_NET_CHANNEL_CHANNEL_H

#include "log/json.h"

enum channel_kind { CHANNEL_REPLY, CHANNEL_PUBLISH, CHANNEL_REQUEST, CHANNEL_SUBSCRIBE };

enum {
    CHANNEL_CLIENTS_MAX = 256,
    CHANNEL_REQUEST_MAX = 4096,   /* a client that sends more is disconnected */
    CHANNEL_REPLY_MAX = 64 << 20,
    CHANNEL_QUEUE = 512,          /* messages that wait for one subscriber; beyond that it loses the oldest */
    CHANNEL_URL_CAP = 128,
};

struct channel;

/* channel_url names a socket in an open directory, by way of /proc if the path is too long for a socket address. */
void channel_url(const char *dir, int dir_fd, const char *name, char out[CHANNEL_URL_CAP]);

/* url: ipc://PATH, which gets mode 0600 and replaces a socket that nobody listens on; tcp://HOST:PORT; or ws://HOST:PORT/PATH.
 * USAGE, IO. */
int channel_listen(enum channel_kind kind, const char *url, struct channel **channel, struct dsdn_error *error);
/* channel_dial fails with AGAIN if nobody listens.  A connection that ends later is made again, at the latest after
 * channel_receive has waited in vain for a second. */
int channel_dial(enum channel_kind kind, const char *url, struct channel **channel, struct dsdn_error *error);
/* channel_close waits for a second at most.  NULL is fine. */
void channel_close(struct channel *c);

/* channel_check is due once a second.  It replaces a listener that has stopped accepting, or whose file was removed; its
 * clients have to reconnect. */
void channel_check(struct channel *c);

bool channel_is_connected(const struct channel *c);
/* channel_receive replaces *out with the next message.  False: there is none. */
bool channel_receive(struct channel *c, uint32_t wait_ms, struct dsdn_text *out);
/* channel_send drops what cannot be queued. */
void channel_send(struct channel *c, const void *bytes, size_t len);

#endif
