/* listener.h: one TCP port for several protocols.  The first byte decides: 0x16 is TLS, where ALPN names the protocol; a capital
 * letter is HTTP.  A connection without a handler is closed.  GET /p2p opens a WebSocket for anybody,
 * which carries TLS or a guest (docs/formats/transports.md).
 *
 * Until a connection is handed over, it has LISTENER_HANDSHAKE_MS, and counts against the limits on pending connections and on
 * the rate of handshakes (docs/reference/peers.md).  One thread. */
#ifndef DSDN_NET_LINK_LISTENER_H
#define DSDN_NET_LINK_LISTENER_H

#include "net/link/connection.h"

#include <uv.h>

enum {
    LISTENER_HANDSHAKE_MS = 5000,
    LISTENER_PENDING = 256,        /* connections that are not handed over yet */
    LISTENER_HOST_PENDING = 64,    /* of one address (ip_host) */
    LISTENER_HOST_SILENT = 8,      /* of those, without a first byte */
    LISTENER_LOCAL_PENDING = 1024, /* from loopback, which no other limit counts */
    LISTENER_HOST_RATE = 8,        /* handshakes a second; more wait for their turn */
    LISTENER_HOST_BURST = 32,
    LISTENER_GROUP_RATE = 50, /* for the strangers of one group (ip_group), unless it is private */
    LISTENER_STRANGERS_RATE = 200,
};

struct listener;

struct listener_options {
    uv_loop_t *loop;
    const char *address;       /* HOST:PORT; the host * means every IPv4 and IPv6 address; port 0: any free one */
    struct identity *identity; /* must outlive the listener; NULL: TLS is refused */
    /* Whether a registered participant was seen at this address: those do not share the strangers' handshake rate.  May be NULL. */
    bool (*is_known)(void *self, const struct ip_port *from);
    void *self;
    bool limit_loopback; /* for tests: loopback addresses count like any other */
};

int listener_open(const struct listener_options *options, struct listener **listener, struct dsdn_error *error);
/* The loop must run once more afterwards.  NULL is fine. */
void listener_close(struct listener *l);

struct ip_port listener_address(const struct listener *l);

/* listener_handle gives the open connections of a protocol to `take`, which owns them from then on.  NULL: to nobody. */
void listener_handle(struct listener *l, enum connection_protocol protocol, void (*take)(void *self, struct connection *c),
                     void *self);

/* listener_handle_circuits gives `take` the sockets whose first byte, still unread, opens a circuit (relay.h). */
void listener_handle_circuits(struct listener *l, void (*take)(void *self, int fd, const struct ip_port *from), void *self);

/* listener_handle_guests does so for browsers.  Their connections prove no key. */
void listener_handle_guests(struct listener *l, void (*take)(void *self, struct connection *c), void *self);

/* listener_adopt takes a stream that came by another way, such as a WebSocket or a relay's circuit.  The listener is its TLS server;
 * HTTP is not served on it.  It counts against the limits of stream->remote.address. */
void listener_adopt(struct listener *l, const struct connection_stream *stream);

/* listener_add_quic also serves QUIC, on the UDP port with the same address and number, under the same limits and with the same
 * handlers.  The port stays open until the identity and its connections are gone.  IO. */
int listener_add_quic(struct listener *l, struct dsdn_error *error);

/* listener_handle_http does so for all other HTTP, of which nothing has been read.  Only connections that were made to the IP address
 * of `at` are given to `take`, or all if that is unspecified.  Any other is answered with 403. */
void listener_handle_http(struct listener *l, const struct ip_port *at, void (*take)(void *self, int fd, const struct ip_port *from),
                          void *self);
/* listener_report_readiness answers GET /ready on those others, and on all if nobody handles HTTP.  *code is read at each request
 * (readiness.h). */
void listener_report_readiness(struct listener *l, const char *const *code);
/* True if `at` is not a loopback address. */
bool listener_serves_http_to_others(const struct listener *l);

#endif
