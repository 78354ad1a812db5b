/* private.h: what the files of net/link share. */
#ifndef DSDN_NET_LINK_PRIVATE_H
#define DSDN_NET_LINK_PRIVATE_H

#include "net/link/connection.h"

#include <openssl/ssl.h>

enum { CERTIFICATE_LEN = 206, CERTIFICATE_MAX = 4096 /* of the other end */ };

void certificate_make(const struct dsdn_sign_key *key, uint64_t not_after_ms, uint8_t der[CERTIFICATE_LEN]);
/* certificate_check sets key, fingerprint and expiry time.  It returns NULL, or why the certificate is refused. */
const char *certificate_check(X509 *certificate, struct connection_remote *remote);

/* certificate_read is certificate_check for DER. */
const char *certificate_read(const uint8_t *der, size_t len, struct connection_remote *remote);

/* external_tls_key returns an OpenSSL key that signs through dsdn_sign_message, or NULL without memory. */
EVP_PKEY *external_tls_key(const struct dsdn_sign_key *key);

struct quic;

SSL_CTX *identity_context(const struct identity *identity);
void identity_certificate(const struct identity *identity, uint8_t der[CERTIFICATE_LEN]);
/* Where the identity keeps its QUIC thread (quic/endpoint.h), if it has one. */
_Atomic(struct quic *) *identity_quic(struct identity *identity);

const char *connection_alpn(enum connection_protocol protocol);
/* connection_over_quic takes the owner's end of a socket pair of q.  connection_open waits for the handshake.  NULL: no memory. */
struct connection *connection_over_quic(int fd, const struct ip_port *address, struct quic *q);

/* connection_start_up is called once in a process, before its first identity is made. */
void connection_start_up(void);
/* connection_configure installs the checks of the handshake. */
void connection_configure(SSL_CTX *context);

/* connection_accept returns NULL without memory.  protocols: a bit for each one that ALPN may choose.
 * Without an identity the connection is a guest's, and has no TLS. */
struct connection *connection_accept(const struct connection_stream *stream, struct identity *identity, unsigned protocols);

#endif
