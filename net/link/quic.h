/* quic.h: connections over QUIC version 1 (docs/formats/transports.md).
 *
 * The first use of QUIC with an identity starts a thread for it, which ends when the identity and its connections are gone.  The
 * thread does all UDP I/O, so acknowledgements are on time while the owner's loop is busy.  The descriptor of such a connection
 * is one end of a socket pair.  After a fork, the child cannot use QUIC with an identity that the parent has used it with. */
#ifndef DSDN_NET_LINK_QUIC_H
#define DSDN_NET_LINK_QUIC_H

#include "net/link/connection.h"

enum {
    QUIC_RETRY_ABOVE = 64, /* open handshakes */
    QUIC_KEEP_ALIVE_MS = 10000,
    QUIC_IDLE_MS = 60000,
};

/* Whether this build has QUIC.  If not, quic_dial fails. */
bool quic_is_built(void);

/* quic_dial is connection_dial over QUIC.  If the identity has a listener, it dials from the listener's port.  IO, NO_MEMORY. */
int quic_dial(const struct ip_port *address, enum connection_protocol protocol, struct identity *identity,
              struct connection **connection, struct dsdn_error *error);

/* quic_punch sends one byte from the listener's port to a caller, so that a NAT router on our side lets that caller in. */
void quic_punch(struct identity *identity, const struct ip_port *caller);

struct quic_counters {
    uint64_t dialled, accepted; /* completed handshakes */
    uint64_t punched;           /* of the accepted ones, those from an address given to quic_punch */
    uint64_t retries;           /* Retry packets sent */
};

struct quic_counters quic_counters(struct identity *identity);

#endif
