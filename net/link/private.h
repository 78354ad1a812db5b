/* private.h: what the files of net/link share. */
#ifndef DSDN_NET_LINK_PRIVATE_H
#define DSDN_NET_LINK_PRIVATE_H

#include "net/link/connection.h"

#include <openssl/ssl.h>

enum { CERTIFICATE_LEN = 206, CERTIFICATE_MAX = 4096 /* of the other end */ };

void certificate_make(const struct dsdn_sign_key *key, uint64_t not_after_ms, uint8_t der[CERTIFICATE_LEN]);
/* certificate_check sets key, fingerprint and expiry time.  It returns NULL, or why the certificate is refused. */
const char *certificate_check(X509 *certificate, struct connection_remote *remote);

SSL_CTX *identity_context(const struct identity *identity);

/* connection_start_up is called once in a process, before its first identity is made. */
void connection_start_up(void);
/* connection_configure installs the checks of the handshake. */
void connection_configure(SSL_CTX *context);

/* connection_accept returns NULL without memory.  protocols: a bit for each one that ALPN may choose.
 * Without an identity the connection is plain RPC. */
struct connection *connection_accept(const struct connection_stream *stream, struct identity *identity, unsigned protocols);

#endif
