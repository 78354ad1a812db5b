/* endpoint.h: what the rest of net/link knows of the QUIC thread.
 *
 * The thread and the owner of a connection share only a socket pair.  For an incoming connection, the owner first writes one byte,
 * a bit for each protocol that ALPN may choose, which lets the handshake begin.  The thread then writes a struct quic_outcome.
 * Everything after that is the stream.  Closing either end closes the connection. */
#ifndef DSDN_NET_LINK_QUIC_ENDPOINT_H
#define DSDN_NET_LINK_QUIC_ENDPOINT_H

#include "net/link/private.h"
#include "net/link/quic.h"

enum { QUIC_BULK_PAIR_LEN = 256 << 10 }; /* the send buffers of a transfer's socket pair */

/* The thread has verified that the other end holds the certificate's key.  The owner checks the certificate itself. */
struct quic_outcome {
    const char *failure; /* static text; NULL: the handshake succeeded */
    enum connection_protocol protocol;
    uint32_t certificate_len;
    uint8_t certificate[CERTIFICATE_MAX];
};

/* A client whose first packet has come. */
struct quic_arrival {
    int fd;
    struct ip_port from;
};

/* quic_listen opens the UDP port at `address`, which stays open as long as the thread.  It returns a socket from which each
 * read gives a struct quic_arrival, or minus the error number.  An identity can listen only once. */
int quic_listen(struct identity *identity, const struct ip_port *address);

/* The identity and each connection hold a reference.  Dropping the last one sends what is left, briefly, and ends the thread.
 * NULL is fine. */
struct quic *quic_hold(struct quic *q);
void quic_release(struct quic *q);

#endif
