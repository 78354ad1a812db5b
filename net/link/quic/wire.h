/* wire.h: QUIC packets and the state of one connection.  wire.c is the only file that includes ngtcp2, whose interface changes
 * between versions.  Times are monotonic, in nanoseconds. */
#ifndef DSDN_NET_LINK_QUIC_WIRE_H
#define DSDN_NET_LINK_QUIC_WIRE_H

#include "net/link/quic/stream.h"
#include "net/link/quic/tls.h"
#include "net/link/quic/udp.h"

enum {
    WIRE_ID_LEN = 16, /* of our connection IDs; the first 8 bytes name the session */
    WIRE_ID_MAX = 20,
    WIRE_PACKET_MAX = 1452,
    WIRE_HANDSHAKE_MS = 10000,
};

struct wire_id {
    size_t len;
    uint8_t bytes[WIRE_ID_MAX];
};

struct wire_keys {
    struct quic_credentials credentials;
    uint8_t retry[32]; /* random */
    uint8_t reset[32]; /* the same after a restart, so that the new process can end the connections of the old one */
};

/* ---- packets without a connection ---- */

struct wire_header {
    enum { WIRE_INVALID, WIRE_OTHER_VERSION, WIRE_INITIAL, WIRE_LONG, WIRE_SHORT } kind;
    struct wire_id destination, source;
};

struct wire_header wire_read_header(const struct udp_datagram *d);

/* For WIRE_INITIAL: whether it has the token of a recent Retry to its address.  If so, *original is the ID that the client began with. */
bool wire_is_validated(const struct wire_keys *keys, const struct udp_datagram *d, uint64_t now, struct wire_id *original);

/* wire_refuse writes a Retry for WIRE_INITIAL, a Version Negotiation for WIRE_OTHER_VERSION, or a Stateless Reset for WIRE_SHORT.
 * It returns the length, which is less than that of the datagram; 0: there is no answer. */
size_t wire_refuse(const struct wire_keys *keys, const struct udp_datagram *d, uint64_t now, uint8_t out[WIRE_PACKET_MAX]);

/* ---- a connection ---- */

struct wire;

/* Everything that the pointers name must outlive the wire. */
struct wire_options {
    const struct wire_keys *keys;
    struct udp *udp;
    struct stream *stream;
    uint64_t id;
    unsigned protocols;
    struct udp_path path;
    const struct udp_datagram *initial; /* the client's first datagram, which is only borrowed; NULL: we are the client */
    const struct wire_id *original;     /* from wire_is_validated, or NULL */
};

/* NULL: no memory. */
struct wire *wire_new(const struct wire_options *options, uint64_t now);
/* wire_close tells the other end, unless the connection has ended there.  NULL is fine. */
void wire_close(struct wire *w, uint64_t now);

void wire_receive(struct wire *w, const struct udp_datagram *d, uint64_t now);
/* wire_undelivered takes an ICMP error for a datagram to this connection's address. */
void wire_undelivered(struct wire *w, const struct udp_datagram *d, int error_number);
/* wire_send handles timers and sends one burst, using `burst` as scratch space.  It returns when it must be called again. */
uint64_t wire_send(struct wire *w, uint8_t burst[UDP_BURST_MAX], uint64_t now);
/* wire_grant lets the other end send that many more bytes. */
void wire_grant(struct wire *w, size_t len);

/* False: the handshake is not complete yet. */
bool wire_outcome(struct wire *w, struct quic_outcome *outcome);
/* Why the connection has ended; static text.  NULL: it has not. */
const char *wire_failure(const struct wire *w);
/* Where the other end is now. */
const struct ip_port *wire_remote(const struct wire *w);

#endif
