/* connection.h: a byte stream that never blocks: TLS 1.3 between two identities, or the WebSocket of a guest, who has none.
 *
 * A connection belongs to no event loop, so a listener can hand it to any.  Its owner watches connection_fd.  When the connection
 * has opened, and after a read that filled its buffer, the owner reads without waiting for the descriptor, because TLS may hold
 * more.  No call raises SIGPIPE. */
#ifndef DSDN_NET_LINK_CONNECTION_H
#define DSDN_NET_LINK_CONNECTION_H

#include "net/link/identity.h"
#include "net/link/ip.h"

#include <sys/types.h>
#include <sys/uio.h>

enum connection_protocol {
    CONNECTION_PEER,     /* TLS, ALPN dsdn/1: a peer link */
    CONNECTION_RPC,      /* TLS, ALPN dsdn-sp/1: the messages of net/rpc/wire.h */
    CONNECTION_PUNCH,    /* QUIC only, ALPN dsdn-punch/1: punch.h */
    CONNECTION_SERVICE,  /* TLS, ALPN dsdn-svc/1: the streams of net/mux/link.h */
    CONNECTION_PROTOCOLS
};

enum connection_way { WAY_TCP, WAY_QUIC, WAY_WEBSOCKET, WAY_RELAY, WAY_CNT };

/* tcp, quic, websocket, relay */
const char *connection_way_name(enum connection_way way);

/* The other end.  Of a guest only the first three are set. */
struct connection_remote {
    struct ip_port address; /* WAY_RELAY: of the relay if we dialled; otherwise of the caller, as the relay says */
    enum connection_way way;
    uint8_t relay[32]; /* WAY_RELAY: its key */
    uint8_t key[32];
    uint8_t fingerprint[32]; /* SHA-256 of its certificate */
    uint64_t not_after_ms;
};

enum connection_state {
    CONNECTION_OPEN,
    CONNECTION_WANTS_READ,
    CONNECTION_WANTS_WRITE,
    CONNECTION_FAILED,
};

struct connection;

enum { CONNECTION_MULTIADDR_CAP = 96 };

/* connection_multiaddr writes the way and the address, as in /ip4/192.0.2.7/udp/45831/quic-v1, and returns out. */
const char *connection_multiaddr(const struct connection_remote *remote, char out[CONNECTION_MULTIADDR_CAP]);

/* A layer between a descriptor and TLS, such as WebSocket framing.  `read` and `write` return as connection_read and
 * connection_write do, and set *why (static text) with -1.  Neither may hold bytes back: the owner waits for the descriptor alone. */
struct connection_filter {
    ssize_t (*read)(void *self, int fd, uint8_t *bytes, size_t cap, const char **why);
    ssize_t (*write)(void *self, int fd, const uint8_t *bytes, size_t len, const char **why);
    void (*close)(void *self, int fd); /* frees self; the descriptor is closed afterwards */
};

/* A connected stream socket that does not block, and where it leads.  A function that is given one owns it, also if it fails. */
struct connection_stream {
    int fd;
    struct connection_remote remote;
    const struct connection_filter *filter; /* may be NULL */
    void *self;                             /* the filter's */
};

void connection_stream_close(const struct connection_stream *stream);

/* connection_over starts TLS as the client; connection_open completes it.  NULL: no memory. */
struct connection *connection_over(const struct connection_stream *stream, enum connection_protocol protocol, struct identity *identity);

/* connection_dial starts to connect; connection_open completes it.  IO, NO_MEMORY. */
int connection_dial(const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
                    struct connection **connection, struct dsdn_error *error);
/* The same for a result of getaddrinfo, which may name an interface.  After a failure errno is set. */
int connection_dial_socket(const struct sockaddr *to, socklen_t to_len, enum connection_protocol protocol, struct identity *identity,
                           struct connection **connection, struct dsdn_error *error);
/* connection_open advances connecting and the handshake.  It refuses a certificate that is not a self-signed Ed25519 one.  Which key,
 * fingerprint and expiry time are acceptable is for the caller to decide. */
enum connection_state connection_open(struct connection *c);
/* Nobody may watch the descriptor any more.  NULL is fine. */
void connection_close(struct connection *c);

int connection_fd(const struct connection *c);
enum connection_protocol connection_protocol(const struct connection *c);
const struct connection_remote *connection_remote(const struct connection *c);
/* connection_failure says why it failed or ended; static text. */
const char *connection_failure(const struct connection *c);

/* These return the number of bytes; 0 if the call would block; or -1 if the connection has ended.  Bytes that a write did not
 * take are offered again by the next one, at any address. */
ssize_t connection_read(struct connection *c, uint8_t *bytes, size_t cap);
ssize_t connection_write(struct connection *c, const uint8_t *bytes, size_t len);
/* A part of two or more bytes of which nothing was taken need not be offered again. */
ssize_t connection_write_parts(struct connection *c, const struct iovec *parts, size_t cnt);

#endif
