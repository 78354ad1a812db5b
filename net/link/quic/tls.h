/* tls.h: GnuTLS, set up as identity.c sets up OpenSSL. */
#ifndef DSDN_NET_LINK_QUIC_TLS_H
#define DSDN_NET_LINK_QUIC_TLS_H

#include "net/link/quic/endpoint.h"

#include <gnutls/gnutls.h>

struct quic_credentials {
    gnutls_certificate_credentials_t certificate;
    gnutls_priority_t priorities;
};

/* Free them after a failure too. */
bool quic_credentials_make(struct quic_credentials *c, const struct identity *identity);
void quic_credentials_free(struct quic_credentials *c);

/* protocols: a bit for each one that ALPN may choose.  NULL: no memory. */
gnutls_session_t quic_tls_new(const struct quic_credentials *c, bool is_server, unsigned protocols);
/* quic_tls_outcome describes a completed handshake. */
void quic_tls_outcome(gnutls_session_t tls, unsigned protocols, struct quic_outcome *outcome);

#endif
